/**
 * `zerohop/ioredis/register`, a setup file. The project's "ioredis" becomes the drop-in, and the
 * sockets of every other copy and client are redirected to the same servers.
 */
import { kit } from "./kit.ts";

/** Jest gives it to each module. */
declare const jest:
  | { doMock(name: string, factory: () => unknown): void; isEnvironmentTornDown?(): boolean }
  | undefined;

const runner = typeof jest === "undefined" ? null : jest;

if (kit.registerIoredis(() => runner?.isEnvironmentTornDown?.())) {
  if (runner === null) kit.replaceIoredis();
  else runner.doMock("ioredis", () => kit.loadIoredis());
}

/** `zerohop/ioredis/register`, a setup file: "ioredis" is the drop-in, also for dependencies. */
import { kit } from "./kit.ts";

/** Jest gives it to each module. */
declare const jest: { doMock(name: string, factory: () => unknown): void } | undefined;

if (typeof jest === "undefined") kit.replaceIoredis();
else jest.doMock("ioredis", () => kit.loadIoredis());

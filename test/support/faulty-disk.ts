/** The disk of one server process, which a test can make hang or fail. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";
import { removeFolder, temporaryFolder } from "./ports.ts";
import type { Launch } from "./servers.ts";

export type FaultyDisk = {
  readonly launch: Launch;
  hang(): void;
  /** Blocks each thread that opens or writes a data file. Linux only. */
  block(): void;
  hasBlocked(): boolean;
  fail(): void;
  heal(): void;
};

export function faultyDisk(t: TestContext): FaultyDisk {
  const switches = temporaryFolder();
  t.after(() => removeFolder(switches));
  const [hung, failing] = [path.join(switches, "hung"), path.join(switches, "failing")];
  const [blocking, blocked] = [path.join(switches, "blocking"), path.join(switches, "blocked")];
  const preload = JSON.stringify(path.join(import.meta.dirname, "faulty-disk-preload.js"));
  const NODE_OPTIONS = `${process.env["NODE_OPTIONS"] ?? ""} --require ${preload}`;
  return {
    launch: { environment: { NODE_OPTIONS, ZEROHOP_TEST_DISK: switches } },
    hang: () => writeFileSync(hung, ""),
    block: () => writeFileSync(blocking, ""),
    hasBlocked: () => existsSync(blocked),
    fail: () => writeFileSync(failing, ""),
    heal() {
      for (const file of [hung, failing, blocking, blocked]) rmSync(file, { force: true });
    },
  };
}

/** The disk of one server process, whose syncs a test can make hang or fail. */
import { rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";
import { removeFolder, temporaryFolder } from "./ports.ts";
import type { Launch } from "./servers.ts";

export type FaultyDisk = {
  readonly launch: Launch;
  hang(): void;
  fail(): void;
  heal(): void;
};

export function faultyDisk(t: TestContext): FaultyDisk {
  const switches = temporaryFolder();
  t.after(() => removeFolder(switches));
  const [hung, failing] = [path.join(switches, "hung"), path.join(switches, "failing")];
  const preload = JSON.stringify(path.join(import.meta.dirname, "faulty-disk-preload.js"));
  const NODE_OPTIONS = `${process.env["NODE_OPTIONS"] ?? ""} --require ${preload}`;
  return {
    launch: { environment: { NODE_OPTIONS, ZEROHOP_TEST_DISK: switches } },
    hang: () => writeFileSync(hung, ""),
    fail: () => writeFileSync(failing, ""),
    heal() {
      for (const file of [hung, failing]) rmSync(file, { force: true });
    },
  };
}

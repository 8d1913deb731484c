/** The lab's experiment `cache`, with a short timeout. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { executable } from "../support/build.ts";
import { needsOurs, needsPosix } from "../support/environment.ts";
import { rowsOf, runLab } from "./lab.ts";

const NEEDED = { ...needsOurs(), ...needsPosix("SIGSTOP") };

test("cache: only node-redis stays stale after a freeze", NEEDED, async () => {
  const ran = await runLab(["cache", "--no-redis", "--entry", await executable()]);
  assert.equal(ran.code, 0, ran.stdout + ran.stderr);
  const late = (pattern: RegExp): string[] => rowsOf(ran, pattern).map((row) => row.at(-1)!);
  assert.deepEqual(late(/ ClusterClient {2}/), ["0", "0", "0"]);
  assert.deepEqual(late(/^freeze .* node-redis {2}/), ["30"]);
});

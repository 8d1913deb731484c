/** The lab's experiment `clients`, and the page whose settings it tries. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { blocksOf, fileName } from "../docs/pages.ts";
import { executable } from "../support/build.ts";
import { needsOurs, needsPosix, repositoryRoot } from "../support/environment.ts";
import { rowsOf, runLab } from "./lab.ts";

const SHOWN = ["ioredis-options.ts", "node-redis-options.ts", "bullmq-options.ts"];
const afterFirstLine = (text: string): string => text.slice(text.indexOf("\n")).trim();

test("the guide shows the code that the experiment runs", () => {
  const blocks = blocksOf("docs/clients.md");
  for (const name of SHOWN) {
    const source = readFileSync(join(repositoryRoot, "bench/lab/clients", name), "utf8");
    const shown = blocks.find((block) => fileName(block) === name)?.text ?? "";
    assert.equal(afterFirstLine(shown), afterFirstLine(source), name);
  }
});

const WITH_SIGNALS = { ...needsOurs(), ...needsPosix("SIGSTOP") };

test("clients: only the guide's settings leave a frozen primary", WITH_SIGNALS, async () => {
  const ran = await runLab(["clients", "--no-redis", "--entry", await executable()]);
  assert.equal(ran.code, 0, ran.stdout + ran.stderr);
  const rows = rowsOf(ran, / freeze {2}.* ZeroHop {2}/);
  assert.equal(rows.length, 4 * 7, ran.stdout);
  for (const row of rows) {
    const [topology, , client, settings] = row;
    const [lost, stuck, deaf] = row.slice(-3);
    if (settings === "guide") assert.deepEqual([lost, stuck, deaf], ["0", "0", "0"], row.join());
    // A proxy tells its clients nothing, so the experiment must find these stuck and deaf.
    else if (topology === "proxy")
      assert.deepEqual([stuck, deaf], client === "BullMQ" ? ["1", "0"] : ["2", "1"], row.join());
  }
});

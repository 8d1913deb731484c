/**
 * A snapshot has every large value as it was at the start, whatever is written meanwhile and
 * however the steps of the walk fall. The servers are simulated, so a seed repeats exactly.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { serverCommands } from "../../src/commands/all.ts";
import { FLAG_WRITE } from "../../src/commands/core/flags.ts";
import { isLong, toolPath } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { textOf } from "../support/resp-parser.ts";
import { startReference } from "../support/servers.ts";
import { Scene } from "./scene.ts";
import { Snapshots, toFile, toOtherNode, toReplica } from "./transfers.ts";
import { COMMAND_NAMES } from "./writes.ts";

const GROUPS = ["hash", "set", "sorted-set", "geo", "list", "stream", "generic"];
const SEEDS = Number(process.env["ZEROHOP_SNAPSHOT_SEEDS"] ?? (isLong ? 100 : 4));
const SHOWN_LINES = 25;

/** Each seed completes `snapshots` of them. */
const TRANSFERS = {
  "a file": { open: toFile, snapshots: 3, directives: {} },
  "a full sync": { open: toReplica, snapshots: 1, directives: {} },
  "a slot move": { open: toOtherNode, snapshots: 1, directives: { "cluster-enabled": "yes" } },
};

test("the generator has every write command of the collections and of keys", () => {
  const missing = serverCommands().list.filter(
    ({ flagBits, name, spec }) =>
      (flagBits & FLAG_WRITE) !== 0 && GROUPS.includes(spec.group) && !COMMAND_NAMES.has(name),
  );
  assert.deepEqual(
    missing.map(({ name }) => name),
    [],
  );
});

/** Redis checks more of a file than our loader does. */
async function assertRedisLoads({ bytes, keys }: Snapshots["files"][number]): Promise<void> {
  const dir = temporaryFolder();
  writeFileSync(join(dir, "dump.rdb"), bytes);
  const server = await startReference({ dir, "sanitize-dump-payload": "yes" });
  try {
    const client = await server.connect();
    const info = textOf((await client.call("INFO", "persistence")).reply);
    assert.ok(Number(/rdb_last_load_keys_loaded:(\d+)/.exec(info)![1]) >= keys, info);
  } finally {
    await server.end("SIGKILL");
    removeFolder(dir);
  }
}

/** Adds the last events that concern the first key in the error. */
function report({ history, walk }: Scene, seed: number, cause: Error): Error {
  const key = /\{[ab]\}\w+/.exec(cause.message)?.[0] ?? "";
  const lines = history
    .slice(history.findLastIndex((line) => line.endsWith("a snapshot begins")) - 1)
    .filter(
      (line) =>
        line.includes(` ${key}`, line.indexOf(":")) || !line.includes(" {", line.indexOf(":")),
    );
  const shown = process.env["ZEROHOP_SNAPSHOT_TRACE"]
    ? history
    : lines.filter((line) => !line.endsWith("ms pass")).slice(-SHOWN_LINES);
  const head = `after step ${walk.steps} (${seedText(seed)}): ${cause.message}`;
  return new Error([head, ...shown].join("\n"), { cause });
}

for (const [title, { directives, open, snapshots }] of Object.entries(TRANSFERS)) {
  describe(title, () => {
    for (const seed of testSeeds(SEEDS)) {
      test(`seed ${seed}`, async (t) => {
        const scene = new Scene(new Random(`${title} ${seed}`), directives);
        const taken = new Snapshots(scene, open(scene));
        try {
          scene.walk.control(() => {
            for (let left = snapshots; left > 0;) if (taken.take(scene.random.chance(0.25))) left--;
          });
        } catch (error) {
          throw report(scene, seed, error as Error);
        }
        const counts = [...scene.stage.counts].map(([what, count]) => `${count} ${what}`);
        t.diagnostic(`${scene.succeeded.size} different commands, ${counts.join(", ")}`);
        if (toolPath("redis-8") === undefined) return;
        for (const file of taken.files) await assertRedisLoads(file);
      });
    }
  });
}

/** What a server in a container has logged, it loads there: see `startCapped`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";
import { fill, GROUP_BYTES, MB, outcomeOf, startCapped } from "./capped-server.ts";

const NO_REWRITES = { "auto-aof-rewrite-percentage": 0 };
const WRITE = "for i = 1, ARGV[1] do redis.call('SETRANGE', ARGV[2] .. i, 0, ARGV[3]) end return 1";
const VALUE = "v".repeat(10_000);
const valuesIn = (megabytes: number): number => Math.floor((megabytes * MB) / VALUE.length);

test("a script that overwrites more than the heap has free", async (t) => {
  const client = await (await startCapped(t, NO_REWRITES))?.connect();
  if (client === undefined) return;
  await fill(client, 220);
  assert.equal(await outcomeOf(client.call("EVAL", WRITE, 0, valuesIn(40), "s", VALUE)), ":1");
  const again = `for n = 1, 3 do ${WRITE.replace(" return 1", "")} end return 1`;
  assert.equal(await outcomeOf(client.call("EVAL", again, 0, valuesIn(40), "s", VALUE)), ":1");
});

test("scripts that fill the heap", { skip: !isLong }, async (t) => {
  const client = await (await startCapped(t, { ...NO_REWRITES, maxmemory: 0 }))?.connect();
  if (client === undefined) return;
  let outcome = ":1";
  for (let n = 0; outcome === ":1"; n++)
    outcome = await outcomeOf(client.call("EVAL", WRITE, 0, valuesIn(15), `${n}:`, VALUE));
  assert.match(outcome, /^-OOM /);
});

for (const appendonly of isLong ? ["yes", "no"] : ["yes"]) {
  test(`a load that lacks memory says so, with appendonly ${appendonly}`, async (t) => {
    const files = { dir: temporaryFolder(), appendonly, ...NO_REWRITES };
    t.after(() => removeFolder(files.dir));
    const source = await startZeroHop(files);
    const client = await source.connect();
    for (let n = 0; n < GROUP_BYTES >> 20; n++) await client.call("SETRANGE", n, 1 << 20, "x");
    if (appendonly === "no") await client.call("SAVE");
    await source.end("SIGKILL");
    const outcome = await startCapped(t, files).catch((error: Error) => error);
    if (outcome === undefined) return;
    assert.match(String(outcome), /loading the DB, not enough memory to load .*Leave the file as/);
  });
}

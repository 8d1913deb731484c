/** What a server in a container has logged, it loads there: see `startCapped`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { figure, until } from "../replication/support.ts";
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

test("expiries that move every record of a base", { skip: !isLong }, async (t) => {
  const options = { ...NO_REWRITES, maxmemory: "100mb", threads: 1 };
  const client = await (await startCapped(t, options, 300 << 20))?.connect();
  if (client === undefined) return;
  const each = (call: string): string => `for i = ARGV[1], ARGV[2] do redis.call(${call}) end`;
  const set = each("'SET', 'session:' .. i, string.rep('v', 1000)");
  for (let n = 0; n < 90_000; n += 1000) await client.call("EVAL", set, 0, n, n + 999);
  await client.call("BGREWRITEAOF");
  await until("the rewrite", async () => (await figure(client, "aof_rewrites")) === "2");
  const expire = each("'EXPIRE', 'session:' .. i, 86400");
  assert.equal(await outcomeOf(client.call("EVAL", expire, 0, 0, 89_999)), "$-1");
});

for (const appendonly of isLong ? ["yes", "no"] : []) {
  test(`scripts that fill the heap, with appendonly ${appendonly}`, async (t) => {
    const options = { ...NO_REWRITES, appendonly, maxmemory: 0 };
    const client = await (await startCapped(t, options, 256 << 20))?.connect();
    if (client === undefined) return;
    let outcome = ":1";
    for (let n = 0; outcome === ":1"; n++)
      outcome = await outcomeOf(client.call("EVAL", WRITE, 0, 5000, `${n}:`, "v".repeat(1000)));
    assert.match(outcome, /^-OOM /);
    if (appendonly === "no") assert.equal(await outcomeOf(client.call("SAVE")), "+OK");
  });
}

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

/** The modes of `zerohop cli` beside commands, on a store that listens on a unix socket. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { open } from "../../src/entries/index.ts";
import { executable } from "../support/build.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { type RunResult, runProgram } from "../support/servers.ts";

const folder = temporaryFolder();
const store = open();
await store.listen({ path: join(folder, "socket") });
store.call("CONFIG", "SET", "repl-diskless-sync-delay", 0);
after(async () => {
  await store.close();
  removeFolder(folder);
});

async function cli(line: string, stdin = "", environment = {}): Promise<RunResult> {
  const words = [await executable(), "cli", "-s", "socket", ...line.split(" ")];
  return runProgram(process.execPath, words, { folder, stdin, environment });
}

test("-s connects to a unix socket, and the cluster tool's password disturbs nothing", async () => {
  const { stdout, stderr } = await cli("ping", "", { ZEROHOP_PASSWORD: "of another" });
  assert.deepEqual([stdout, stderr], ["PONG\n", ""]);
  assert.match((await cli("ping", "", { REDISCLI_AUTH: "wrong" })).stderr, /^AUTH failed/);
  assert.match((await cli("-s none ping")).stderr, /^Could not connect to Redis at \.\/none: /);
});

test("--pipe sends RESP and inline commands, and counts replies and errors", async () => {
  const input = `${"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n".repeat(50_000)}LPOP n\nINCR n`;
  const { code, stdout, stderr } = await cli("--pipe", input);
  assert.match(stdout, /Last reply received from server\.\nerrors: 1, replies: 50002\n$/);
  assert.match(stderr, /^WRONGTYPE/);
  assert.deepEqual([code, store.get("n")], [1, "50001"]);
  assert.equal((await cli("--pipe", "PING\r\n")).code, 0);
});

test("--pipe fails on input that is damaged or cut short", async () => {
  const damaged = await cli("--pipe", "*1\r\nPING\r\n");
  assert.match(
    `${damaged.code} ${damaged.stderr}`,
    /^1 .*closed the connection .* protocol error/s,
  );
  const unbalanced = await cli("--pipe", 'PING\nPING\nECHO "open\n');
  assert.match(unbalanced.stderr, /^ERR Protocol error: unbalanced quotes/);
  assert.match(unbalanced.stdout, /errors: 1, replies: 3\n$/);
  const short = await cli("--pipe --pipe-timeout 1", "*2\r\n$4\r\nECHO\r\n$9999\r\nab");
  assert.match(`${short.code} ${short.stderr}`, /^1 No replies for 1 seconds/);
});

test("--eval takes keys, a comma and arguments", async () => {
  writeFileSync(join(folder, "a.lua"), "return table.concat(KEYS) .. '|' .. table.concat(ARGV)");
  assert.equal((await cli("--eval a.lua a b , c , d")).stdout, "ab|c,d\n");
  assert.equal((await cli("--eval a.lua a")).stdout, "a|\n");
  assert.match((await cli("--eval none.lua")).stderr, /no such file/);
});

test("--rdb saves a snapshot, and a failure leaves the older one", async () => {
  store.set("saved", "yes");
  assert.equal((await cli("--rdb a.rdb", "", { ZEROHOP_PASSWORD: "of another" })).code, 0);
  store.call("ACL", "SETUSER", "reader", "on", ">pw", "+info");
  const refused = await cli("--user reader --rdb a.rdb", "", { REDISCLI_AUTH: "pw" });
  assert.match(`${refused.code} ${refused.stderr}`, /^1 The snapshot did not arrive: NOPERM/);
  assert.deepEqual(
    readdirSync(folder).filter((name) => name.includes("rdb")),
    ["a.rdb"],
  );
  const copy = open({ data: readFileSync(join(folder, "a.rdb")) });
  assert.equal(copy.get("saved"), "yes");
  await copy.close();
  assert.match((await cli("--rdb -")).stdout, /^REDIS\d{4}/);
});

test("--latency prints one line for a program", async () => {
  const { min, max, avg, count } = JSON.parse((await cli("--latency --json -i 0.1")).stdout);
  assert.ok(min <= avg && avg <= max && max > 0 && count >= 1);
  assert.match((await cli("--latency -i 0.05")).stdout, /^([\d.]+ ){3}\d+\n$/);
});

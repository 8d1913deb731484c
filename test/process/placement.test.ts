import assert from "node:assert/strict";
import { cpus } from "node:os";
import { test } from "node:test";
import { systemConfigHost } from "../../src/env/config-host.ts";
import { figure, say, until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { encodeCommand } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";

const hasTwo = cpus().length === 2 && systemConfigHost().parallelism === 2;
const needs = hasTwo ? needsOurs() : { skip: "needs a machine with two processors" };

for (const [appendonly, onSecond] of Object.entries({ yes: 0, no: 2 })) {
  test(`appendonly ${appendonly}: ${onSecond} of 4 clients are on thread 1`, needs, async () => {
    const server = await startZeroHop({ threads: "auto", appendonly });
    for (let n = 0; n < 3; n++) await say(await server.connect(), "PING");
    const info = await say(await server.connect(), "INFO", "threads");
    assert.equal(/thread1:\S*?connections=(\d+)/.exec(info)?.[1], String(onSecond));
    await server.stop();
  });
}

test("a new client can kill a script on the first thread", needs, async () => {
  const server = await startZeroHop({
    threads: "auto",
    appendonly: "yes",
    "busy-reply-threshold": 20,
  });
  const client = await server.connect();
  assert.equal(await figure(client, "aof_enabled"), "1");
  client.sendRaw(encodeCommand(["EVAL", "while true do end", 0]));
  await until(
    "it is killed",
    async () => (await say(await server.connect(), "SCRIPT", "KILL")) === "+OK",
  );
  await server.stop();
});

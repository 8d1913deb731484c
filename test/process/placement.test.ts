import assert from "node:assert/strict";
import { test } from "node:test";
import { figure, say, until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { encodeCommand } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";

const needs = needsOurs();

test("a server with a journal spreads its clients over the threads", needs, async () => {
  const server = await startZeroHop({ threads: 2, appendonly: "yes" });
  for (let n = 0; n < 3; n++) await say(await server.connect(), "PING");
  const info = await say(await server.connect(), "INFO", "threads");
  assert.equal(/thread1:\S*?connections=(\d+)/.exec(info)?.[1], "2");
  await server.stop();
});

test("a new client can kill a script on the first thread", needs, async () => {
  const server = await startZeroHop({
    threads: 2,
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

/**
 * A script that never ends, seen from connections of its own thread, of others, and from new ones.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, untilAll } from "../cluster/nodes.ts";
import type { RespClient } from "../support/resp.ts";
import { type Server, startZeroHop } from "../support/servers.ts";

async function say(client: RespClient, ...words: string[]): Promise<string> {
  return (await client.call(...words)).raw.toString().trim();
}

function untilLate(server: Server): Promise<void> {
  return untilAll([server], async () => server.output().includes("Slow script detected"));
}

for (const threads of [1, 4]) {
  test(`with ${threads} threads all see -BUSY, and a new connection logs in and kills`, async () => {
    const server = await startZeroHop({
      threads,
      "busy-reply-threshold": 100,
      requirepass: "secret",
    });
    const clients: RespClient[] = [];
    for (let n = 0; n < 9; n++) {
      clients.push(await server.connect());
      await say(clients[n]!, "AUTH", "secret");
    }
    const ended = say(clients.pop()!, "EVAL", "while true do end", "1", "key");
    await untilLate(server);
    for (const client of clients) assert.match(await say(client, "GET", "key"), /^-BUSY/);
    const fresh = await server.connect();
    assert.match(await say(fresh, "SCRIPT", "KILL"), /^-NOAUTH/);
    assert.match(await say(fresh, "HELLO", "3", "AUTH", "default", "secret"), /^%7/);
    assert.equal(await say(fresh, "SCRIPT", "KILL"), "+OK");
    assert.match(await ended, /Script killed by user/);
    assert.equal(await say(fresh, "GET", "key"), "_");
    for (const client of clients) assert.equal(await say(client, "GET", "key"), "$-1");
    await server.stop();
  });

  test(`with ${threads} threads only SHUTDOWN NOSAVE ends a script that has written`, async () => {
    const server = await startZeroHop({
      threads,
      "busy-reply-threshold": 10,
      "script-busy-scope": "process",
    });
    const client = await server.connect();
    const cutOff = assert.rejects(
      say(client, "EVAL", "redis.call('set', 'a', 1) while true do end", "0"),
    );
    await untilLate(server);
    await untilAll([server], async () => (await ask(server, "PING")).startsWith("BUSY"));
    assert.match(await ask(server, "SCRIPT KILL"), /^UNKILLABLE/);
    assert.match(await ask(server, "SHUTDOWN"), /^BUSY/);
    await assert.rejects(ask(server, "SHUTDOWN NOSAVE"));
    assert.equal((await server.end(undefined)).code, 0);
    await cutOff;
  });
}

test("a CLIENT PAUSE that has waited for a script and got -BUSY holds nobody back", async () => {
  const server = await startZeroHop({ threads: 2, "busy-reply-threshold": 500 });
  const [runner, operator] = [await server.connect(), await server.connect()];
  const script = "redis.log(redis.LOG_WARNING, 'it runs') while true do end";
  const ended = say(runner, "EVAL", script, "0");
  await untilAll([server], async () => server.output().includes("it runs"));
  assert.match(await say(operator, "CLIENT", "PAUSE", "600000"), /^-BUSY/);
  assert.equal(await say(operator, "SCRIPT", "KILL"), "+OK");
  await ended;
  assert.equal(await say(runner, "SET", "key", "1"), "+OK");
  await server.stop();
});

/** FAILOVER without a quorum, with a real redis-server on either side. */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { needs, needsOurs } from "../support/environment.ts";
import type { RespClient } from "../support/resp.ts";
import { type Server, startRedis, startZeroHop } from "../support/servers.ts";
import { digests, figure, follow, linked, load, say, stopAll, until } from "./support.ts";

const COMMON = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0, save: "" };

type Node = { readonly server: Server; readonly client: RespClient };

async function start(t: TestContext, isOurs: boolean): Promise<Node> {
  const server = await (isOurs ? startZeroHop({ threads: 2, ...COMMON }) : startRedis(COMMON));
  t.after(() => server.end("SIGKILL"));
  return { server, client: await server.connect() };
}

async function pair(t: TestContext, first: boolean, second: boolean): Promise<[Node, Node]> {
  const [primary, replica] = await Promise.all([start(t, first), start(t, second)]);
  await follow(replica.client, primary.server);
  await shows(primary, "slave0", "online");
  return [primary, replica];
}

function shows({ client }: Node, name: string, text: string): Promise<void> {
  return until(`${name} has ${text}`, async () => (await figure(client, name)).includes(text));
}

/** Everything that goes wrong, as the primary answers it. */
async function mishaps(t: TestContext, isOurs: boolean): Promise<string[]> {
  const [primary, replica] = await pair(t, isOurs, isOurs);
  const replies: string[] = [];
  const ask = async (client: RespClient, ...lines: string[]): Promise<void> => {
    for (const line of lines) {
      const words = line.replace("THERE", `127.0.0.1 ${replica.server.port}`).split(" ");
      replies.push(`${line}: ${await say(client, ...words)}`);
    }
  };
  const { client, server } = primary;
  const [writer, queuer, waiter] = [
    await server.connect(),
    await server.connect(),
    await server.connect(),
  ];
  for (const options of [
    "ABORT",
    "ABORT FORCE",
    "TIMEOUT 0",
    "TIMEOUT x",
    "TIMEOUT 1 TIMEOUT 1",
    "TO h",
    "TO h x",
    "TO h 1",
    "FORCE",
    "TO THERE FORCE",
    "TIMEOUT 9 FORCE",
  ]) {
    await ask(client, `FAILOVER ${options}`);
  }
  await ask(writer, "PSYNC x 1 FAILOVER");
  await ask(replica.client, "FAILOVER", "PSYNC x 1 FAILOVER");

  await replica.server.freeze();
  await ask(client, "INCR n", "FAILOVER TIMEOUT 50", "INCR n");
  await ask(client, "FAILOVER", "FAILOVER", "REPLICAOF NO ONE", "CLIENT UNPAUSE");
  const held = say(writer, "INCR", "n");
  await shows(primary, "blocked_clients", "1");
  await ask(client, "GET n", "FAILOVER ABORT");
  replies.push(await held);

  await ask(queuer, "MULTI", "INCR n");
  const popped = say(waiter, "BLPOP", "list", 0);
  await shows(primary, "blocked_clients", "1");
  await ask(client, "FAILOVER TO THERE FORCE TIMEOUT 50");
  await shows(primary, "master_failover_state", "failover-in-progress");
  replies.push(await popped);
  await ask(queuer, "EXEC");
  await ask(client, "FAILOVER ABORT", "INCR n");
  await shows(primary, "connected_slaves", "0");
  await ask(client, "FAILOVER");
  return replies;
}

describe("FAILOVER", { ...needsOurs(), ...needs("redis-server") }, () => {
  for (const isOurs of [true, false]) {
    test(`to ${isOurs ? "ZeroHop" : "redis-server"} and back, under load, loses no write`, async (t) => {
      const nodes = await pair(t, true, isOurs);
      let counted = 0;
      for (const [from, to] of [nodes, [nodes[1], nodes[0]]] as const) {
        const loads = await load(from.server, 1, 2);
        const counter = await from.server.connect();
        const counting = (async () => {
          while (!(await say(counter, "INCR", "n")).startsWith("-READONLY")) counted++;
        })();
        await until("there is a load", async () => loads[0]!.written > 200 && counted > 0);
        assert.equal(await say(from.client, "FAILOVER"), "+OK");
        await counting;
        await stopAll(loads);
        await linked(from.client);
        assert.equal(await say(to.client, "INCR", "n"), `:${++counted}`);
        await say(to.client, "WAIT", 1, 0);
        await until(
          "both are equal",
          async () => new Set(await digests(to.client, from.client)).size === 1,
        );
        assert.equal(await figure(to.client, "sync_partial_ok"), "1");
      }
    });
  }

  test("refusals, timeout, abort and force are answered as by redis-server", async (t) => {
    assert.deepEqual(await mishaps(t, true), await mishaps(t, false));
  });
});

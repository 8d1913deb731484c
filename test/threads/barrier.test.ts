/** A script without declared keys holds no shard until it writes, and must be waited for anyway. */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { figure, follow, linked, say, until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";

const GATED = `redis.log(redis.LOG_WARNING, 'at the gate')
while redis.call('PUBSUB', 'NUMSUB', 'gate')[2] == 0 do end
return redis.call('SET', 'late', 'v')`;

type Node = { readonly server: Server; readonly clients: RespClient[] };

/** Client n is served by thread n, since each connection goes to the least loaded thread. */
async function start(t: TestContext, options: Options = {}): Promise<Node> {
  const common = { threads: 3, save: "", "repl-diskless-sync-delay": 0 };
  const server = await startZeroHop({ ...common, "busy-reply-threshold": 0, ...options });
  t.after(() => server.end("SIGKILL"));
  const clients: RespClient[] = [];
  for (let n = 0; n < 3; n++) {
    clients.push(await server.connect());
    await say(clients[n]!, "PING");
  }
  return { server, clients };
}

function logged({ server }: Node, text: string): Promise<void> {
  return until(`the log has "${text}"`, async () => server.output().includes(text));
}

/** Runs `during` while a script waits on the last thread, then lets the script write. */
async function whileScriptRuns(node: Node, during: () => Promise<unknown>): Promise<string> {
  const reply = say(node.clients[2]!, "EVAL", GATED, 0).catch(() => "closed");
  await logged(node, "at the gate");
  await during();
  await say(node.clients[1]!, "SUBSCRIBE", "gate").catch(() => {});
  return reply;
}

/** Gives work that does not wait for the script the turns that it needs to finish. */
async function turns(client: RespClient): Promise<void> {
  for (let n = 0; n < 200; n++) await say(client, "PING");
}

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

describe("a running script", needsOurs(), () => {
  test("reaches the first replica", async (t) => {
    const [primary, replica] = await Promise.all([start(t), start(t, { threads: 1 })]);
    const reader = replica.clients[0]!;
    const reply = await whileScriptRuns(primary, async () => {
      await say(reader, "REPLICAOF", "127.0.0.1", primary.server.port);
      const admin = primary.clients[0]!;
      await until("it has asked", async () => (await figure(admin, "connected_slaves")) === "1");
      await turns(admin);
    });
    assert.equal(reply, "+OK");
    await linked(reader);
    assert.equal(await say(primary.clients[2]!, "WAIT", 1, 0), ":1");
    assert.equal(await say(reader, "GET", "late"), '$"v"');
  });

  test("reaches the new primary of a FAILOVER", async (t) => {
    const [primary, replica] = await Promise.all([start(t), start(t, { threads: 1 })]);
    const reader = replica.clients[0]!;
    await follow(reader, primary.server);
    const admin = primary.clients[0]!;
    await until("online", async () => (await figure(admin, "slave0")).includes("online"));
    const reply = await whileScriptRuns(primary, async () => {
      assert.equal(await say(admin, "FAILOVER"), "+OK");
      await turns(admin);
    });
    assert.equal(reply, "+OK");
    await until("it is promoted", async () => (await figure(reader, "role")) === "master");
    assert.equal(await say(reader, "GET", "late"), '$"v"');
  });

  test("reaches a log that is switched on", async (t) => {
    const dir = folder(t);
    const node = await start(t, { dir });
    const admin = node.clients[0]!;
    const reply = await whileScriptRuns(node, async () => {
      await say(admin, "CONFIG", "SET", "appendonly", "yes");
      await until("the log is begun", async () => {
        const info = await say(admin, "INFO", "persistence");
        return /aof_rewrite_in_progress:1|aof_base_size:[1-9]/.test(info);
      });
      await turns(admin);
    });
    assert.equal(reply, "+OK");
    await node.server.stop();
    const again = await start(t, { dir, appendonly: "yes" });
    assert.equal(await say(again.clients[0]!, "GET", "late"), '$"v"');
  });

  test("reaches the final snapshot", async (t) => {
    const dir = folder(t);
    const node = await start(t, { dir, save: "3600 1" });
    await whileScriptRuns(node, async () => {
      node.server.child.kill("SIGTERM");
      await logged(node, "Saving the final RDB snapshot");
      await turns(node.clients[0]!);
    });
    assert.equal((await node.server.end(undefined)).code, 0);
    const again = await start(t, { dir });
    assert.equal(await say(again.clients[0]!, "GET", "late"), '$"v"');
  });

  test("that never ends does not hold up a SHUTDOWN NOSAVE sent before it is late", async (t) => {
    const node = await start(t, { appendonly: "yes", "busy-reply-threshold": 500 });
    const script = assert.rejects(say(node.clients[2]!, "EVAL", GATED, 0));
    await logged(node, "at the gate");
    await assert.rejects(say(node.clients[0]!, "SHUTDOWN", "NOSAVE"));
    assert.equal((await node.server.end(undefined)).code, 0);
    await script;
  });
});

/** Every path that a value can take. A path joins by an entry in `PATHS`. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { joinCluster, startNode } from "../cluster/nodes.ts";
import { planTrio } from "../quorum/members.ts";
import { figure, follow, say, until } from "../replication/support.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { textOf } from "../support/resp-parser.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";
import { type Dataset, must, PREFIX } from "./dataset.ts";
import { CHUNK_BYTES, FAR } from "./values.ts";

/** Writes the dataset, sends it down the path, and returns a client of the server at its end. */
export type Path = (data: Dataset, t: TestContext) => Promise<RespClient>;

const OPTIONS: Options = {
  ...{ threads: 2, save: "", "memory-chunk": CHUNK_BYTES, "enable-debug-command": "yes" },
  ...{ "repl-diskless-sync-delay": 0, "auto-aof-rewrite-percentage": 0 },
};

async function owned(t: TestContext, starting: Promise<Server>): Promise<[RespClient, Server]> {
  const server = await starting;
  t.after(async () => {
    const { code, signal } = await server.end("SIGKILL");
    assert.equal(signal, "SIGKILL", `exit code ${code}\n${server.output().slice(-2000)}`);
  });
  return [await server.connect(), server];
}

function start(t: TestContext, options: Options = {}): Promise<[RespClient, Server]> {
  return owned(t, startZeroHop({ ...OPTIONS, ...options }));
}

function untilFigure(client: RespClient, name: string, value: string): Promise<void> {
  return until(`${name} is ${value}`, async () => (await figure(client, name)) === value);
}

/** A path within one server. */
function within(step: (client: RespClient, data: Dataset) => Promise<void>): Path {
  return async (data, t) => {
    const [client] = await start(t);
    await data.fill(client);
    await step(client, data);
    return client;
  };
}

/** A path through the files of a server that is killed after `step`. */
function restarted(appendonly: string, step: (client: RespClient) => Promise<unknown>): Path {
  return async (data, t) => {
    const dir = temporaryFolder();
    const [client, server] = await start(t, { dir, appendonly });
    await data.fill(client);
    await step(client);
    await server.end("SIGKILL");
    const [next] = await start(t, { dir, appendonly });
    t.after(() => removeFolder(dir));
    return next;
  };
}

async function caughtUp(replica: RespClient, primary: RespClient): Promise<RespClient> {
  const offsetOf = (client: RespClient) => figure(client, "master_repl_offset").then(Number);
  const offset = await offsetOf(primary);
  await until("the replica has all", async () => (await offsetOf(replica)) >= offset);
  return replica;
}

async function evict(client: RespClient, data: Dataset): Promise<void> {
  const limit = Math.floor(Number(await figure(client, "used_memory")) / 2);
  await must(client, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit);
  await until("keys are evicted", async () => Number(await figure(client, "used_memory")) <= limit);
  await must(client, "CONFIG", "SET", "maxmemory", 0);
  const { keys } = data;
  for (const key of keys) if ((await say(client, "EXISTS", key)) === ":0") data.expectGone(key);
  assert.equal(Number(await figure(client, "evicted_keys")), keys.length - data.keys.length);
}

/** Their gaps are 28 MB, of which compaction in the background may leave 8 MiB. */
const FILLERS = 32_000;
const DELETE_FILLERS = `for n = 0, ${FILLERS - 1} do
  if ARGV[1] == 'all' or n % 8 > 0 then redis.call('DEL', 'filler:' .. n) end
end`;

/** The values lie above fillers, into whose gaps they can move. */
const compact: Path = async (data, t) => {
  const [client] = await start(t);
  const active = async (): Promise<number> => Number(await figure(client, "allocator_active"));
  await must(client, "DEBUG", "POPULATE", FILLERS, "filler", 1000);
  await data.fill(client);
  const before = await active();
  await must(client, "EVAL", DELETE_FILLERS, 0, "most");
  await until("gaps are closed", async () => (await active()) < before - 15e6);
  assert.notEqual(await figure(client, "active_defrag_hits"), "0");
  await must(client, "EVAL", DELETE_FILLERS, 0, "all");
  return client;
};

const moveSlots: Path = async (data, t) => {
  const [[from, source], [to, destination]] = await Promise.all([
    owned(t, startNode("ours", OPTIONS)),
    owned(t, startNode("ours", OPTIONS)),
  ]);
  await joinCluster([source, destination], ["0 16383", ""]);
  await data.fill(from);
  await must(to, "CLUSTER", "MIGRATION", "IMPORT", 0, 16383);
  await until("the slots have moved", async () => (await say(to, "EXISTS", "k")) === ":0");
  return to;
};

const moveScope: Path = async (data, t) => {
  const members = await planTrio(t, {
    ...OPTIONS,
    scopes: `=c, ${PREFIX}=a`,
    "scope-follow": "c",
  });
  const [a, b, c] = members;
  await Promise.all(members.map((member) => member.start()));
  await a.untilSays(`DEL ${PREFIX}probe`, ":0");
  await c.untilSays("DEL probe", ":0");
  await a.untilSays("QUORUM INFO", /quorum_alive:3/);
  // Definitions come from the owner of the other keys.
  await data.createIndexes(c.client);
  const indexes = await c.say("FT._LIST");
  await b.untilSays("FT._LIST", indexes);
  await data.write(a.client);
  assert.equal(await b.say("DBSIZE"), ":0");
  assert.equal(await a.say(`MOVE-SCOPE ${PREFIX} FROM a TO b`), "+OK");
  return b.client;
};

export const PATHS: Readonly<Record<string, Path>> = {
  "written after its index": within(async () => {}),
  "written before its index": async (data, t) => {
    const [client] = await start(t);
    await data.write(client);
    await data.createIndexes(client);
    return client;
  },
  snapshot: restarted("no", (client) => must(client, "SAVE")),
  log: restarted("yes", async () => {}),
  rewrite: restarted("yes", async (client) => {
    await untilFigure(client, "aof_rewrite_in_progress", "0");
    await must(client, "BGREWRITEAOF");
    await untilFigure(client, "aof_rewrite_scheduled", "0");
    await untilFigure(client, "aof_rewrite_in_progress", "0");
    assert.equal(await figure(client, "aof_last_bgrewrite_status"), "ok");
  }),
  "full sync": async (data, t) => {
    const [[primary, server], [replica]] = await Promise.all([start(t), start(t)]);
    await data.fill(primary);
    await follow(replica, server);
    return replica;
  },
  "replication stream": async (data, t) => {
    const [[primary, server], [replica]] = await Promise.all([start(t), start(t)]);
    await follow(replica, server);
    await data.fill(primary);
    await caughtUp(replica, primary);
    assert.equal(await figure(primary, "sync_full"), "1");
    return replica;
  },
  "DUMP and RESTORE": within(async (client, data) => {
    for (const key of data.keys) {
      const payload = Buffer.from(textOf((await must(client, "DUMP", key)).reply), "latin1");
      const expiry = (await say(client, "PEXPIRETIME", key)) === ":-1" ? 0 : FAR;
      await must(client, "RESTORE", data.expectCopy(key), expiry, payload, "ABSTTL");
    }
  }),
  MIGRATE: async (data, t) => {
    const [[from], [to, { port }]] = await Promise.all([start(t), start(t)]);
    await data.write(from);
    await data.createIndexes(to);
    for (const key of data.keys) {
      const expires = (await say(from, "PEXPIRETIME", key)) !== ":-1";
      await must(from, "MIGRATE", "127.0.0.1", port, key, 0, 60_000);
      // The time travels as a duration, so it arrives a little later.
      if (expires) assert.equal(await say(to, "PEXPIREAT", key, FAR, "XX"), ":1");
    }
    return to;
  },
  COPY: within(async (client, data) => {
    for (const key of data.keys) await must(client, "COPY", key, data.expectCopy(key));
  }),
  RENAME: within(async (client, data) => {
    for (const key of data.keys) {
      await must(client, "RENAME", key, data.expectCopy(key));
      data.expectGone(key);
    }
  }),
  "MOVE, out and back": within(async (client, data) => {
    for (const [from, to] of [
      [0, 1],
      [1, 0],
    ] as const) {
      await must(client, "SELECT", from);
      for (const key of data.keys) assert.equal(await say(client, "MOVE", key, to), ":1");
    }
    await must(client, "SELECT", 0);
  }),
  expiry: within(async (client, data) => {
    for (const key of data.keys) {
      await must(client, "PEXPIRE", key, 1);
      data.expectGone(key);
    }
    await until("all keys have expired", async () => (await say(client, "DBSIZE")) === ":0");
  }),
  eviction: within(evict),
  compaction: compact,
  "slot move": moveSlots,
  "scope move": moveScope,
};

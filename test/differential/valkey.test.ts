/** What only Valkey has, compared with Valkey 9.1. */
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { ask, joinCluster, replicate, startNode, untilAll } from "../cluster/nodes.ts";
import { figure, follow, until } from "../replication/support.ts";
import { needs } from "../support/environment.ts";
import type { RespClient } from "../support/resp.ts";
import { itemsOf, show, textOf, textsOf } from "../support/resp-parser.ts";
import { type Server, startValkey, startZeroHop } from "../support/servers.ts";
import { splitArguments } from "./script.ts";

const SAME_REPLIES = `
HSETEX h XX FIELDS 1 a 1
HSETEX h NX FIELDS 1 a 1
HSETEX h NX FIELDS 1 a 2
HSETEX h XX FNX EX 100 FIELDS 1 b 1
HSETEX h NX XX FIELDS 1 a 1
SET s 1
DELIFEQ s 2
DELIFEQ s 1
GEOADD g 13.36 38.11 a 15.08 37.5 b 12.75 38.78 c 17.24 38.78 d -1 -1 e 1 1 f
ZSCAN g 0 NOSCORES
GEOSEARCH g BYPOLYGON 3 12 37 16 37 14 39 WITHDIST ASC
GEOSEARCH g BYPOLYGON 4 12 37 18 37 13 39 12 39 WITHDIST DESC COUNT 2
GEOSEARCH g BYPOLYGON 4 -2 -3 2 -2 2 2 -2 2 ASC
GEOSEARCHSTORE d g BYPOLYGON 4 12 37 16 37 16 39 12 39
ZRANGE d 0 -1
GEOSEARCH g BYPOLYGON 4 1 1 2 2 3 3
GEOSEARCH g BYPOLYGON x 1 1 2 2 3 3
GEOSEARCH g BYPOLYGON 3 1 1 2 2 3 99
GEOSEARCH g FROMMEMBER a BYPOLYGON 3 1 1 2 2 3 3
SCRIPT LOAD "return 1"
SCRIPT SHOW E0E1F9FABFC9D4800C877A703B823AC0578FF8DB
SCRIPT SHOW x
BGSAVE CANCEL
CLUSTERSCAN 0
COMMANDLOG GET 1 x
COMMANDLOG GET -2 slow
CLIENT LIST TYPE NORMAL ID 9999999
CLIENT LIST FLAGS Z
CLIENT LIST NOT-FLAGS Z
CLIENT LIST CAPA x
CLIENT LIST NOT-DB -1
CLIENT LIST IDLE 0
CLIENT LIST NOT-USER x
CLIENT KILL ID 99998 99999
`;

async function say(client: RespClient, line: string): Promise<string> {
  return show((await client.call(...splitArguments(line))).reply);
}

describe("the commands of Valkey", needs("valkey-9"), () => {
  let servers: [Server, Server];

  before(async () => {
    servers = await Promise.all([startValkey(), startZeroHop({ threads: 2 })]);
  });

  after(() => Promise.all(servers.map((server) => server.stop())));

  async function compare(run: (server: Server) => Promise<unknown>): Promise<void> {
    const [theirs, ours] = await Promise.all(servers.map(run));
    assert.deepEqual(ours, theirs);
  }

  test("replies are the same", () =>
    compare(async (server) => {
      const client = await server.connect();
      const replies: string[] = [];
      for (const line of SAME_REPLIES.trim().split("\n"))
        replies.push(`${line}: ${await say(client, line)}`);
      return replies;
    }));

  test("filters choose the same clients, which have the same totals", () =>
    compare(async (server) => {
      // Clients are listed by ID, and one is sure to have its ID only once it has had a reply.
      const [asker, one] = [await server.connect(), await server.connect()];
      for (const line of ["CLIENT SETNAME one", "SELECT 3", "CLIENT CAPA redirect"])
        await say(one, line);
      const two = await server.connect();
      for (const line of ["CLIENT SETNAME two", "CLIENT SETINFO LIB-NAME l", "MULTI"])
        await say(two, line);
      const found: unknown[] = [];
      const filters =
        "NAME one,DB 3,NOT-DB 3,CAPA r,FLAGS x,LIB-NAME l NOT-NAME one,IP 127.0.0.1,IDLE 999";
      for (const filter of filters.split(",")) {
        const text = await say(asker, `CLIENT LIST NOT-NAME nobody ${filter}`);
        found.push(filter, text.match(/ name=\w+/g));
      }
      // Output is counted when it is written, which may be after the client has it.
      const totals = async (): Promise<string> =>
        (await say(asker, "CLIENT LIST NAME one")).match(/tot-(net-\w+|cmds)=\d+/g)!.join();
      await until("all is counted", async () => (await totals()).includes("out=15"));
      return [found, await totals(), await say(asker, "CLIENT KILL NAME two NOT-DB 3")];
    }));

  test("large requests and replies are logged with their sizes", () =>
    compare(async (server) => {
      const client = await server.connect();
      await say(
        client,
        "CONFIG SET commandlog-request-larger-than 500 commandlog-reply-larger-than 5000",
      );
      for (const bytes of [10, 1000, 100_000])
        await client.pipeline([
          ["SET", "k", "x".repeat(bytes)],
          ["GET", "k"],
        ]);
      const found: string[][] = [];
      for (const type of ["large-request", "large-reply"]) {
        const { reply } = await client.call("COMMANDLOG", "GET", -1, type);
        found.push(itemsOf(reply).flatMap((entry) => itemsOf(entry).slice(2, 4).map(show)));
        found.push([
          await say(client, `COMMANDLOG RESET ${type}`),
          await say(client, `COMMANDLOG LEN ${type}`),
        ]);
      }
      return found;
    }));

  test("a replica redirects a client that can follow, and shows its zone", async () => {
    const replica = await startZeroHop({ threads: 1, "availability-zone": "z1" });
    const [client, admin] = [await replica.connect(), await replica.connect()];
    await say(await servers[0].connect(), "CONFIG SET repl-diskless-sync-delay 0");
    await follow(admin, servers[0]);
    assert.match(await say(client, "SET a 1"), /^-READONLY/);
    await say(client, "CLIENT CAPA redirect");
    for (const line of ["SET a 1", "GET a"])
      assert.equal(await say(client, line), `-REDIRECT 127.0.0.1:${servers[0].port}`);
    assert.equal(await say(client, "READONLY"), "+OK");
    assert.equal(await say(client, "GET a"), "$nil");
    assert.match(await say(client, "HELLO 2"), /"availability_zone" \$"z1"/);
    assert.equal(await figure(client, "availability_zone"), "z1");
    await replica.stop();
  });
});

test("BGSAVE CANCEL, log-format and unixsocketgroup", async () => {
  const group = process.getuid?.() === 0 ? 1 : process.getgid!();
  const server = await startZeroHop({ threads: 1, unixsocket: "s.sock", unixsocketgroup: group });
  assert.equal(statSync(`${server.folder}/s.sock`).gid, group);
  const client = await server.connect();
  await say(client, "CONFIG SET log-format json log-timestamp-format milliseconds");
  const [, cancelled] = await client.pipeline([["BGSAVE"], ["BGSAVE", "CANCEL"]]);
  assert.equal(show(cancelled!.reply), "+Background saving cancelled");
  await until("it has ended", async () => (await figure(client, "rdb_bgsave_in_progress")) === "0");
  assert.equal(await figure(client, "rdb_saves"), "0");
  await until("it is logged", async () => /^\{.*\n/m.test(server.output()));
  const line = JSON.parse(/^\{.*/m.exec(server.output())![0]) as Record<string, string>;
  assert.match(
    `${line["timestamp"]} ${line["level"]} ${line["message"]}`,
    /^\d{13} warning .*dump\.rdb/,
  );
  await server.stop();
});

test("CLUSTERSCAN finds every key of a cluster once, by following redirections", async () => {
  const nodes = await Promise.all([startNode("ours"), startNode("ours")]);
  await joinCluster(nodes, ["0 5000", "5001 16383"]);
  const clients = [await nodes[0].connect(), await nodes[1].connect()];
  const keys = Array.from({ length: 400 }, (_, i) => (i % 2 === 0 ? `k${i}` : `{a}${i}`)).sort();
  for (const client of clients) await client.pipeline(keys.map((key) => ["SET", key, 1]));
  const scan = async (...options: string[]): Promise<string[]> => {
    const found: string[] = [];
    for (let cursor = "0", at = 0; ;) {
      const { reply } = await clients[at]!.call("CLUSTERSCAN", cursor, ...options);
      if (show(reply).startsWith("-MOVED")) {
        at = 1 - at;
        continue;
      }
      const [next, page] = itemsOf(reply);
      found.push(...textsOf(page!));
      cursor = textOf(next!);
      if (cursor === "0") return found.sort();
    }
  };
  assert.deepEqual(await scan(), keys);
  assert.deepEqual(
    await scan("MATCH", "{a}*"),
    keys.filter((key) => key.startsWith("{a}")),
  );
  assert.deepEqual(await scan("SLOT", "15495", "TYPE", "list"), []);
  assert.equal(await ask(nodes[0], "CLUSTER SETSLOT 1 STABLE TIMEOUT 5"), "OK");
  await Promise.all(nodes.map((node) => node.stop()));
});

test("CLUSTER REPLICATE NO ONE makes a replica an empty primary of the same cluster", async () => {
  const nodes = await Promise.all([startNode("ours"), startNode("ours")]);
  const [primary, replica] = nodes;
  await joinCluster(nodes, ["0 16383", ""]);
  await ask(primary, "SET k v");
  await replicate(replica, primary, nodes);
  assert.equal(await ask(replica, "CLUSTER REPLICATE NO ONE"), "OK");
  assert.equal(await ask(replica, "DBSIZE"), "0");
  await untilAll(
    nodes,
    async (node) => (await ask(node, "CLUSTER NODES")).match(/master/g)?.length === 2,
  );
  assert.equal(await ask(primary, "GET k"), "v");
  await Promise.all(nodes.map((node) => node.stop()));
});

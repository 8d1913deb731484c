/** Details that client libraries depend on, compared with Redis 8.8. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { joinCluster, startNode } from "../cluster/nodes.ts";
import { until } from "../replication/support.ts";
import { needs } from "../support/environment.ts";
import { itemsOf, show, textOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";
import { splitArguments } from "./script.ts";

const FAILING_EARLY = [
  "EVALSHA ab 0",
  `EVALSHA_RO ${"a".repeat(40)} 0`,
  'EVAL "return +" 0',
  'EVAL "return 1" -1',
  'EVAL "return 1" 5',
  'EVAL_RO "#!none" 0',
  "FCALL none 0",
  "FCALL_RO none x",
  "GET",
  "NOSUCH",
  "SET a b c",
  "EXEC",
  "MULTI",
  "EVALSHA ab 0",
  "FCALL none 0",
  "EXEC",
  "MULTI",
  "NOSUCH",
  "EXEC",
  "ECHO last",
];

describe("as Redis", needs("redis-8"), () => {
  let servers: [Server, Server];

  before(async () => {
    servers = await Promise.all([startReference(), startZeroHop({ threads: 2 })]);
  });

  after(() => Promise.all(servers.map((server) => server.stop())));

  async function compare(run: (server: Server) => Promise<unknown>): Promise<void> {
    const [theirs, ours] = await Promise.all(servers.map(run));
    assert.deepEqual(ours, theirs);
  }

  test("MONITOR shows the commands that fail early", () =>
    compare(async (server) => {
      const [monitor, client] = [await server.connect(), await server.connect()];
      await monitor.call("MONITOR");
      await client.pipeline(FAILING_EARLY.map((line) => splitArguments(line)));
      const lines: string[] = [];
      while (lines.at(-1) !== '"ECHO" "last"') {
        lines.push(show((await monitor.next()).reply).replace(/^.*?\] /, ""));
      }
      monitor.close();
      return lines;
    }));

  test("INFO errorstats counts a script's own codes, of all connections", () =>
    compare(async (server) => {
      const clients = [await server.connect(), await server.connect()];
      const found: string[] = [];
      for (const texts of [["MY x", "A:B#C x", "bare", `${"L".repeat(40)} x`, "ZZ x"], ["NEW x"]]) {
        await clients[0]!.call("CONFIG", "RESETSTAT");
        for (const client of clients) {
          await client.pipeline(texts.map((text) => ["EVAL", "return {err=ARGV[1]}", 0, text]));
        }
        found.push(textOf((await clients[0]!.call("INFO", "errorstats")).reply));
      }
      return found;
    }));

  test("but codes beyond the 128th are counted together", async () => {
    const client = await servers[1].connect();
    await client.call("CONFIG", "RESETSTAT");
    await client.pipeline(
      Array.from({ length: 130 }, (_, i) => ["EVAL", "return {err=ARGV[1]}", 0, `E${i} x`]),
    );
    const text = textOf((await client.call("INFO", "errorstats")).reply);
    assert.equal(text.match(/_E\d+:count=1\r/g)?.length, 128);
    assert.match(text, /_OTHER:count=2\r/);
  });
});

test("CLUSTER LINKS has the two links of a peer next to each other", async (t) => {
  const nodes = await Promise.all([startNode("ours"), startNode("ours"), startNode("ours")]);
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  await joinCluster(nodes, ["0 16383", "", ""]);
  for (const node of nodes) {
    const client = await node.connect();
    let links: string[][] = [];
    await until("all links are there", async () => {
      const { reply } = await client.call("CLUSTER", "LINKS");
      links = itemsOf(reply).map((link) => [1, 3].map((i) => textOf(itemsOf(link)[i]!)));
      return links.length === 4;
    });
    const [first, second] = [links[0]![1], links[2]![1]];
    assert.deepEqual(links.flat(), ["to", first, "from", first, "to", second, "from", second]);
  }
});

/** A search index lives with the slot of its hash tag. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { say, until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { runZeroHop, type Server, startZeroHop } from "../support/servers.ts";
import { addressOf, ask, joinCluster, startNode } from "./nodes.ts";

const SEARCH = "FT.SEARCH {b}i @g:{x} NOCONTENT";
const FOUND = '*[:1 $"{b}1"]';

async function said(node: Server, line: string): Promise<string> {
  const client = await node.connect();
  return say(client, ...line.split(" ")).finally(() => client.close());
}

test(
  "an index is routed by its tag, and goes with its slot and into a backup",
  needsOurs(),
  async (t) => {
    const options = { threads: 1 };
    const [a, b, single] = await Promise.all([
      startNode("ours", options),
      startNode("ours", options),
      startZeroHop(options),
    ]);
    const folder = mkdtempSync(join(tmpdir(), "zerohop-indexes-"));
    t.after(() => Promise.all([a, b, single].map((node) => node.end("SIGKILL"))));
    t.after(() => rmSync(folder, { recursive: true }));
    await joinCluster([a, b], ["0 8000", "8001 16383"]);
    for (const prefixes of ["0", "1 {b", "2 {a} {b}"]) {
      await ask(a, `FT.CREATE i PREFIX ${prefixes} SCHEMA g TAG`);
      assert.equal(await said(b, "FT._LIST"), '*[$"i"]');
      await ask(b, "FT.DROPINDEX i");
    }
    const create = "FT.CREATE {b}i PREFIX 1 {b} SCHEMA g TAG";
    for (const line of [create, SEARCH]) assert.match(await said(b, line), /^-MOVED 3300 /);
    for (const line of [create, "HSET {b}1 g x", "FT.CREATE dropped PREFIX 1 {b} SCHEMA g TAG"])
      await ask(a, line);
    await ask(a, `CLUSTER SETSLOT 3300 MIGRATING ${await ask(b, "CLUSTER MYID")}`);
    assert.match(await said(a, SEARCH), /^-TRYAGAIN/);
    await ask(a, "CLUSTER SETSLOT 3300 STABLE");
    const move = async (from: Server, to: Server): Promise<void> => {
      await until(
        "the move begins",
        async () => (await said(to, "CLUSTER MIGRATION IMPORT 3300 3300"))[0] !== "-",
      );
      await until("it has the index", async () => (await said(to, SEARCH)) === FOUND);
      await until("it redirects", async () => (await said(from, SEARCH)).startsWith("-MOVED"));
    };
    await move(a, b);
    await ask(b, "FT.DROPINDEX dropped");
    await ask(b, "FT.ALTER {b}i SCHEMA ADD n NUMERIC");
    const defined = await said(b, "FT._DUMP");
    assert.match(defined, /NUMERIC/);
    for (const [verb, node] of [
      ["backup", a],
      ["restore", single],
    ] as const) {
      const ran = await runZeroHop([
        "cluster",
        verb,
        addressOf(node),
        join(folder, "copy"),
        "--yes",
      ]);
      assert.equal(ran.code, 0, ran.stdout + ran.stderr);
    }
    await move(b, a);
    for (const node of [a, single]) assert.equal(await said(node, "FT._DUMP"), defined);
    await until("the former owner has none", async () => (await said(b, "FT._LIST")) === "*[]");
    assert.equal(await said(single, SEARCH), FOUND);
  },
);

test("a move loses no index whose name the destination knows", needsOurs(), async (t) => {
  const options = { threads: 1 };
  const [a, b] = await Promise.all([startNode("ours", options), startNode("ours", options)]);
  t.after(() => Promise.all([a, b].map((node) => node.end("SIGKILL"))));
  await joinCluster([a, b], ["0 8000", "8001 16383"]);
  await ask(a, "HSET {b}1 g x");
  for (const name of ["stale", "live"]) await ask(a, `FT.CREATE ${name} PREFIX 1 {b} SCHEMA g TAG`);
  await ask(a, "FT.ALIASADD alias stale");
  const leftovers = [
    { words: "stale SCHEMA g TAG".split(" "), aliases: [] },
    { words: "other PREFIX 1 {c} SCHEMA g TAG".split(" "), aliases: ["alias"] },
  ];
  await ask(b, `FT._RESTORE ${JSON.stringify(leftovers)}`);
  await ask(b, "FT.CREATE live PREFIX 1 {a} SCHEMA g TAG");
  await ask(b, "CLUSTER MIGRATION IMPORT 3300 3300");
  const status = (): Promise<string> => said(b, "CLUSTER MIGRATION STATUS ALL");
  await until("the attempt ends", async () => /completed|named live/.test(await status()));
  assert.match(await status(), /named live/);
  await ask(b, "FT.DROPINDEX live");
  await until("the slot has moved", async () => (await said(b, "EXISTS {b}1")) === ":1");
  for (const name of ["stale", "live", "alias"])
    assert.equal(await said(b, `FT.SEARCH ${name} * NOCONTENT`), FOUND);
});

test("a replica redirects the queries of an index without a tag", needsOurs(), async (t) => {
  const options = { threads: 1 };
  const [a, b] = await Promise.all([startNode("ours", options), startNode("ours", options)]);
  t.after(() => Promise.all([a, b].map((node) => node.end("SIGKILL"))));
  await joinCluster([a, b], ["0 16382", "16383 16383"]);
  await ask(a, "HSET {b}1 g x");
  await ask(b, 'FT._RESTORE [{"words":["i","SCHEMA","g","TAG"],"aliases":[]}]');
  await ask(a, "CLUSTER MIGRATION IMPORT 16383 16383");
  await until("it is a replica", async () => (await said(b, "ROLE")).includes("slave"));
  const search = "FT.SEARCH i * NOCONTENT";
  await until("the primary answers", async () => (await said(a, search)) === FOUND);
  await until("it has the new map", async () => !/^-(ERR|LOADING)/.test(await said(b, search)));
  assert.match(await said(b, search), /^-MOVED/);
});

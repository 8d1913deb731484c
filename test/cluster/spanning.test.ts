/** An index that spans primaries in processes of their own, with the tools that operators use. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { until } from "../replication/support.ts";
import { said } from "../search/kit-cluster.ts";
import { makeCertificate } from "../support/certificate.ts";
import { isLong, needs, needsLong, needsOurs } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS } from "../support/ports.ts";
import { type Options, runZeroHop, type Server, startZeroHop } from "../support/servers.ts";
import { addressOf, agreed, ask, clusterTool, joinCluster, replicate, startNode } from "./nodes.ts";

const CREATE = "FT.CREATE i PREFIX 1 d: SCHEMA g TAG";
const COUNT = "FT.SEARCH i @g:{x} LIMIT 0 0";
const DOCUMENTS = 2000;
const ALL = `*[:${DOCUMENTS}]`;
const THIRDS = ["0 5460", "5461 10922", "10923 16383"];
const WRITES = Array.from({ length: DOCUMENTS }, (_, n) => ["HSET", `d:${n}`, "g", "x"]);

async function startNodes(t: TestContext, count: number, options: Options = {}) {
  const nodes = await Promise.all(Array.from({ length: count }, () => startNode("ours", options)));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  return nodes;
}

function newFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "zerohop-spanning-"));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function once(node: Server, line: string): Promise<string> {
  const client = await node.connect();
  return said(client, line).finally(() => client.close());
}

/** Each node takes the keys of its own slots. */
async function fill(nodes: readonly Server[]): Promise<void> {
  for (const node of nodes) {
    const client = await node.connect();
    await client.pipeline(WRITES).finally(() => client.close());
  }
  assert.equal(await ask(nodes[0]!, CREATE), "OK");
}

async function tool(code: number, ...words: string[]): Promise<string> {
  const ran = await runZeroHop(["cluster", ...words]);
  assert.equal(ran.code, code, ran.stdout + ran.stderr);
  return ran.stdout;
}

test("a primary that is killed causes errors, and never a short answer", needsOurs(), async (t) => {
  const nodes = await startNodes(t, 3, { threads: isLong ? 2 : 1 });
  await joinCluster(nodes, THIRDS);
  await fill(nodes);
  const group = "FT.AGGREGATE i * GROUPBY 0 REDUCE COUNT 0 AS n";
  const named = `-CLUSTERDOWN The primary ${addressOf(nodes[2]!)} does not answer`;
  let answers = 0;
  const query = async (n: number): Promise<void> => {
    const client = await nodes[n % 2]!.connect();
    for (let errors = 0; errors < 20;) {
      const reply = await said(client, n < 6 ? COUNT : group);
      if (reply.startsWith(named)) errors++;
      else assert.equal(reply, n < 6 ? ALL : `*[:1 *[$"n" $"${DOCUMENTS}"]]`);
      if (++answers === 300) await nodes[2]!.end("SIGKILL");
    }
    client.close();
  };
  await Promise.all(Array.from({ length: 12 }, (_, n) => query(n)));
  assert.ok(answers > 300);
});

test("an index goes from one server to a cluster, which grows", needsLong(), async (t) => {
  const folder = newFolder(t);
  const single = await startZeroHop({ threads: 1 });
  t.after(() => single.end("SIGKILL"));
  await fill([single]);
  const nodes = await startNodes(t, 4, { threads: 1 });
  const [a, b, c, d] = nodes as [Server, Server, Server, Server];
  await joinCluster([a, b], ["0 8000", "8001 16383"]);
  await tool(0, "backup", addressOf(single), join(folder, "one"), "--yes");
  await tool(0, "restore", addressOf(a), join(folder, "one"), "--yes");
  assert.equal(await once(b, COUNT), ALL);

  const during = async (change: Promise<unknown>, added: Server): Promise<void> => {
    let isOver = false;
    const over = change.finally(() => (isOver = true));
    // A query would bring the definition too, so the first move runs without any.
    while (!isOver && added === d) assert.match(await once(b, COUNT), /^\*\[:2000\]$|^-TRYAGAIN/);
    await over;
    await until("it has the index", async () => (await once(added, "FT._LIST")) === '*[$"i"]');
    assert.equal(await once(added, COUNT), ALL);
  };
  await tool(0, "add", addressOf(a), addressOf(c), addressOf(d), "--yes");
  await during(
    tool(0, "reshard", addressOf(a), "--to", addressOf(c), "--count", "999", "--yes"),
    c,
  );
  await agreed(nodes);
  const ends = [
    "--cluster-from",
    await ask(b, "CLUSTER MYID"),
    "--cluster-to",
    await ask(d, "CLUSTER MYID"),
  ];
  await during(
    clusterTool("reshard", addressOf(a), ...ends, "--cluster-slots", 60, "--cluster-yes"),
    d,
  );
  await agreed(nodes);

  await tool(0, "check", addressOf(a));
  await ask(c, "FT._RESTORE []");
  assert.match(
    await tool(1, "check", addressOf(a)),
    /lacks the definition of the search index "i"/,
  );
  await tool(0, "fix", addressOf(a), "--yes");
  await tool(0, "check", addressOf(a));

  await tool(0, "backup", addressOf(a), join(folder, "four"), "--yes");
  for (const node of nodes) await ask(node, "FLUSHALL");
  await tool(0, "restore", addressOf(a), join(folder, "four"), "--yes");
  for (const node of nodes) assert.equal(await once(node, COUNT), ALL);
});

test("nodes ask each other over TLS", { ...needs("openssl"), ...needsLong() }, async (t) => {
  const certificate = makeCertificate(newFolder(t));
  const nodes: Server[] = [];
  for (const range of ["0 8000", "8001 16383"]) {
    const [port, bus] = [await freePort(HIGHEST_WITH_BUS), await freePort()];
    const tls = { ...certificate, "tls-port": port, "cluster-port": bus, "tls-cluster": "yes" };
    const [node] = await startNodes(t, 1, tls);
    await ask(node!, `CLUSTER ADDSLOTSRANGE ${range}`);
    for (const other of nodes) await ask(other, `CLUSTER MEET 127.0.0.1 ${port} ${bus}`);
    nodes.push(node!);
  }
  await agreed(nodes);
  await fill(nodes);
  assert.equal(await once(nodes[1]!, COUNT), ALL);
  const port = (await once(nodes[0]!, "CONFIG GET tls-port")).match(/\d+/)![0];
  assert.match(
    await ask(nodes[0]!, "CLIENT LIST"),
    new RegExp(`laddr=\\S+:${port} .*user=internal`),
  );
});

test("a cluster with Redis refuses", { ...needs("redis-server"), ...needsLong() }, async (t) => {
  const [ours] = await startNodes(t, 1);
  const theirs = await startNode("theirs");
  t.after(() => theirs.end("SIGKILL"));
  await joinCluster([ours!, theirs], ["0 8000", "8001 16383"]);
  assert.match(await ask(ours!, CREATE), /^ERR The primary \S+ runs Redis or Valkey/);
  assert.equal(await ask(ours!, "FT.INFO i"), "Unknown index name");
  assert.equal(await ask(ours!, "FT.DROPINDEX i"), "Unknown Index name");
  assert.equal(await once(ours!, "FT._LIST"), "*[]");
});

test("a replica may run Redis", { ...needs("redis-server"), ...needsLong() }, async (t) => {
  const theirs = await startNode("theirs");
  t.after(() => theirs.end("SIGKILL"));
  const nodes = [...(await startNodes(t, 2)), theirs];
  await joinCluster(nodes, ["0 8000", "8001 16383"]);
  await replicate(theirs, nodes[1]!, nodes);
  assert.equal(await ask(nodes[0]!, CREATE), "OK");
});

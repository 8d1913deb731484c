/**
 * Stored data keeps opening. Each file in `files/` holds the folders that released servers left, and
 * what those servers answered before they ended: `owners` is of a1ee14e, the others are of f5a33ab.
 * They stay as they are; a new format gets new ones.
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { ask, startNode, storedKeys, untilAll, untilLinked, untilUp } from "../cluster/nodes.ts";
import { line, planTrio, untilEqual, writerFirst } from "../quorum/members.ts";
import { needsOurs } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";

type Stored = { text: string } | { base64: string };
type Node = {
  port: number;
  id: string;
  digest: string;
  acl: string[];
  files: Record<string, Stored>;
};
type Scene = { nodes: Node[]; digest: string; ids: string[]; values: Record<string, string> };

const LOGGED = { appendonly: "yes", appendfsync: "always" };
const BUS_OFFSET = 10_000;

function scene(name: string): Scene {
  const path = join(import.meta.dirname, `../../../test/compat/files/${name}.json`);
  return JSON.parse(readFileSync(path, "utf8"));
}

/** `edit` adapts addresses and paths in the configuration files. */
function restore({ files }: Node, dir: string, edit = (text: string) => text): string {
  for (const [name, stored] of Object.entries(files)) {
    const path = join(dir, name);
    mkdirSync(dirname(path), { recursive: true });
    if ("base64" in stored) writeFileSync(path, stored.base64, "base64");
    else writeFileSync(path, name.endsWith(".conf") ? edit(stored.text) : stored.text, "latin1");
  }
  return dir;
}

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

for (const appendonly of ["yes", "no"]) {
  test(`a server's config, ACL and data, appendonly ${appendonly}`, needsOurs(), async (t) => {
    const [node] = scene("single").nodes as [Node];
    const dir = folder(t);
    restore(node, dir, (text) => text.replace('"/data"', JSON.stringify(dir)));
    const options = { dir, port: await freePort(), appendonly };
    // The second start reads what this version has made of the files.
    for (const round of [1, 2]) {
      const server = await startZeroHop(options, { configFile: join(dir, "zerohop.conf") });
      const client = await server.connect();
      assert.equal(await line(client, "DEBUG", "DIGEST"), `+${node.digest}`, `start ${round}`);
      assert.equal(await line(client, "FCALL", "one", 0), ":1");
      assert.match(await line(client, "XPENDING", "base:stream", "group"), /^\*4 :5 1-1 1-5/);
      const fieldTime = await line(client, "HPEXPIRETIME", "base:small-hash", "FIELDS", 1, "a");
      assert.equal(fieldTime, "*1 :9999999999999");
      assert.equal(await line(client, "ACL", "LIST"), `*2 ${node.acl.join(" ")}`);
      assert.equal(await line(client, "CONFIG", "GET", "maxmemory"), "*2 maxmemory 209715200");
      assert.equal(await line(client, "CONFIG", "REWRITE"), "+OK");
      await server.stop();
    }
  });
}

test("a cluster that was killed during a slot migration finishes it", needsOurs(), async (t) => {
  const { nodes, values } = scene("cluster");
  const ports: number[] = [];
  for (const _ of nodes) ports.push(await freePort(22_768));
  const edit = (text: string) =>
    text.replace(/:(\d+)@\d+/g, (_, old) => {
      const port = ports[nodes.findIndex((node) => node.port === Number(old))]!;
      return `:${port}@${port + BUS_OFFSET}`;
    });
  const servers = await Promise.all(
    nodes.map((node, i) =>
      startNode("ours", { ...LOGGED, port: ports[i]!, dir: restore(node, folder(t), edit) }),
    ),
  );
  const [destination, source, replica] = servers;
  await untilUp(servers);
  await untilLinked(replica!);
  const count = String(Object.keys(values).length);
  await untilAll([source!], async (server) => (await storedKeys(server)) === 0);
  await untilAll([destination!, replica!], async (one) => (await ask(one, "DBSIZE")) === count);
  const client = await destination!.connect();
  for (const [key, digest] of Object.entries(values))
    assert.equal(await line(client, "DEBUG", "DIGEST-VALUE", key), `*1 +${digest}`, key);
  for (const [i, server] of servers.entries())
    assert.equal(await ask(server, "CLUSTER MYID"), nodes[i]!.id);
  await Promise.all(servers.map((server) => server.stop()));
});

for (const mode of ["quorum", "scopes"]) {
  test(`${mode}: killed members come back with their data and votes`, needsOurs(), async (t) => {
    const { digest, nodes } = scene(mode);
    const members = await planTrio(
      t,
      mode === "scopes" ? { ...LOGGED, scopes: "p:=a|b,q:=b|a" } : LOGGED,
    );
    for (const [i, member] of members.entries()) restore(nodes[i]!, member.dir);
    await Promise.all(members.map((member) => member.start()));
    const [primary] = await writerFirst(members, "x:probe");
    assert.match(primary.server.output(), /Quorum: elected in epoch ([2-9]|\d\d)/);
    if (mode === "scopes") {
      // This scope was moved away from the writer that the directive names.
      await members[2].untilSays("DEL p:probe", ":0");
      await members[1].untilSays("DEL q:probe", ":0");
    }
    await untilEqual(members);
    for (const member of members) await member.untilSays("DEBUG DIGEST", `+${digest}`);
  });
}

test("shard owners keep their node ids", needsOurs(), async (t) => {
  const { ids, nodes } = scene("owners");
  const dir = restore(nodes[0]!, folder(t));
  const server = await startZeroHop({ dir, threads: 1, "shard-owners": ids.length });
  for (const [i, port] of server.ownerPorts.entries())
    assert.equal(await line(await server.connectTo(port), "CLUSTER", "MYID"), ids[i]);
  await server.stop();
});

/**
 * Records the scenes of a release by running it: `node test/compat/record.ts VERSION [MAIN]`.
 * `MAIN` is that release's `dist/main.js`, by default the one of this checkout.
 */
import assert from "node:assert/strict";
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { brotliCompressSync } from "node:zlib";
import type * as zerohop from "../../src/entries/index.ts";
import { addressOf, agreed, ask, joinCluster, replicate, startNode } from "../cluster/nodes.ts";
import { line, planTrio, type Trio, untilEqual, writerFirst } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { executable } from "../support/build.ts";
import { repositoryRoot } from "../support/environment.ts";
import { freePort } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { textsOf } from "../support/resp-parser.ts";
import { type Options, runProgram, type Server, startZeroHop } from "../support/servers.ts";
import { must } from "../values/dataset.ts";
import { has, Sample } from "./sample-data.ts";
import {
  DIR,
  type Files,
  folder,
  LOGGED,
  SCOPES,
  type Scene,
  scenePath,
  UNFOLLOWED_SCOPE,
  viewOf,
} from "./scenes.ts";

const version = process.argv[2]!;
const entry = resolve(process.argv[3] ?? (await executable()));
const release: typeof zerohop = createRequire(entry)("zerohop");

const LIBRARY = "#!lua name=kept\nredis.register_function('one', function() return 1 end)";
const READER =
  "reader on >secret ~base:* resetchannels &news -@all +@read -hgetall (~own:* -@all +set)";

/** The files of a folder, except for its locks and the server's log. */
function pack(dir: string): Files {
  const files: Files = {};
  for (const name of readdirSync(dir, { recursive: true, encoding: "utf8" }).sort()) {
    if (!lstatSync(join(dir, name)).isFile() || name.endsWith(".log")) continue;
    const bytes = readFileSync(join(dir, name));
    const isData = /\.(rdb|aof)$/.test(name);
    const text = isData ? bytes.toString("latin1") : bytes.toString("latin1").replaceAll(dir, DIR);
    for (const local of [tmpdir(), repositoryRoot, dirname(entry)])
      assert.ok(!text.includes(local), `${name} holds the path ${local}`);
    files[name] = isData ? { brotli: brotliCompressSync(bytes).toString("base64") } : { text };
  }
  return files;
}

function save(name: string, scene: Scene): void {
  mkdirSync(dirname(scenePath(version, name)), { recursive: true });
  writeFileSync(scenePath(version, name), `${JSON.stringify(scene, null, 2)}\n`);
}

async function tool(...words: string[]): Promise<void> {
  const { code, stdout, stderr } = await runProgram(process.execPath, [entry, ...words]);
  assert.equal(code, 0, stdout + stderr);
}

async function rewriteLog(client: RespClient): Promise<void> {
  await must(client, "BGREWRITEAOF");
  await until("the rewrite ends", async () =>
    /aof_rewrite_in_progress:0 aof_rewrite_scheduled:0/.test(await line(client, "INFO")),
  );
}

/** The log has a base and later writes. The snapshot has them all. */
test("single", async (t) => {
  const dir = folder(t);
  const configFile = join(dir, "zerohop.conf");
  writeFileSync(configFile, '# Kept by the operator.\naclfile "users.acl"\nsave 900 1\n');
  writeFileSync(join(dir, "users.acl"), "");
  const options = { ...LOGGED, dir, port: await freePort(), "enable-debug-command": "yes" };
  const server = await startZeroHop({ ...options, threads: 1 }, { entry, configFile });
  const client = await server.connect();
  const sample = new Sample(version);
  const settings = { maxmemory: "200mb", "maxmemory-policy": "volatile-lru" };
  await must(client, "CONFIG", "SET", ...Object.entries(settings).flat());
  await must(client, "CONFIG", "SET", "aof-timestamp-enabled", "yes");
  await must(client, "FUNCTION", "LOAD", LIBRARY);
  for (const prefix of ["base:", "later:"]) {
    await sample.index(client, prefix);
    await sample.write(client, prefix, "every encoding");
    for (const request of ["SELECT 3", `SET ${prefix}elsewhere 1`, "SELECT 0"])
      await must(client, ...request.split(" "));
    if (prefix === "base:") await rewriteLog(client);
  }
  for (const request of [`ACL SETUSER ${READER}`, "ACL SAVE", "CONFIG REWRITE", "SAVE"])
    await must(client, ...request.split(" "));
  sample.ask("SELECT 3", "KEYS *elsewhere", "SELECT 0", "DBSIZE");
  sample.ask("CONFIG GET save", "CONFIG GET maxmemory-policy", "CONFIG GET appendfsync");
  const answers = await sample.answers(client);
  const acl = textsOf((await must(client, "ACL", "LIST")).reply);
  await server.end("SIGKILL");
  save("single", { answers, nodes: [{ acl, files: pack(dir) }] });
});

test("store", async (t) => {
  const [dir, port] = [folder(t), await freePort()];
  const store = release.open({ dir });
  await store.listen({ port });
  const client = await RespClient.connect({ host: "127.0.0.1", port });
  const sample = new Sample(version);
  await sample.index(client, "k:");
  await sample.write(client, "k:");
  const answers = await sample.answers(client);
  client.close();
  await store.close();
  const files = pack(dir);
  if (has(version, "notes beside the log")) {
    for (const note of ["dbfilename", "snapshot"])
      assert.ok(`appendonlydir/appendonly.aof.${note}` in files, note);
  }
  save("store", { answers, nodes: [{ files }] });
});

test("folder", { skip: !has(version, "folder") }, async (t) => {
  const dir = folder(t);
  const server = await release.ensureServer({ dir, maxmemory: "200mb" });
  const client = await RespClient.connect(server);
  await must(client, "AUTH", server.password);
  const sample = new Sample(version);
  await sample.index(client, "k:");
  await sample.write(client, "k:");
  const answers = await sample.answers(client);
  client.close();
  await server.close();
  await tool("stop", "--dir", dir);
  save("folder", { answers, nodes: [{ files: pack(dir) }] });
});

test("owners", async (t) => {
  const dir = folder(t);
  const server = await startZeroHop({ dir, threads: 1, "shard-owners": 3 }, { entry });
  const ids: string[] = [];
  for (const port of server.ownerPorts)
    ids.push(await line(await server.connectTo(port), "CLUSTER", "MYID"));
  await server.end("SIGKILL");
  save("owners", { ids, nodes: [{ files: pack(dir) }] });
});

/** The last node is a replica of the first. */
async function startCluster(t: TestContext, ranges: string[], options: Options): Promise<Server[]> {
  const start = (): Promise<Server> =>
    startNode("ours", { ...LOGGED, ...options, threads: 1, dir: folder(t) }, { entry });
  const nodes = await Promise.all([...ranges, ""].map(start));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  await joinCluster(nodes, ranges);
  await replicate(nodes.at(-1)!, nodes[0]!, nodes);
  await agreed(nodes);
  return nodes;
}

/** The slot of `{a}` is on its way from the second node to the first, which has `{b}`. */
test("cluster and backup", async (t) => {
  const nodes = await startCluster(t, ["0 9999", "10000 16383"], {});
  const [destination, source] = nodes as [Server, Server];
  const answers = {};
  let keys = 0;
  for (const [node, tag] of [
    [source, "{a}"],
    [destination, "{b}"],
  ] as const) {
    const [client, sample] = [await node.connect(), new Sample(version)];
    await sample.index(client, tag);
    await sample.write(client, tag);
    if (node === destination && has(version, "spanning indexes")) {
      await must(client, ..."FT.CREATE spanning SCHEMA a NUMERIC".split(" "));
      sample.ask("FT.SEARCH spanning @a:[1,1] LIMIT 0 0 DIALECT 2");
    }
    Object.assign(answers, await sample.answers(client));
    keys += Number(await ask(node, "DBSIZE"));
  }
  const backup = folder(t);
  await tool("cluster", "backup", addressOf(source), backup);
  save("backup", { answers, nodes: [{ files: pack(backup) }] });
  const ids = await Promise.all(nodes.map((node) => ask(node, "CLUSTER MYID")));
  await ask(source, "CONFIG SET rdb-key-save-delay 1000000");
  await ask(destination, "CLUSTER MIGRATION IMPORT 15495 15495");
  await until("both have saved the task", async () =>
    [source, destination].every((node) => existsSync(join(node.folder, "migrations.meta"))),
  );
  await Promise.all(nodes.map((node) => node.end("SIGKILL")));
  const packed = nodes.map(({ port, folder }, i) => ({ port, id: ids[i]!, files: pack(folder) }));
  assert.match(JSON.stringify(packed[0]!.files["migrations.meta"]), /slots 15495/);
  save("cluster", { answers, keys, nodes: packed });
});

/** The first node stops with writes that its replica lacks. The third dies with an open slot. */
test("cluster-stop", async (t) => {
  const options: Options = has(version, "client addresses")
    ? { "cluster-announce-client-ipv4": "127.0.0.2" }
    : {};
  const nodes = await startCluster(t, ["0 5000", "5001 10000", "10001 16383"], options);
  const [first, second, third, replica] = nodes as [Server, Server, Server, Server];
  await replica.end("SIGTERM");
  const [client, sample] = [await first.connect(), new Sample(version)];
  await sample.write(client, "{b}");
  const answers = await sample.answers(client);
  await first.stop();
  const open = `CLUSTER SETSLOT 16000 MIGRATING ${await ask(second, "CLUSTER MYID")}`;
  const views = [[], viewOf(await ask(second, "CLUSTER NODES"))];
  await second.stop();
  assert.equal(await ask(third, open), "OK");
  views.push(viewOf(await ask(third, "CLUSTER NODES")), []);
  await third.end("SIGKILL");
  const packed = nodes.map(({ port, folder }, i) => ({
    port,
    view: views[i]!,
    files: pack(folder),
  }));
  save("cluster-stop", { answers, options, nodes: packed });
});

function foldersOf(members: Trio): Scene["nodes"] {
  return members.map(({ dir }) => ({ files: pack(dir) }));
}

for (const mode of ["quorum", "scopes"]) {
  test(mode, async (t) => {
    const members = await planTrio(t, mode === "scopes" ? { ...LOGGED, scopes: SCOPES } : LOGGED);
    await Promise.all(members.map((member) => member.start({ entry })));
    const sample = new Sample(version);
    const prefix = mode === "scopes" ? "p:" : "k:";
    if (mode === "scopes") await members[0].untilSays("DEL p:probe", ":0");
    const [writer] = await writerFirst(members, `${prefix}probe`);
    await sample.write(writer.client, prefix);
    if (mode === "scopes") {
      await (await writerFirst(members))[0].untilSays("SET k 1", "+OK");
      await members[1].untilSays("SET q:k 2", "+OK");
      await untilEqual(members);
      await members[0].untilSays("MOVE-SCOPE p: FROM a TO c", "+OK");
      await members[2].untilSays("SET p:number 3", "+OK");
      sample.ask("GET k", "GET q:k");
    }
    await untilEqual(members);
    const answers = await sample.answers(await writer.server.connect());
    await Promise.all(members.map((member) => member.kill()));
    save(mode, { answers, nodes: foldersOf(members) });
  });
}

/** c stops first. b cannot take the scope's last writes from a, so it records their position. */
test("quorum-stop", { skip: !has(version, "planned stops") }, async (t) => {
  const members = await planTrio(t, { ...LOGGED, scopes: UNFOLLOWED_SCOPE });
  const [a, b, c] = members;
  b.options = { ...b.options, "scope-follow": "none" };
  await Promise.all(members.map((member) => member.start({ entry })));
  await a.untilSays("SET p:early 1", "+OK");
  await c.untilSays("GET p:early", "1");
  await c.server.stop();
  await a.untilSays("DEL p:probe", ":0");
  const sample = new Sample(version);
  await sample.write(a.client, "p:");
  const answers = await sample.answers(a.client);
  await b.server.stop();
  await a.server.stop();
  save("quorum-stop", { answers, nodes: foldersOf(members) });
});

/** `zerohop cluster backup` and `restore`. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, beforeEach, describe, test } from "node:test";
import { Peers } from "../../src/client/peers.ts";
import { bytesOf, itemsOf, stringOf } from "../../src/client/reply-values.ts";
import { slotOf } from "../../src/client/routing/directory.ts";
import { startCluster, startServer, type TestCluster } from "../../src/entries/testing.ts";
import { valueOf } from "../../src/testing/exchange.ts";
import { SyncReply } from "../../src/tool/cluster/backup/download.ts";
import { eventually } from "../client/load.ts";
import { addressOf, clusterTool, startNode } from "../cluster/nodes.ts";
import { needs, needsOurs } from "../support/environment.ts";
import { documents, everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { FOR_REDIS_7_0, startZeroHop } from "../support/servers.ts";
import { done, tool } from "./driver.ts";

type Word = string | Buffer;
type Node = { readonly port: number };

const FAR = "70000000000000";
const LIBRARY = "#!lua name=shop\nredis.register_function('seven', function() return 7 end)";
const BINARY = Buffer.from([0, 255, 13, 10, 128]);
const READS: Record<string, string> = {
  "ReJSON-RL": "JSON.GET ?",
  string: "GET ?",
  list: "LRANGE ? 0 -1",
  set: "SORT ? ALPHA",
  zset: "ZRANGE ? 0 -1 WITHSCORES",
  hash: "HGETALL ?",
  stream: "XRANGE ? - +,XPENDING ? group",
};

const root = temporaryFolder();
const peers = new Peers({}, 60_000);
after(() => {
  peers.close();
  removeFolder(root);
});

const call = ({ port }: Node, ...words: Word[]) => peers.call(`127.0.0.1:${port}`, ...words);

async function routed({ port }: Node, ...words: Word[]): Promise<unknown> {
  const reply = await peers.ask(`127.0.0.1:${port}`, ...words);
  const moved = reply.mark === "-" && /^MOVED \d+ (.*)/.exec(stringOf(reply));
  assert.ok(moved || reply.mark !== "-", stringOf(reply));
  return valueOf(moved ? await peers.call(moved[1]!, ...words) : reply);
}

async function fill(nodes: readonly Node[]): Promise<void> {
  const commands: Word[][] = [
    ...everyType("", 600, 120),
    ...Array.from({ length: 300 }, (_, i) => ["SET", `key:${i}`, `value ${i}`]),
    ["SET", BINARY, BINARY],
    ["SET", "", "empty name"],
    // Longer than a piece of the file, also when compressed.
    ["SET", "large", Array.from({ length: 60_000 }, (_, i) => Math.sin(i)).join()],
  ];
  for (const words of commands) await routed(nodes[0]!, ...words);
  for (const node of nodes) await call(node, "FUNCTION", "LOAD", LIBRARY);
}

/** Every key with its expiry and content. */
async function contents(nodes: readonly Node[]): Promise<Map<string, unknown>> {
  const found = new Map<string, unknown>();
  const read = async (node: Node, key: Buffer): Promise<void> => {
    const type = stringOf(await call(node, "TYPE", key));
    const values = [];
    for (const line of ["PEXPIRETIME ?", ...READS[type]!.split(",")]) {
      const reply = await call(node, ...line.split(" ").map((word) => (word === "?" ? key : word)));
      const items = itemsOf(reply).map(stringOf);
      const pairs = () => items.flatMap((name, i) => (i % 2 ? [] : `${name}=${items[i + 1]}`));
      if (line === READS["hash"]) values.push(pairs().sort());
      else values.push(reply.mark === "$" ? reply.bytes.toString("latin1") : valueOf(reply));
    }
    found.set(key.toString("latin1"), values);
  };
  for (const node of nodes) {
    const keys = itemsOf(await call(node, "KEYS", "*")).map(bytesOf);
    await Promise.all(keys.map((key) => read(node, key)));
  }
  return found;
}

test("a snapshot is taken whole from replies that are cut anywhere", () => {
  const mark = "m".repeat(40);
  for (const text of ["+OK\r\n\n\n$5\r\nab\ncd", `+OK\r\n\n$EOF:${mark}\r\nab\ncd${mark}`]) {
    for (let cut = 1; cut < text.length; cut++) {
      let got = "";
      const reply = new SyncReply((bytes) => (got += bytes));
      const ends = [text.slice(0, cut), text.slice(cut)].map((s) => reply.push(Buffer.from(s)));
      assert.deepEqual([ends, got], [[false, true], "ab\ncd"]);
    }
  }
});

describe("from 3 primaries to 4", () => {
  let source: TestCluster;
  let target: TestCluster;
  let from = 0;
  let to = 0;
  const good = join(root, "good");

  async function refused(folder: string, reason: RegExp): Promise<void> {
    const before = await contents(target.nodes);
    const { code, text } = await tool(`restore ${to} ${folder} --yes`);
    assert.equal(code, 2, text);
    assert.match(text, reason);
    assert.deepEqual(await contents(target.nodes), before);
    const [last] = target.nodes.slice(-1);
    assert.deepEqual(itemsOf(await call(last!, "FUNCTION", "LIST")), []);
  }

  before(async () => {
    source = await startCluster({ primaries: 3, replicas: 0 });
    target = await startCluster({ primaries: 4, replicas: 0 });
    [from, to] = [source.nodes[0]!.port, target.nodes[0]!.port];
    await fill(source.nodes);
    for (const words of documents("")) await routed(source.nodes[0]!, ...words);
    for (const key of ["hash", "small-hash"]) {
      await routed(source.nodes[0]!, "HSET", key, "a", "1");
      await routed(source.nodes[0]!, "HPEXPIREAT", key, FAR, "FIELDS", "1", "a");
    }
    const { code, text } = await tool(`backup ${from} ${good}`);
    assert.equal(code, 0, text);
    assert.match(text, /holds 319 keys/);
  });
  beforeEach(async () => {
    for (const node of target.nodes) {
      await call(node, "FLUSHALL");
      await call(node, "FUNCTION", "FLUSH");
    }
  });
  after(() => Promise.all([source.stop(), target.stop()]));

  test("every key, expiry and function is equal", async () => {
    await done(`restore ${to} ${good} --dry-run`);
    assert.equal((await contents(target.nodes)).size, 0);
    assert.match(await done(`restore ${to} ${good}`), /to 4 primaries.*B {2}319 keys/s);
    assert.deepEqual(await contents(target.nodes), await contents(source.nodes));
    for (const key of ["hash", "small-hash"]) {
      const times = await routed(target.nodes[0]!, "HPEXPIRETIME", key, "FIELDS", "1", "a");
      assert.deepEqual(times, [String(FAR)]);
    }
    for (const node of target.nodes)
      assert.equal(valueOf(await call(node, "FCALL", "seven", "0")), "7");
  });

  test("an interrupted restore goes on, and keeps what was written since", async () => {
    let interrupt = (): void => {};
    const running = tool(`restore ${to} ${good} --yes --limit 1`, {
      onInterrupt: (run) => (interrupt = run),
    });
    await eventually(async () => (await contents(target.nodes)).size > 1);
    interrupt();
    const { code, text } = await running;
    assert.equal(code, 3, text);
    assert.match(text, /the restore is not complete/);
    target.primaryOf("key:1").store!.set("key:1", "newer");
    assert.match(await done(`restore ${to} ${good}`), /resumes an unfinished restore/);
    const expected = (await contents(source.nodes)).set("key:1", ["-1", "newer"]);
    assert.deepEqual(await contents(target.nodes), expected);
  });

  test("a target with keys, another library or no right to RESTORE is refused", async () => {
    const node = target.primaryOf("mine");
    node.store!.set("mine", "1");
    await refused(good, /not empty: .* has 1 key/);
    node.store!.del("mine");
    await call(target.nodes[0]!, "FUNCTION", "LOAD", `${LIBRARY} -- changed`);
    await refused(good, /library shop that differs/);
    await call(node, "ACL", "SETUSER", "default", "-restore");
    await refused(good, /does not take a value.*NOPERM/);
    await call(node, "ACL", "SETUSER", "default", "+restore");
  });

  test("an incomplete or damaged backup is refused", async () => {
    const bad = join(root, "bad");
    const edit = (name: string, change: (bytes: Buffer) => Buffer | string) => () =>
      writeFileSync(join(bad, name), change(readFileSync(join(bad, name))));
    const flip = (bytes: Buffer): Buffer =>
      bytes.fill(~bytes.at(-20)!, bytes.length - 20, bytes.length - 19);
    const damages: [() => void, RegExp][] = [
      [() => rmSync(join(bad, "shard-3.rdb")), /"shard-3.rdb" is missing/],
      [() => rmSync(join(bad, "backup.json")), /there is no backup.json/],
      [() => renameSync(join(bad, "backup.json"), join(bad, "backup.unfinished")), /not finished/],
      [edit("shard-3.rdb", (bytes) => bytes.subarray(0, -9)), /shard-3.rdb: it is cut short/],
      [edit("shard-3.rdb", flip), /shard-3.rdb: it/],
      [edit("shard-3.rdb", () => readFileSync(join(bad, "shard-2.rdb"))), /not the file that/],
      [edit("backup.json", (bytes) => bytes.subarray(0, 50)), /not JSON/],
      [edit("backup.json", () => "null"), /it is empty/],
      [edit("backup.json", (bytes) => `${bytes}`.replace('"0-', '"1-')), /slot 0 is in no file/],
    ];
    for (const [damage, reason] of damages) {
      rmSync(bad, { recursive: true, force: true });
      cpSync(good, bad, { recursive: true });
      damage();
      await refused(bad, reason);
    }
  });

  test("a backup overwrites nothing", async () => {
    assert.match((await tool(`backup ${from} ${good}`)).text, /^Refused: .* holds a backup/);
    assert.match((await tool(`backup ${from} ${root}`)).text, /^Refused: .* is not empty/);
  });

  test("a move during a backup fails it, and one before it is refused", async () => {
    const folder = join(root, "moving");
    const [owner, slot] = [source.primaryOf("key:1"), slotOf("key:1")];
    const other = source.nodes.find((node) => node !== owner)!;
    const { code, text } = await tool(`backup ${from} ${folder}`, {
      // The tool asks for interrupts between its plan and its first step.
      onInterrupt: () => void call(owner, "CLUSTER", "SETSLOT", `${slot}`, "MIGRATING", other.id),
    });
    assert.equal(code, 1, text);
    assert.match(text, /changed during the backup/);
    await refused(folder, /not finished/);
    assert.match(
      (await tool(`backup ${from} ${folder}`)).text,
      /^Refused: slot \d+ is being moved/,
    );
    await call(owner, "CLUSTER", "SETSLOT", `${slot}`, "STABLE");
    await done(`backup ${from} ${folder}`);
  });

  test("keys and fields that have expired since the backup stay away", async () => {
    const folder = join(root, "expiring");
    const [node] = source.nodes;
    await routed(node!, "SET", "brief", "1", "EX", "1000");
    await routed(node!, "HSETEX", "fields", "EX", "1000", "FIELDS", "1", "a", "1");
    await done(`backup ${from} ${folder}`);
    await target.advance(2_000_000);
    await done(`restore ${to} ${folder}`);
    assert.equal(await routed(target.nodes[0]!, "GET", "brief"), null);
    assert.equal(await routed(target.nodes[0]!, "HGET", "fields", "a"), null);
  });

  test("a backup is refused while a primary is down", async () => {
    await source.nodes[2]!.kill();
    const { text } = await tool(`backup ${from} ${join(root, "down")}`);
    assert.match(text, /^Refused: .* does not answer/);
    assert.ok(!readdirSync(root).includes("down"));
  });
});

test("with a password", async (t) => {
  const node = await startServer({ clusterEnabled: true, requirepass: "pw" });
  t.after(() => node.stop());
  const login = { variable: () => "pw" };
  const folder = join(root, "password");
  await done(`create ${node.port}`, login);
  node.store!.set("k", "v");
  await done(`backup ${node.port} ${folder}`, login);
  node.store!.del("k");
  await done(`restore ${node.port} ${folder}`, login);
  assert.equal(node.store!.get("k"), "v");
});

test("Redis, redis-cli's backup and shard owners", {
  ...needsOurs(),
  ...needs("redis-server"),
}, async (t) => {
  const redis = [await startNode("theirs"), await startNode("theirs")];
  const owners = await startZeroHop({
    ...FOR_REDIS_7_0,
    threads: 1,
    "shard-owners": 2,
    "repl-diskless-sync-delay": 0,
  });
  t.after(() => Promise.all([...redis, owners].map((node) => node.end("SIGKILL"))));
  const ports = owners.ownerPorts.map((port) => ({ port }));
  await done(`create ${redis.map(addressOf).join(" ")}`);
  await fill(redis);
  const expected = await contents(redis);
  const theirs = temporaryFolder();
  t.after(() => removeFolder(theirs));
  await clusterTool("backup", addressOf(redis[0]!), theirs);
  await done(`restore ${ports[0]!.port} ${theirs}`);
  assert.deepEqual(await contents(ports), expected);
  await done(`backup ${ports[0]!.port} ${join(root, "owners")}`);
  for (const node of redis) await call(node, "FLUSHALL");
  await done(`restore ${redis[0]!.port} ${join(root, "owners")}`);
  assert.deepEqual(await contents(redis), expected);
  assert.match(await done(`backup ${redis[0]!.port} ${join(root, "redis")}`), /holds 317 keys/);
});

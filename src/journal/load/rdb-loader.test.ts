import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { needs } from "../../../test/support/environment.ts";
import { sealPayload } from "../../../test/support/payload.ts";
import { removeFolder, temporaryFolder } from "../../../test/support/ports.ts";
import { type Random, seeded } from "../../../test/support/random.ts";
import { startRedis } from "../../../test/support/servers.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { writeAuxField, writeFileEnd, writeFileHead } from "../../rdb/file.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { saveAll } from "../snapshot/rdb-saver.ts";
import { RdbLoader } from "./rdb-loader.ts";

function loaderOf({ store }: TestStore): RdbLoader {
  return new RdbLoader(store, {
    auxField: () => {},
    library: () => null,
    indexes: () => null,
    databases: store.databases,
  });
}

function filled(): TestStore {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  t.call("SET", "text", "some text that is long enough to be compressed, compressed, compressed");
  t.call("SET", "number", "12345");
  t.call("SET", "big", "x".repeat(70_000));
  t.call("SET", "expires", "v", "PX", "1000000000000");
  for (let n = 0; n < 2000; n++) {
    t.call("HSET", "hash", `field:${n}`, `value:${n}`);
    t.call("RPUSH", "list", `element:${n}`);
    t.call("SADD", "set", `member:${n}`);
    t.call("ZADD", "zset", String(n / 8), `member:${n}`);
    t.call("SET", `key:${n}`, String(n));
  }
  t.call("HSET", "small hash", "a", "1", "b", "2");
  t.call("RPUSH", "small list", "a", "b", "3");
  t.call("SADD", "ints", "1", "2", "3");
  t.call("SADD", "small set", "a", "b", "3");
  t.call("ZADD", "small zset", "1", "a", "2.5", "b");
  t.select(1);
  t.call("SET", "other", "database");
  t.select(0);
  return t;
}

function fileOf(t: TestStore, isCompressing = true): Uint8Array {
  const writer = Object.assign(new RdbWriter(), { isCompressing });
  writer.clear();
  writeFileHead(writer, 10);
  writeAuxField(writer, "redis-ver", "7.4.2");
  saveAll(t.store, writer, () => {});
  writeFileEnd(writer);
  assert.equal(writer.isFull, false);
  return writer.bytes.slice(0, writer.length);
}

/** Offers a file in pieces of so many bytes. Returns the most bytes that were left waiting. */
function feed(loader: RdbLoader, file: Uint8Array, piece: number): number {
  let kept = new Uint8Array(0);
  let most = 0;
  for (let at = 0; at < file.length && loader.problem === ""; at += piece) {
    const input = Buffer.concat([kept, file.subarray(at, at + piece)]);
    const view = new DataView(input.buffer, input.byteOffset, input.length);
    kept = Uint8Array.from(input.subarray(loader.take(input, view, 0, input.length)));
    most = Math.max(most, kept.length);
  }
  return most;
}

function load(file: Uint8Array, piece: number): TestStore {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  const loader = loaderOf(t);
  feed(loader, file, piece);
  assert.equal(loader.problem, "");
  assert.equal(loader.isDone, true);
  t.check();
  return t;
}

function digest(t: TestStore): string {
  return t.call("DEBUG", "DIGEST");
}

test("what is saved loads, whatever pieces it comes in", () => {
  const t = filled();
  const file = fileOf(t);
  for (const piece of [file.length, 100_000, 4099])
    assert.equal(digest(load(file, piece)), digest(t));
});

test("a piece may end at any byte of any value, and many pieces within one element", () => {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  for (const [key, count, bytes] of [
    ["small", 3, 4],
    ["wide", 3, 300],
    ["many", 600, 0],
  ] as const) {
    for (let n = 0; n < count; n++) {
      const text = String(n).padEnd(bytes, "x");
      t.call("HSET", `hash:${key}`, text, text);
      t.call("HSETEX", `timed:${key}`, "EX", "100000", "FIELDS", "1", text, text);
      t.call("RPUSH", `list:${key}`, text);
      t.call("SADD", `set:${key}`, text);
      t.call("ZADD", `zset:${key}`, String(n), text);
      t.call("XADD", `stream:${key}`, "*", "field", text);
    }
    for (const group of ["a", "b"]) {
      t.call("XGROUP", "CREATE", `stream:${key}`, group, "0");
      for (const name of ["c", "d"])
        t.call("XREADGROUP", "GROUP", group, name, "COUNT", "2", "STREAMS", `stream:${key}`, ">");
    }
    t.call("EXPIRE", `list:${key}`, "100000");
  }
  const groups = (one: TestStore): string => one.call("XPENDING", "stream:many", "b");
  for (const piece of [1, 7]) {
    const loaded = load(fileOf(t), piece);
    assert.deepEqual([digest(loaded), groups(loaded)], [digest(t), groups(t)]);
  }
});

/** A store with one string, which is saved compressed if it has repeats. */
function withString(random: Random, length: number, hasRepeats: boolean): TestStore {
  const text = Buffer.from(random.bytes(length));
  for (let at = 9000; hasRepeats && at < length; at += random.between(1, 400)) {
    const from = at - random.between(1, 9000);
    text.copyWithin(at, from, from + random.between(3, 300));
  }
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  t.call("SET", "k", text.toString("latin1"), "PX", "1000000000000");
  assert.equal(fileOf(t).length < length, hasRepeats);
  return t;
}

test("a long string loads as it arrives, compressed or not", () => {
  seeded(1, (random) => {
    for (const beyond of [-1, 0, 1, 10, 60_000, 400_000]) {
      for (const hasRepeats of [false, true]) {
        const t = withString(random, BIG_STRING_BYTES + beyond, hasRepeats);
        const file = fileOf(t);
        // The file's end has 9 bytes, so the last size leaves one byte of the string.
        for (const piece of [random.between(200, 999), 70_000, file.length - 9, file.length - 10]) {
          const copy = new TestStore({ commands: COMMANDS, shards: 4 });
          const loader = loaderOf(copy);
          assert.ok(feed(loader, file, piece) < BIG_STRING_BYTES + 10);
          assert.equal(loader.isDone, true, loader.problem);
          assert.equal(digest(copy), digest(t));
          copy.check();
        }
      }
    }
  });
});

/** Stores with one filter or sketch of at least this size. */
function* withFlatValues(random: Random, bytes: number): Generator<TestStore> {
  const items = Array.from({ length: random.between(600, 3000) }, (_, n) => n + 1);
  const kinds = [
    [`BF.RESERVE k 0.01 ${Math.ceil(bytes / 1.3)}`, `BF.MADD k ${items.join(" ")}`],
    [
      `BF.RESERVE k 0.01 1 EXPANSION ${Math.ceil(Math.sqrt(bytes))}`,
      `BF.MADD k ${items.join(" ")}`,
    ],
    [`CF.RESERVE k ${bytes}`, `CF.INSERT k ITEMS ${"same ".repeat(9)}${items.join(" ")}`],
    [`CMS.INITBYDIM k ${bytes >> 2} 1`, `CMS.INCRBY k ${items.join(" 1 ")} 1`],
    [`TOPK.RESERVE k 2 ${bytes >> 3} 1 0.9`, "TOPK.ADD k a b c"],
    [`TOPK.RESERVE k 50 ${bytes >> 3} 1 0.9`, `TOPK.ADD k ${items.join(`${"x".repeat(99)} `)}`],
    [`TDIGEST.CREATE k COMPRESSION ${Math.ceil(bytes / 96)}`, `TDIGEST.ADD k ${items.join(" ")}`],
  ];
  for (const lines of kinds) {
    const t = new TestStore({ commands: COMMANDS, shards: 4 });
    for (const line of lines) assert.doesNotMatch(t.call(...line.split(" ")), /^-/);
    yield t;
  }
}

test("filters and sketches load as they arrive, compressed or not", () => {
  seeded(3, (random) => {
    for (const beyond of [-20, -16, 0, 8, 200_000]) {
      for (const t of withFlatValues(random, BIG_STRING_BYTES + beyond)) {
        for (const file of [fileOf(t), fileOf(t, false)]) {
          const copy = new TestStore({ commands: COMMANDS, shards: 4 });
          const loader = loaderOf(copy);
          const piece = random.pick([random.between(200, 999), 70_000, file.length - 10]);
          assert.ok(feed(loader, file, piece) < BIG_STRING_BYTES + 20);
          assert.equal(loader.isDone, true, loader.problem);
          assert.equal(digest(copy), digest(t));
          copy.check();
        }
      }
    }
  });
});

test("a big value that is cut or damaged is refused, and its block is freed", () => {
  seeded(2, (random) => {
    const strings = [false, true].map((hasRepeats) => withString(random, 400_000, hasRepeats));
    for (const source of [...strings, ...withFlatValues(random, 400_000)]) {
      const file = fileOf(source, strings.includes(source) || random.chance(0.5));
      const t = new TestStore({ commands: COMMANDS, shards: 4 });
      const largeBlocks = (): number => {
        let count = 0;
        t.heap.large.each(() => void count++);
        return count;
      };
      feed(loaderOf(t), file, 10_000);
      t.call("DEL", "k");
      const before = largeBlocks();
      for (let round = 0; round < (strings.includes(source) ? 40 : 8); round++) {
        const at = random.between(100, file.length - 100);
        const damaged = round % 2 ? file.slice(0, at) : file.slice().fill(0xff, at, at + 40);
        const loader = loaderOf(t);
        feed(loader, damaged, 10_000);
        assert.equal(loader.isDone, false);
        assert.match(loader.problem, round % 2 ? /^$/ : /makes no sense|check sum/);
        loader.release();
        t.call("DEL", "k");
        t.check();
        assert.equal(largeBlocks(), before);
      }
    }
  });
});

test("damaged files are refused with a reason", () => {
  const file = fileOf(filled());
  const problemOf = (bytes: Uint8Array): string => {
    const t = new TestStore({ commands: COMMANDS, shards: 4 });
    const loader = loaderOf(t);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    loader.take(bytes, view, 0, bytes.length);
    return loader.isDone ? "done" : loader.problem;
  };
  assert.equal(problemOf(Buffer.from("REDIS0099\xff")), "it has version 99, 79 is the last known");
  const later = Buffer.from(file).fill(0, file.length - 8);
  later.write("REDIS0015");
  assert.equal(problemOf(later), "done");
  assert.match(problemOf(Buffer.from("REDIS0015\x63\x01k\x01v", "latin1")), /type/);
  assert.equal(problemOf(Buffer.from("NOTREDIS99")), "it does not begin as an RDB file");
  assert.equal(problemOf(file.subarray(0, file.length - 9)), "");
  const damaged = file.slice();
  damaged[damaged.length - 1]! ^= 1;
  assert.equal(problemOf(damaged), "its check sum is wrong (RDB CRC error)");
});

test("redis-server loads what we save, and we what it saves", needs("redis-server"), async () => {
  const folder = temporaryFolder();
  const t = filled();
  writeFileSync(path.join(folder, "dump.rdb"), fileOf(t));
  const server = await startRedis({
    dir: folder,
    dbfilename: "dump.rdb",
    "enable-debug-command": "yes",
  });
  const client = await server.connect();
  const said = execFileSync("redis-cli", ["-p", String(server.port), "debug", "digest"]);
  assert.equal(`+${String(said).trim()}\r\n`, digest(t));
  await client.call("SAVE");
  assert.equal(digest(load(readFileSync(path.join(folder, "dump.rdb")), 50_000)), digest(t));
  await server.stop();
  removeFolder(folder);
});

/** Saved by Redis 8.8: a string, a plain stream, and one with two groups and an idempotent XADD. */
const OF_REDIS_8 =
  "UkVESVMwMDE0+glyZWRpcy12ZXIFOC44LjD6CnJlZGlzLWJpdHPAQPoFY3RpbWXCoTAua/oIdXNlZC1tZW3COHgN" +
  "APoIYW9mLWJhc2XAAP4A+wMAAAFrAXYbAXMBEAAAAAAAAAABAAAAAAAAAAE2NgAAABEAAgEAAQEBgWECAAECAQAB" +
  "AAGBYgIEAQAB9Or2bayiAQAACd//AgEBgWMCgWQCBgH/AoEAAAGirG326wABAQAAAgIBZwEBAQEAAAAAAAAAAQAA" +
  "AAAAAAAB6/ZtrKIBAAABAQFj6/ZtrKIBAADr9m2sogEAAAEAAAAAAAAAAQAAAAAAAAABAAFogQAAAaKsbfbrAIH/" +
  "/////////wAAAEBkQGQBAXABAWmBAAABoqxt9usAAQAbAXQBEAAAAAAAAAABAAAAAAAAAAEdHQAAAAoAAQEAAQEB" +
  "gWECAAECAQABAAGBYgIEAf8BAQEBAQAAAQBAZEBkAAAA/4uo3VUpIC8k";

test("a file of Redis 8.8 loads, with its streams", () => {
  for (const piece of [1, 7, 1000]) {
    const t = load(Buffer.from(OF_REDIS_8, "base64"), piece);
    assert.equal(t.call("GET", "k"), "$1\r\nv\r\n");
    assert.deepEqual([t.call("XLEN", "s"), t.call("XLEN", "t")], [":2\r\n", ":1\r\n"]);
    assert.equal(t.call("XACK", "s", "g", "1-1"), ":1\r\n");
    assert.equal(t.call("XGROUP", "DESTROY", "s", "h"), ":1\r\n");
  }
});

test("Valkey 9's hash with expiring fields loads from a file and from a payload", () => {
  const ms = Buffer.alloc(8);
  ms.writeBigInt64LE(4_000_000_000_000n);
  const fields = `\x02\x01a\x011${ms.toString("latin1")}\x01b\x012${"\xff".repeat(8)}`;
  const file = Buffer.from(`VALKEY080\x16\x01h${fields}\xff${"\0".repeat(8)}`, "latin1");
  for (const piece of [1, 100]) {
    const t = load(file, piece);
    const payload = sealPayload(Buffer.from(`\x16${fields}`, "latin1"), 80);
    assert.equal(t.call("RESTORE", "copy", "0", payload.toString("latin1")), "+OK\r\n");
    for (const key of ["h", "copy"]) {
      const times = t.call("HPEXPIRETIME", key, "FIELDS", "2", "a", "b");
      assert.equal(times, "*2\r\n:4000000000000\r\n:-1\r\n");
    }
  }
});

test("a module's own record is skipped, and its value is refused by name", () => {
  // The id of ReJSON-RL, version 5, which does not exist.
  const id = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x05";
  const record = `\xf7${id}\x02\x01\x05\x02ab\x04${"\0".repeat(8)}\x00`;
  const file = Buffer.from(`REDIS0009${record}\x00\x01a\x01b\xff${"\0".repeat(8)}`, "latin1");
  assert.equal(load(file, 1).call("GET", "a"), "$1\r\nb\r\n");
  const value = Buffer.from(`REDIS0009\x07\x01k${id}`, "latin1");
  const loader = loaderOf(new TestStore({ commands: COMMANDS, shards: 4 }));
  loader.take(value, new DataView(value.buffer, value.byteOffset), 0, value.length);
  assert.match(loader.problem, /value of the module type ReJSON-RL/);
});

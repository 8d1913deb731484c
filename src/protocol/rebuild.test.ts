import assert from "node:assert/strict";
import { test } from "node:test";
import { documents, everyType } from "../../test/support/every-type.ts";
import { FrameReader, textsOf } from "../../test/support/resp-parser.ts";
import { keySlot } from "../base/crc16.ts";
import { COMMANDS } from "../commands/all.ts";
import { TestStore } from "../commands/test-store.ts";
import { saveAll } from "../journal/snapshot/rdb-saver.ts";
import { RdbWriter } from "../rdb/writer.ts";
import { Rebuilder } from "./rebuild.ts";

const LOOKS = [
  "JSON.MGET json small-json $",
  "DEBUG DIGEST",
  "XINFO STREAM stream FULL",
  "PEXPIRETIME hash",
  "HPEXPIRETIME timed-hash FIELDS 3 field:1 field:2 field:3",
  "HPEXPIRETIME timed-small-hash FIELDS 2 a b",
];

/** Many blocks; IDs with carries, changing names, and pending entries that are gone. */
const LONG_STREAM = [
  ...Array.from(
    { length: 2000 },
    (_, n) => `XADD log ${2 ** 32 - 1050 + n}-${7 - (n % 7)} ${n % 3 ? "a" : "b 1 c"} ${n}`,
  ),
  "XGROUP CREATE log g 0",
  "XGROUP CREATECONSUMER log g idle",
  "XREADGROUP GROUP g reader COUNT 9 STREAMS log >",
  "XTRIM log MAXLEN 1995",
  "XADD log 18446744073709551614-18446744073709551615 a b",
  "XADD log 18446744073709551615-1 a b",
  "XDEL log 18446744073709551615-1",
];

/** Deleted entries take no room in the copy, so it may have fewer blocks. */
function withoutBlocks(info: string): string {
  return info.replace(/radix-tree-\w+\r\n:\d+/g, "");
}

for (const cut of [11, 1 << 30]) {
  test(`keys of every type are rebuilt by short commands, from parts of ${cut} bytes`, () => {
    const [from, to] = [0, 1].map(() => new TestStore({ commands: COMMANDS, shards: 4 })) as [
      TestStore,
      TestStore,
    ];
    for (const words of [...everyType("", 600), ...documents(""), ...everyType("timed-", 600)])
      from.call(...words);
    from.call(..."HPEXPIREAT timed-hash 9999999999999 FIELDS 1 field:1".split(" "));
    from.call(..."HPEXPIREAT timed-hash 9999999999000 FIELDS 1 field:2".split(" "));
    from.call(..."HPEXPIREAT timed-small-hash 9999999999999 FIELDS 1 a".split(" "));
    from.calls(...LONG_STREAM);
    const writer = new RdbWriter();
    saveAll(from.store, writer, () => {});
    const rebuilder = new Rebuilder();
    for (let at = 0; at < writer.length; at += cut) {
      rebuilder.push(writer.bytes.subarray(at, Math.min(at + cut, writer.length)));
      while (rebuilder.hasMore) rebuilder.push(new Uint8Array(0));
    }
    const reader = new FrameReader();
    reader.push(Buffer.from(rebuilder.commands.bytes.subarray(0, rebuilder.commands.length)));
    assert.deepEqual(textsOf(reader.next()!.reply), ["SELECT", "0"]);
    for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
      const words = textsOf(frame.reply);
      assert.ok(words.length < 1200, `${words[0]} has ${words.length} words`);
      if (words[1] === "log") assert.ok(frame.raw.length < 1000);
      assert.doesNotMatch(to.call(...words), /^-/);
    }
    assert.equal(rebuilder.keys, 31);
    const log = ["XINFO", "STREAM", "log", "FULL"];
    assert.equal(withoutBlocks(to.call(...log)), withoutBlocks(from.call(...log)));
    for (const words of LOOKS.map((line) => line.split(" "))) {
      assert.doesNotMatch(String(from.call(...words)), /^-/);
      assert.deepEqual(to.call(...words), from.call(...words));
    }
  });
}

for (const cut of [7, 1 << 30]) {
  test(`short strings of one slot share a command, from parts of ${cut} bytes`, () => {
    const [from, to] = [0, 1].map(() => new TestStore({ commands: COMMANDS, shards: 4 })) as [
      TestStore,
      TestStore,
    ];
    for (let n = 0; n < 600; n++) from.calls(`SET {a}${n} ${n}`, `SET ${n} {b}`);
    from.call("SET", "{a}long", "x".repeat(2000));
    from.calls("SET {a}timed v PXAT 9999999999999", "HSET {a}hash f v", "PEXPIRE {a}hash 99999999");
    const writer = new RdbWriter();
    writer.isCompressing = false;
    saveAll(from.store, writer, () => {});
    const rebuilder = new Rebuilder();
    rebuilder.joinsStrings = true;
    const commands: string[][] = [];
    for (let at = 0; at < writer.length; at += cut) {
      rebuilder.push(writer.bytes.subarray(at, Math.min(at + cut, writer.length)));
      const reader = new FrameReader();
      reader.push(Buffer.from(rebuilder.commands.bytes.subarray(0, rebuilder.commands.length)));
      rebuilder.commands.clear();
      for (let frame = reader.next(); frame !== undefined; frame = reader.next())
        commands.push(textsOf(frame.reply));
    }
    for (const words of commands.slice(1)) assert.doesNotMatch(to.call(...words), /^-/);
    assert.equal(rebuilder.keys, 1203);
    for (const line of ["DEBUG DIGEST", "PEXPIRETIME {a}timed", "PEXPIRETIME {a}hash"])
      assert.equal(to.call(...line.split(" ")), from.call(...line.split(" ")));
    for (const [, ...words] of commands.filter(([name]) => name === "MSET")) {
      const keys = words.filter((_, i) => i % 2 === 0).map((key) => Buffer.from(key));
      assert.equal(new Set(keys.map((key) => keySlot(key, 0, key.length))).size, 1);
      assert.ok(keys.length <= 256 && !words.includes("{a}long"));
    }
    if (cut > writer.length) assert.ok(commands.length < 620, `${commands.length} commands`);
  });
}

test("strings that skip the input keep their database, even within a large value", () => {
  const from = new TestStore({ commands: COMMANDS, shards: 4 });
  from.call("SADD", "set", ...Array.from({ length: 1000 }, (_, n) => `m${n}`));
  const writer = new RdbWriter();
  saveAll(from.store, writer, () => {});
  const rebuilder = new Rebuilder();
  rebuilder.joinsStrings = true;
  const take = (database: number, text: string, expiryMs = 0): boolean => {
    const source = new Uint8Array(Buffer.from(text));
    const key = { source, view: new DataView(source.buffer), start: 0, end: 1 };
    return rebuilder.takeString(database, 7, key, source.length, expiryMs);
  };
  rebuilder.push(writer.bytes.subarray(0, 2000));
  assert.ok(take(0, "a1") && take(3, "b2") && take(3, "c3", 99) && take(3, "d"));
  assert.ok(!take(3, "e".repeat(2000)));
  rebuilder.push(writer.bytes.subarray(2000, writer.length));
  const reader = new FrameReader();
  reader.push(Buffer.from(rebuilder.commands.bytes.subarray(0, rebuilder.commands.length)));
  const lines: string[] = [];
  const members = new Set<string>();
  for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
    const words = textsOf(frame.reply);
    if (words[0] === "SADD") for (const word of words.splice(2)) members.add(word);
    lines.push(words.join(" "));
  }
  assert.deepEqual(lines, [
    ...["SELECT 0", "SADD set", "SET a 1", "SELECT 3", "SET c 3 PXAT 99", "MSET b 2 d "],
    ...["SELECT 0", "SADD set", "SADD set", "SADD set"],
  ]);
  assert.deepEqual([members.size, rebuilder.keys], [1000, 5]);
});

const LARGE = 5000;
const ADDERS: Readonly<Record<string, (name: string, n: number) => string[]>> = {
  HSET: (name, n) => [name, n % 2 ? String(n) : name],
  SADD: (name) => [name],
  ZADD: (name, n) => [String(n / 8), name],
};
const NAMES: Readonly<Record<string, (n: number) => string>> = {
  numbers: String,
  "some long names": (n) => String(n).padEnd(n % 499 === 0 ? 140_000 : n % 90, "x"),
};

function commandsOf(from: TestStore, cut: number): string[][] {
  const writer = new RdbWriter();
  saveAll(from.store, writer, () => {});
  const rebuilder = new Rebuilder();
  for (let at = 0; at < writer.length; at += cut)
    rebuilder.push(writer.bytes.subarray(at, Math.min(at + cut, writer.length)));
  const reader = new FrameReader();
  reader.push(Buffer.from(rebuilder.commands.bytes.subarray(0, rebuilder.commands.length)));
  const commands: string[][] = [];
  for (let frame = reader.next(); frame !== undefined; frame = reader.next())
    commands.push(textsOf(frame.reply));
  return commands.slice(1);
}

for (const [add, wordsOf] of Object.entries(ADDERS)) {
  for (const [names, nameOf] of Object.entries(NAMES)) {
    test(`a large value of ${add} with ${names} begins with its final size`, () => {
      const [from, to] = [0, 1].map(() => new TestStore({ commands: COMMANDS, shards: 4 })) as [
        TestStore,
        TestStore,
      ];
      const words = Array.from({ length: LARGE }, (_, n) => wordsOf(nameOf(n), n));
      from.call(add, "k", ...words.flat());
      const commands = commandsOf(from, 13);
      assert.deepEqual(commands, commandsOf(from, 1 << 30));
      if (nameOf === String) assert.equal(commands[0]![0], "RESTORE");
      for (const command of commands) assert.doesNotMatch(to.call(...command), /^-/);
      assert.equal(to.call("DEBUG", "DIGEST"), from.call("DEBUG", "DIGEST"));
      to.check();
    });
  }
}

test("a short set or stream takes one RESTORE, and keeps its encoding", () => {
  const [from, to] = [0, 1].map(() => new TestStore({ commands: COMMANDS })) as [
    TestStore,
    TestStore,
  ];
  from.calls("SADD set a 1", `SADD table ${"x".repeat(100)}`, "XADD stream 1 a b");
  const writer = new RdbWriter();
  saveAll(from.store, writer, () => {});
  const rebuilder = new Rebuilder();
  rebuilder.push(writer.bytes.subarray(0, writer.length));
  const reader = new FrameReader();
  reader.push(Buffer.from(rebuilder.commands.bytes.subarray(0, rebuilder.commands.length)));
  assert.deepEqual(textsOf(reader.next()!.reply), ["SELECT", "0"]);
  for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
    const words = textsOf(frame.reply);
    assert.equal(words[0], "RESTORE");
    to.call(...words);
    const encoding = ["OBJECT", "ENCODING", words[1]!];
    assert.equal(to.call(...encoding), from.call(...encoding));
  }
  assert.equal(rebuilder.keys, 3);
  assert.equal(to.call("DEBUG", "DIGEST"), from.call("DEBUG", "DIGEST"));
});

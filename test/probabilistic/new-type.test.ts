/** A module type that exists only here takes every path, so a type needs no edit of the core. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keySlot } from "../../src/base/crc16.ts";
import { COMMANDS } from "../../src/commands/all.ts";
import {
  flatCommands,
  integerAt,
  READ_KEY,
  WRITTEN_KEY,
} from "../../src/commands/core/flat-command.ts";
import { int } from "../../src/commands/core/grammar.ts";
import { group } from "../../src/commands/core/spec.ts";
import { freeLocks } from "../../src/commands/generic/test-keys.ts";
import { flatType } from "../../src/commands/probabilistic/flat-type.ts";
import { TestStore } from "../../src/commands/test-store.ts";
import { VALUE_TYPES } from "../../src/commands/value-types.ts";
import { RdbLoader } from "../../src/journal/load/rdb-loader.ts";
import { saveAll } from "../../src/journal/snapshot/rdb-saver.ts";
import { BACKGROUND, Compactor } from "../../src/keyspace/compaction/compactor.ts";
import { Eviction, evictionPolicy, REMOVED } from "../../src/keyspace/eviction/eviction.ts";
import { pin, unpin } from "../../src/keyspace/values/big-string.ts";
import { BIG_STRING_BYTES } from "../../src/limits.ts";
import { H_SPANS_USED } from "../../src/memory/layout.ts";
import { Rebuilder } from "../../src/protocol/rebuild.ts";
import type { Channels } from "../../src/pubsub/channels.ts";
import { KeyEvents } from "../../src/pubsub/key-events.ts";
import { writeFileEnd, writeFileHead } from "../../src/rdb/file.ts";
import { RdbWriter } from "../../src/rdb/writer.ts";
import { eachRecord } from "../../src/structures/table-walks.ts";
import { FrameReader, textsOf } from "../support/resp-parser.ts";

/** A row of bytes, whose first four count the writes. */
const TOY = flatType({
  name: "toy-tally",
  version: 2,
  write: (value, to) => to.bytes(value, 0, value.length),
  *read(loader) {
    const bytes = yield* loader.fields((from) => from.bytes());
    loader.check(bytes.length >= 4);
    loader.extend(bytes.length).put(0, bytes);
  },
});

const TOY_COMMANDS = flatCommands(TOY.name, "1.0.0", [
  {
    name: "TOY.TICK",
    summary: "Counts.",
    complexity: "O(1)",
    flags: ["write"],
    args: [WRITTEN_KEY, int("bytes")],
    run(value, args, reply) {
      if (value.exists("write")) value.own();
      else value.resize(integerAt(args, 2));
      value.bytes.setU32(0, value.bytes.u32(0) + 1);
      value.changed("toy.tick");
      reply.ok();
    },
  },
  {
    name: "TOY.GET",
    summary: "Shows the count and the size.",
    complexity: "O(1)",
    flags: ["readonly"],
    args: [READ_KEY],
    run(value, _args, reply) {
      value.find("read", "ERR missing");
      reply.simple(`${value.bytes.u32(0)} ${value.bytes.length}`);
    },
  },
]);

function storeWith(types = [TOY, ...VALUE_TYPES]): TestStore {
  return new TestStore({
    commands: [...COMMANDS, ...group("generic", TOY_COMMANDS)],
    types,
    shards: 4,
  });
}

/** Returns the loader's problem. */
function load({ store }: TestStore, file: Uint8Array): string {
  const about = { auxField: () => {}, library: () => null, indexes: () => null };
  const loader = new RdbLoader(store, { ...about, databases: store.databases });
  for (let [start, end] = [0, 0]; end < file.length && loader.problem === "";) {
    end = Math.min(end + (end < 100 ? 1 : 997), file.length);
    start = loader.take(file, new DataView(file.buffer), start, end);
  }
  return loader.problem;
}

for (const bytes of [4, BIG_STRING_BYTES - 1, BIG_STRING_BYTES]) {
  test(`a value of ${bytes} bytes`, () => {
    const t = storeWith();
    const counted = `+1 ${bytes}\r\n`;
    const events: string[] = [];
    const send = (_kind: number, _channel: Uint8Array, event: Uint8Array) =>
      events.push(Buffer.from(event).toString());
    const channels = { hasListeners: true, send } as unknown as Channels;
    t.store.listener = new KeyEvents(channels, "Kd", t.store);
    t.call("TOY.TICK", "a", `${bytes}`);
    assert.deepEqual(events, ["toy.tick"]);
    assert.equal(t.call("TYPE", "a"), "+toy-tally\r\n");
    assert.match(t.call("BF.ADD", "a", "x"), /^-WRONGTYPE/);

    const payload = t
      .call("DUMP", "a")
      .replace(/^.*\r\n/, "")
      .slice(0, -2);
    t.call("RESTORE", "restored", "0", payload);
    t.call("COPY", "a", "copy");
    t.call("RENAME", "copy", "renamed");
    t.call("JSON.SET", "json", "$", "7");
    const to = new RdbWriter();
    writeFileHead(to, 10);
    const keysAt = to.length;
    saveAll(t.store, to, () => {});
    const keys = to.bytes.slice(keysAt, to.length);
    writeFileEnd(to);
    const file = to.bytes.slice(0, to.length);

    // The place of a type in the list is in no file.
    const loaded = storeWith([...VALUE_TYPES, TOY]);
    assert.equal(load(loaded, file), "");
    for (const store of [t, loaded]) {
      for (const key of ["a", "restored", "renamed"])
        assert.equal(store.call("TOY.GET", key), counted);
      assert.equal(store.call("JSON.GET", "json"), "$1\r\n7\r\n");
      store.check();
    }
    assert.match(
      load(storeWith([...VALUE_TYPES]), file),
      /module type toy-tally, which is not supported/,
    );

    // A slot move sends these commands.
    const rebuilder = new Rebuilder();
    rebuilder.push(keys);
    const { bytes: sent, length } = rebuilder.commands;
    const reader = new FrameReader();
    reader.push(Buffer.from(sent.subarray(0, length)));
    assert.deepEqual(textsOf(reader.next()!.reply), ["SELECT", "0"]);
    const target = storeWith();
    for (let frame = reader.next(); frame !== undefined; frame = reader.next())
      assert.equal(target.call(...textsOf(frame.reply)), "+OK\r\n");
    for (const key of ["a", "restored", "renamed"])
      assert.equal(target.call("TOY.GET", key), counted);
    target.check();
  });

  test(`a value of ${bytes} bytes expires, and is evicted`, () => {
    const t = storeWith();
    t.calls(`TOY.TICK a ${bytes}`, `TOY.TICK b ${bytes}`, "PEXPIRE a 10");
    t.advance(11);
    assert.deepEqual(t.calls("EXISTS a", "EXISTS b"), [":0\r\n", ":1\r\n"]);
    const eviction = new Eviction(t.store, freeLocks(t.store));
    eviction.configure(evictionPolicy("allkeys-random"), 5);
    assert.equal(eviction.removeSome(1), REMOVED);
    assert.ok(eviction.freedBytes >= bytes);
    assert.equal(t.call("EXISTS", "b"), ":0\r\n");
    t.check();
  });
}

test("compaction moves values, and keeps them whole", () => {
  const t = storeWith();
  const keys = Array.from({ length: 4000 }, (_, n) => `k${n}`);
  const kept = keys.filter((_, n) => n % 10 === 0);
  for (const key of keys) t.call("TOY.TICK", key, "4000");
  for (const key of keys) t.call(...(kept.includes(key) ? ["TOY.TICK", key, "0"] : ["DEL", key]));
  const spans = t.heap.control[H_SPANS_USED]!;
  const compactor = new Compactor(t.store, freeLocks(t.store));
  while (compactor.step(BACKGROUND) !== "idle");
  assert.ok(t.heap.control[H_SPANS_USED]! < spans / 2);
  for (const key of kept) assert.equal(t.call("TOY.GET", key), "+2 4000\r\n");
  t.check();
});

test("a snapshot gets a pinned block as it was, whatever is written meanwhile", () => {
  const t = storeWith();
  t.call("TOY.TICK", "a", `${BIG_STRING_BYTES}`);
  const payload = t.call("DUMP", "a");
  let p = 0;
  eachRecord(t.store.table, t.db.tables.rootOf(keySlot(Buffer.from("a"), 0, 1)), (found) => {
    p = found;
  });
  const [block, length] = [t.db.blockOf(p), t.db.valueLength(p)];
  pin(t.heap, block);
  t.call("TOY.TICK", "a", "0");
  const to = new RdbWriter();
  TOY.saveBlock!(t.heap, block, length, to);
  unpin(t.heap, block);
  assert.ok(payload.includes(Buffer.from(to.bytes.subarray(0, to.length)).toString("latin1")));
  assert.equal(t.call("TOY.GET", "a"), `+2 ${BIG_STRING_BYTES}\r\n`);
  t.check();
});

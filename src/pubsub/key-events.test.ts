import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../commands/all.ts";
import { TestStore } from "../commands/test-store.ts";
import { expireSlice, isExpiryDue } from "../keyspace/expiry/expiry.ts";
import type { Channels } from "./channels.ts";
import { KeyEvents } from "./key-events.ts";

function listen(wanted: string): { t: TestStore; taken(): string[] } {
  const t = new TestStore({ commands: COMMANDS });
  const sent: string[] = [];
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
  const channels = {
    hasListeners: true,
    send: (_kind: number, channel: Uint8Array, message: Uint8Array) =>
      sent.push(`${text(channel)} ${text(message)}`),
  };
  t.store.listener = new KeyEvents(channels as unknown as Channels, wanted, t.store);
  return { t, taken: () => sent.splice(0) };
}

test("both channels, and the second event of one change", () => {
  const { t, taken } = listen("KEA");
  t.call("SET", "k", "v", "EX", "100");
  assert.deepEqual(taken(), [
    "__keyspace@0__:k set",
    "__keyevent@0__:set k",
    "__keyspace@0__:k expire",
    "__keyevent@0__:expire k",
  ]);
  t.select(1);
  t.call("LPUSH", "l", "a");
  t.call("GET", "nosuch");
  assert.deepEqual(taken(), ["__keyspace@1__:l lpush", "__keyevent@1__:lpush l"]);
});

test("only the classes that are asked for", () => {
  const { t, taken } = listen("Elmnx");
  t.call("SET", "k", "v", "PX", "10");
  t.call("RPUSH", "l", "a");
  t.call("GET", "nosuch");
  t.advance(20);
  t.call("GET", "k");
  assert.deepEqual(taken(), [
    "__keyevent@0__:new k",
    "__keyevent@0__:new l",
    "__keyevent@0__:rpush l",
    "__keyevent@0__:keymiss nosuch",
    "__keyevent@0__:expired k",
    "__keyevent@0__:keymiss k",
  ]);
});

test("subkey events name the fields that expire, by a command and by the walk", () => {
  const { t, taken } = listen("SEA");
  t.call("HSETEX", "h", "PX", "10", "FIELDS", "2", "a", "1", "b", "2");
  taken();
  t.advance(20);
  t.call("HGET", "h", "a");
  assert.deepEqual(taken(), ["__keyevent@0__:hexpired h", "__subkeyspace@0__:h hexpired|1:a"]);
  for (let shard = 0; shard < t.store.shards; shard++) {
    t.store.shardTimes.enter(shard);
    for (let n = 0; n < 100 && isExpiryDue(t.store, shard); n++) {
      expireSlice(t.store, shard, 100);
      t.heap.work.settle(true);
    }
  }
  assert.deepEqual(taken(), [
    "__keyevent@0__:hexpired h",
    "__subkeyspace@0__:h hexpired|1:b",
    "__keyevent@0__:del h",
  ]);
});

test("a value that is written with a time in the past expires after its events", () => {
  const { t, taken } = listen("E$xo");
  t.call("SET", "k", "v");
  taken();
  t.call("MSETEX", "1", "k", "w", "PXAT", "1");
  t.call("GET", "k");
  const events = ["overwritten", "set", "expired"];
  assert.deepEqual(
    taken(),
    events.map((event) => `__keyevent@0__:${event} k`),
  );
});

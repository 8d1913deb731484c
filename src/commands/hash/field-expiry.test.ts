/** Fields whose time passes: who removes them, who only hides them, and what is told of it. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { latin1 } from "../../base/bytes.ts";
import type { CommandWriter } from "../../keyspace/effects.ts";
import { expireSlice, isExpiryDue } from "../../keyspace/expiry/expiry.ts";
import { COMMANDS } from "../all.ts";
import { bulk, integer, NIL, TestStore } from "../test-store.ts";

const SHARDS = 4;
/** So many fields make a hash a large one in the second run of each test. */
const ENTRIES = [512, 0];

/** What the journal is told, a command a line; those for expired fields begin with "!". */
function record(t: TestStore): string[] {
  const told: string[] = [];
  const begin = (name: string): CommandWriter => {
    const line = told.push(name) - 1;
    const add = (word: string): void => {
      told[line] += ` ${word}`;
    };
    return {
      word: (source, start, end) => add(latin1(source, start, end)),
      text: add,
      integer: (value) => add(String(value)),
    };
  };
  t.store.effects = {
    isMuted: false,
    isSettled: true,
    command: begin,
    expired: (_database, _slot, name) => begin(`!${name}`),
    removed: () => {},
    published: () => {},
    commit: () => {},
    open: () => {},
    close: () => {},
  };
  return told;
}

function storeWith(entries: number): TestStore {
  const t = new TestStore({ commands: COMMANDS, shards: SHARDS });
  t.store.thresholds.hashEntries = entries;
  return t;
}

/** Lets the walk go round as long as something is due. Returns the most that one slice removed. */
function walk(t: TestStore): number {
  let most = 0;
  for (let shard = 0; shard < SHARDS; shard++) {
    t.store.shardTimes.enter(shard);
    for (let n = 0; n < 1000 && isExpiryDue(t.store, shard); n++) {
      most = Math.max(most, expireSlice(t.store, shard, 512));
      // The lock is given up.
      t.heap.work.settle(true);
    }
  }
  return most;
}

for (const entries of ENTRIES) {
  describe(`with hash-max-listpack-entries ${entries}`, () => {
    test("whoever asks for a field past its time removes it, and the key with the last one", () => {
      const t = storeWith(entries);
      t.call("HSET", "h", "a", "1", "b", "2");
      t.call("HPEXPIRE", "h", "10", "FIELDS", "2", "a", "b");
      const told = record(t);
      t.takeEvents();
      t.advance(11);
      assert.equal(t.call("HLEN", "h"), integer(2));
      assert.equal(t.call("HGET", "h", "a"), NIL);
      assert.equal(t.call("HLEN", "h"), integer(1));
      assert.equal(t.call("HINCRBY", "h", "b", "5"), integer(5));
      assert.equal(t.call("HTTL", "h", "FIELDS", "1", "b"), `*1\r\n${integer(-1)}`);
      assert.deepEqual(told, ["!HDEL h a", "!HDEL h b"]);
      const events = t.takeEvents();
      assert.deepEqual(events, ["hexpired h", "hexpired h", "del h", "hincrby h"]);
      t.check();
    });

    test("while expired keys are hidden, fields are too", () => {
      const t = storeWith(entries);
      t.call("HSET", "h", "a", "1", "b", "2");
      t.call("HPEXPIRE", "h", "10", "FIELDS", "1", "a");
      t.advance(11);
      t.store.isHiding = true;
      t.takeEvents();
      assert.equal(t.call("HGET", "h", "a"), NIL);
      assert.equal(t.call("HKEYS", "h"), `*1\r\n${bulk("b")}`);
      walk(t);
      assert.equal(t.call("HLEN", "h"), integer(2));
      assert.deepEqual(t.takeEvents(), []);
    });

    test("the walk removes fields of renamed, copied and restored hashes, 512 at a time", () => {
      const t = storeWith(entries);
      const names = Array.from({ length: 2000 }, (_, i) => `f${i}`);
      t.call("HSET", "h", ...names.flatMap((name) => [name, "v"]), "stays", "1");
      t.call("HPEXPIRE", "h", "50", "FIELDS", "2000", ...names);
      t.call("RENAME", "h", "renamed");
      t.call("COPY", "renamed", "copied");
      t.call("HSET", "short", "a", "1");
      t.call("HPEXPIRE", "short", "50", "FIELDS", "1", "a");
      t.call("COPY", "short", "other");
      walk(t);
      assert.equal(t.call("HLEN", "renamed"), integer(2001));
      t.advance(51);
      assert.ok(walk(t) <= 512);
      for (const key of ["renamed", "copied"]) assert.equal(t.call("HLEN", key), integer(1), key);
      assert.equal(t.call("EXISTS", "short", "other"), integer(0));
      assert.equal(t.store.stats.sum("expired_subkeys"), 4002);
      t.check();
    });

    test("HRANDFIELD draws no field past its time", () => {
      const t = storeWith(entries);
      t.call("HSET", "h", "a", "1", "b", "2", "c", "3");
      t.call("HPEXPIRE", "h", "10", "FIELDS", "2", "a", "c");
      t.advance(11);
      assert.equal(t.call("HRANDFIELD", "h", "5"), `*1\r\n${bulk("b")}`);
      t.call("HPEXPIRE", "h", "10", "FIELDS", "1", "b");
      t.advance(11);
      assert.equal(t.call("HRANDFIELD", "h"), NIL);
      assert.equal(t.call("EXISTS", "h"), integer(0));
    });

    test("the journal is told times as points in time, and sums instead of amounts", () => {
      const t = storeWith(entries);
      t.call("HSET", "h", "a", "1", "b", "2");
      const told = record(t);
      const at = t.clock.unixMs + 10_000;
      t.call("HEXPIRE", "h", "10", "FIELDS", "2", "a", "none");
      t.call("HINCRBYFLOAT", "h", "a", "0.5");
      t.call("HSETEX", "h", "EX", "10", "FIELDS", "1", "b", "3");
      t.call("HGETEX", "h", "PERSIST", "FIELDS", "1", "b");
      t.call("HGETDEL", "h", "FIELDS", "2", "b", "none");
      assert.deepEqual(told, [
        `HPEXPIREAT h ${at} FIELDS 1 a`,
        "HSET h a 1.5",
        `HPEXPIREAT h ${at} FIELDS 1 a`,
        `HSETEX h PXAT ${at} FIELDS 1 b 3`,
        "HPERSIST h FIELDS 1 b",
        "HDEL h b",
      ]);
    });
  });
}

test("as in Redis, HSETEX reorders a field that gets the same expiry, and KEEPTTL does not", () => {
  const t = storeWith(512);
  t.call("HSETEX", "h", "PXAT", "33177117420000", "FIELDS", "2", "a", "1", "b", "1");
  t.call("HSETEX", "h", "KEEPTTL", "FIELDS", "1", "a", "2");
  assert.equal(t.call("HKEYS", "h"), `*2\r\n${bulk("b")}${bulk("a")}`);
  t.call("HSETEX", "h", "PXAT", "33177117420000", "FIELDS", "1", "a", "3");
  assert.equal(t.call("HKEYS", "h"), `*2\r\n${bulk("a")}${bulk("b")}`);
});

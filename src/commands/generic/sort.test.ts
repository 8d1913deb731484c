/** SORT: what two servers side by side do not show. The corpora have its replies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { parseReply, textsOf } from "../../../test/support/resp-parser.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMMANDS } from "../all.ts";
import { RecordedStore } from "../test-recorder.ts";
import { error, integer, TestStore } from "../test-store.ts";

function store(): TestStore {
  return new TestStore({ commands: COMMANDS, shards: 4 });
}

function texts(t: TestStore, ...words: string[]): string[] {
  return textsOf(parseReply(Buffer.from(t.callBytes(...words))));
}

test("without memory for the result the destination stays as it is", () => {
  const t = store();
  for (const count of [5, 200]) {
    t.heap.refuseEvery = 0;
    const elements = Array.from({ length: count }, (_, i) => `${(i * 7) % count}`);
    t.call("DEL", "l", "to");
    t.call("RPUSH", "l", ...elements);
    t.call("SADD", "to", "old");
    let refusals = 0;
    for (let every = 1; t.call("TYPE", "to") === "+set\r\n"; every++) {
      t.heap.refuseEvery = every;
      t.heap.allocations = 0;
      const reply = t.call("SORT", "l", "GET", "#", "STORE", "to");
      t.heap.refuseEvery = 0;
      t.check();
      if (reply !== error(OOM)) assert.equal(reply, integer(count));
      else assert.deepEqual(texts(t, "SMEMBERS", "to"), ["old"], `refusal ${++refusals}`);
    }
    assert.ok(refusals > 0);
    assert.deepEqual(
      texts(t, "LRANGE", "to", "0", "-1"),
      elements
        .map(Number)
        .sort((a, b) => a - b)
        .map(String),
    );
  }
});

test("a set that is stored has one order, whatever that of its members is", () => {
  seeded(321, (random) => {
    const members = Array.from({ length: 300 }, (_, i) => `member:${i}`);
    const results = [0, 1].map(() => {
      const t = store();
      for (const member of random.shuffled(members)) t.call("SADD", "s", member);
      for (const member of members) t.call("SET", `weight:${member}`, String(member.length));
      return [
        ["SORT", "s", "BY", "nosort", "STORE", "to"],
        ["SORT", "s", "BY", "weight:*", "ALPHA", "DESC", "STORE", "to"],
        ["SORT", "s", "BY", "nokey:*", "ALPHA", "STORE", "to"],
      ].map((words) => {
        assert.equal(t.call(...words), integer(300));
        return texts(t, "LRANGE", "to", "0", "-1");
      });
    });
    assert.deepEqual(results[0], results[1]);
  });
});

test("elements and what they stand for may be of any length", () => {
  const t = store();
  const long = ["b".repeat(70_000), "a".repeat(300), "c".repeat(5000)];
  t.call("RPUSH", "l", ...long);
  for (const element of long) t.call("SET", `key:${element}`, element.toUpperCase());
  for (const element of long) t.call("HSET", `hash:${element}`, "f", element.toUpperCase());
  const sorted = [...long].sort();
  const upper = sorted.map((element) => element.toUpperCase());
  const isEqual = (actual: string[], expected: string[]): boolean =>
    actual.length === expected.length && actual.every((text, i) => text === expected[i]);
  assert.ok(isEqual(texts(t, "SORT", "l", "ALPHA"), sorted));
  assert.ok(isEqual(texts(t, "SORT", "l", "BY", "key:*", "ALPHA", "GET", "key:*"), upper));
  assert.ok(isEqual(texts(t, "SORT", "l", "ALPHA", "GET", "hash:*->f"), upper));
  t.call("SORT", "l", "ALPHA", "GET", "key:*", "STORE", "to");
  assert.ok(isEqual(texts(t, "LRANGE", "to", "0", "-1"), upper));
  t.check();
});

test("on an owner's port patterns may only name keys of the sorted key's slot", () => {
  const t = store();
  t.call("RPUSH", "{k}l", "2", "1");
  t.call("MSET", "{k}1", "one", "{k}2", "two");
  t.store.isInCluster = true;
  for (const option of ["BY", "GET"]) {
    const denied =
      `ERR ${option} option of SORT denied in Cluster mode when keys formed by the pattern may be ` +
      "in different slots.";
    assert.equal(t.call("SORT", "{k}l", option, "w_*"), error(denied));
  }
  assert.deepEqual(texts(t, "SORT", "{k}l", "GET", "#", "GET", "{k}*"), ["1", "one", "2", "two"]);
  assert.deepEqual(texts(t, "SORT", "{k}l", "BY", "nosort"), ["2", "1"]);
});

test("in a cluster, STORE with a constant GET is propagated as its result", () => {
  const t = new RecordedStore();
  t.call("RPUSH", "{k}l", "2", "1");
  t.store.isInCluster = true;
  t.call("SORT", "{k}l", "GET", "#", "STORE", "{k}to");
  assert.deepEqual(t.takeTold(), []);
  t.call("SORT", "{k}l", "GET", "#", "GET", "constant", "STORE", "{k}to");
  assert.deepEqual(t.takeTold(), [
    ["DEL", "{k}to"],
    ["RPUSH", "{k}to", "1", "", "2", ""],
  ]);
  t.call("SORT", "{k}none", "GET", "constant", "STORE", "{k}to");
  assert.deepEqual(t.takeTold(), [["DEL", "{k}to"]]);
});

/**
 * What the journal is told of random stream commands, done again in another store at another time,
 * makes the same streams: entries, groups, pending entries with their times and counts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../../test/support/random.ts";
import { RecordedStore } from "../test-recorder.ts";
import { bulk, integer } from "../test-store.ts";

const KEYS = ["a", "b"];

function randomCommand(random: Random): string[] {
  const key = random.pick(KEYS);
  const [group, consumer] = [random.pick(["g", "h"]), random.pick(["c", "d"])];
  const id = (): string => `${1_700_000_000_000 + random.below(3000)}-${random.below(2)}`;
  const ids = Array.from({ length: 1 + random.below(9) }, id);
  const policy = random.pick(["KEEPREF", "DELREF", "ACKED"]);
  const length = String(random.below(60));
  const count = ["COUNT", String(1 + random.below(5))];
  return random.pick([
    ["XADD", key, "*", "f", "v"],
    ["XADD", key, "NOMKSTREAM", "MAXLEN", "~", length, "*", "f", "v", "g", "w"],
    ["XADD", key, "MAXLEN", length, `${1_700_000_000_000 + random.below(9999)}-*`, "f", "v"],
    ["XADD", key, "MINID", "~", id(), "LIMIT", "20", "*", "f", "v"],
    ["XADD", key, id(), "f", "v"],
    ["XTRIM", key, "MINID", "~", id()],
    ["XTRIM", key, "MAXLEN", length],
    ["XDEL", key, ...ids],
    ["XDELEX", key, policy, "IDS", String(ids.length), ...ids],
    ["XACKDEL", key, group, policy, "IDS", String(ids.length), ...ids],
    ["XTRIM", key, "MAXLEN", length, policy],
    ["XADD", key, policy, "MAXLEN", "~", length, "*", "f", "v"],
    ["XGROUP", "CREATE", key, group, "0", "MKSTREAM"],
    ["XGROUP", "SETID", key, group, id()],
    ["XGROUP", "DELCONSUMER", key, group, consumer],
    ["XREADGROUP", "GROUP", group, consumer, ...count, "STREAMS", key, ">"],
    ["XREADGROUP", "GROUP", group, consumer, "STREAMS", ...KEYS, ">", "0"],
    ["XREADGROUP", "GROUP", group, consumer, ...count, "NOACK", "STREAMS", key, ">"],
    ["XACK", key, group, ...ids],
    ["XCLAIM", key, group, consumer, "500", ...ids],
    ["XCLAIM", key, group, consumer, "0", ...ids, "FORCE", "JUSTID", "IDLE", "70"],
    ["XCLAIM", key, group, consumer, "0", ...ids, "RETRYCOUNT", "9", "LASTID", id()],
    ["XAUTOCLAIM", key, group, consumer, "900", "-", ...count],
    ["XAUTOCLAIM", key, group, consumer, "0", id(), "JUSTID"],
  ]);
}

/** All of a stream except what only says when a consumer asked. */
function stateOf(t: RecordedStore, key: string): string {
  const all = t.call("XINFO", "STREAM", key, "FULL", "COUNT", "0");
  return all.replace(/((?:seen|active)-time\r\n:)-?\d+/g, "$1n");
}

test("a journal of stream commands makes the same streams", () => {
  seeded(91, (random) => {
    const [from, to] = [new RecordedStore(), new RecordedStore()];
    let withEntries = 0;
    for (let n = 0; n < 3000; n++) {
      from.advance(random.below(100));
      const words = randomCommand(random);
      const before = from.store.changes;
      const reply = from.call(...words);
      const told = from.takeTold();
      if (from.store.changes === before) assert.deepEqual(told, [], words.join(" "));
      else if (told.length === 0) told.push(words);
      // It is done again later, some at a time.
      if (random.chance(0.1)) to.clock.unixMs = from.clock.unixMs + random.below(10_000);
      if (to.clock.unixMs < from.clock.unixMs) to.clock.unixMs = from.clock.unixMs;
      for (const command of told) to.call(...command);
      for (const key of KEYS) {
        assert.equal(stateOf(to, key), stateOf(from, key), `${words.join(" ")}: ${reply}`);
      }
      if (from.call("XLEN", "a") !== integer(0)) withEntries++;
    }
    assert.ok(withEntries > 1500, `the stream had entries in only ${withEntries} steps`);
  });
});

test("an entry is told with its ID, and trimming with what was left", () => {
  const t = new RecordedStore();
  t.call("XADD", "s", "1-1", "f", "v");
  t.call("XADD", "s", "MAXLEN", "5", "2-1", "f", "v");
  assert.deepEqual(t.takeTold(), []);
  assert.equal(t.call("XADD", "s", "NOMKSTREAM", "*", "f", "v"), bulk("1700000000000-0"));
  t.call("XADD", "s", "MAXLEN", "~", "1", "1700000000000-*", "f", "v");
  assert.deepEqual(t.takeTold(), [
    ["XADD", "s", "1700000000000-0", "f", "v"],
    ["XADD", "s", "MAXLEN", "=", "4", "1700000000000-1", "f", "v"],
  ]);
});

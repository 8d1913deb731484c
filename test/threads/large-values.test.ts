/** One huge value of each type: commands on single elements and DEL do little under one lock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "../../src/entries/index.ts";
import { until } from "../replication/support.ts";
import { isLong } from "../support/environment.ts";

const ELEMENTS = isLong ? 1_000_000 : 100_000;

/** The first request fills the value. "#" is the number of an element. */
const REQUESTS: Record<string, string[]> = {
  hash: ["HSET k f# v#", "HGET k f#", "HINCRBY k n# 1", "HDEL k f#"],
  list: ["RPUSH k e#", "LINDEX k #", "LSET k # longer#", "LPUSH k x", "RPOP k"],
  set: ["SADD k e#", "SISMEMBER k e#", "SREM k e#", "SPOP k"],
  "sorted set": ["ZADD k # e#", "ZRANK k e#", "ZINCRBY k 999 e#", "ZREM k e#", "ZPOPMIN k"],
  stream: ["XADD k #-1 f v#", "XRANGE k # + COUNT 1", "XDEL k #-1"],
};

for (const [type, [fill, ...others]] of Object.entries(REQUESTS)) {
  test(`a ${type} of ${ELEMENTS} elements`, async (t) => {
    const store = open({ memoryChunk: "256mb" });
    t.after(() => store.close());
    // The store's own counters pass over commands that Redis does not call O(1).
    const { work } = Reflect.get(store, "thread").server.context.store.heap;
    work.settle = work.settle.bind(work, true);
    const say = (line: string, n: number): unknown =>
      store.call(...(line.replaceAll("#", `${n}`).split(" ") as [string]));
    const figure = (name: string): number =>
      Number(new RegExp(`^${name}:(\\d+)`, "m").exec(`${say("INFO everything", 0)}`)![1]);
    const empty = figure("used_memory");
    for (let n = 0; n < ELEMENTS; n++) {
      // Before that a small value becomes a large one, all at once.
      if (n === 1000) say("CONFIG RESETSTAT", 0);
      say(fill!, n);
    }
    for (let n = 0; n < ELEMENTS; n += 37) for (const line of others) say(line, n);
    store.del("k");
    assert.ok(figure("used_memory") > empty + ELEMENTS, "DEL leaves the freeing for later");
    await until("the memory is back", async () => figure("used_memory") === empty);
    const [moved, copied] = [figure("work_entries_moved_max"), figure("work_bytes_copied_max")];
    assert.ok(
      moved + copied > 0 && moved <= 512 && copied <= 65_536,
      `${moved} entries, ${copied} bytes`,
    );
  });
}

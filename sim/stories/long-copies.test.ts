/** A write that makes a snapshot copy much of a value waits alone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keptUnits } from "../../src/keyspace/snapshot/kept-limit.ts";
import { Connection } from "../../test/snapshots/connection.ts";
import { unlinked } from "../nodes/checks.ts";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

for (const [write, fill] of [
  ["LTRIM k 0 9", "RPUSH k #"],
  ["XTRIM k MAXLEN 9", "XADD k * f #"],
  ["XADD k MINID 99999999999999 * f v", "XADD k * f #"],
  ["ZREMRANGEBYSCORE k 9 +inf", "ZADD k @ #"],
  ["ZREMRANGEBYRANK k 9 -1", "ZADD k @ #"],
  ["RENAME k a", "SADD k #"],
  ["ARSET k 9 new", "ARINSERT k #"],
] as const) {
  test(`${write} copies a large value for a snapshot while others are served`, () => {
    const stage = new Stage("long copy");
    const server = new SimServer(stage, 1, { save: "", "rdb-key-save-delay": 9_000_000 }, 1);
    stage.until(() => unlinked([server]));
    const texts = (n: number) => fill.replace("@", `${n}`).replace("#", `${n}`.padEnd(2000, "x"));
    for (let n = 0; n < 2000; n++) server.ask(...texts(n).split(" "));
    // The snapshot pauses after this key, which is in the first slot.
    server.ask("SET", "", 1);
    server.ask("BGSAVE");
    const { context } = server.node!.servers[0]!;
    const [writer, other] = [new Connection(server, 0), new Connection(server, 0)];
    const copied = new Set<number>();
    writer.send(write.split(" "));
    for (let turns = 0; writer.replies.length === 0; turns++) {
      assert.ok(turns < 10_000, "the write is never answered");
      other.send(["PING"]);
      stage.time.run(0.02);
      if (other.replies.splice(0).length > 0) copied.add(keptUnits(context.store.control));
    }
    assert.notEqual(writer.replies[0]!.mark, "-");
    assert.ok(copied.size > 3, `others were served at ${copied.size} stages of the copy`);
  });
}

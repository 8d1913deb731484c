import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { TestServer } from "../test-server.ts";

const FORBIDDEN = /^-ERR .*scripts-stay-in-slot/;
const CALL = "return redis.call(unpack(ARGV))";

for (const threads of [1, 2]) {
  describe(`scripts-stay-in-slot with ${threads} threads`, () => {
    const client = new TestServer({ threads }).connect();
    client.say("CONFIG SET scripts-stay-in-slot yes");
    const run = (keys: string[], call: string, script = CALL): string =>
      client.call("EVAL", script, `${keys.length}`, ...keys, ...call.split(" "));

    test("a script with one hash tag may touch any key of that slot, and publish", () => {
      assert.equal(run(["a:{q}:x", "{q}"], "MSET {q}:1 v b{q} w"), "+OK\r\n");
      assert.equal(run(["{q}"], "GET b{q}"), "$1\r\nw\r\n");
      assert.equal(run(["{q}"], "PUBLISH news m"), ":0\r\n");
    });

    test("it touches no other slot, in whichever shard, and nothing changes", () => {
      for (let n = 0; n < 500; n++) assert.match(run(["{q}"], `SET other:${n} v`), FORBIDDEN);
      for (const call of ["MSET {q}:2 v other v", "KEYS *", "SCAN 0", "FLUSHALL", "DBSIZE"])
        assert.match(run(["{q}"], call), FORBIDDEN, call);
      assert.equal(client.say("DBSIZE"), ":2\r\n");
      client.say("MULTI");
      run(["{q}"], "GET other");
      assert.match(client.say("EXEC"), /scripts-stay-in-slot/);
    });

    test("it follows a compaction rule only within the slot, also in a transaction", () => {
      const addWithRule = (source: string, destination: string): string => {
        for (const key of [source, destination]) client.say(`TS.CREATE ${key}`);
        client.say(`TS.CREATERULE ${source} ${destination} AGGREGATION sum 10`);
        return run([source], `TS.ADD ${source} 1 1`);
      };
      assert.equal(addWithRule("{q}:near", "{q}:sums"), ":1\r\n");
      for (let n = 0; n < 100; n++) assert.match(addWithRule(`{q}:s${n}`, `sums${n}`), FORBIDDEN);
      client.say("MULTI");
      run(["{q}"], "TS.ADD {q}:s0 1 1");
      assert.match(client.say("EXEC"), /scripts-stay-in-slot/);
      assert.equal(run(["{q}"], "TS.RANGE {q}:s0 - +"), "*0\r\n");
    });

    test("other scripts run as ever", () => {
      for (const keys of [
        [],
        ["q"],
        ["{q}", "q"],
        ["{q}", "{qq}"],
        ["{qq}", "{q}"],
        ["{}q"],
        ["{q"],
      ])
        assert.equal(run(keys, "GET other"), "$-1\r\n", `${keys}`);
      const flagged = `#!lua flags=allow-cross-slot-keys\n${CALL}`;
      assert.equal(run(["{q}"], "GET other", flagged), "$-1\r\n");
      client.say("CONFIG SET scripts-stay-in-slot no");
      assert.equal(run(["{q}"], "GET other"), "$-1\r\n");
    });
  });
}

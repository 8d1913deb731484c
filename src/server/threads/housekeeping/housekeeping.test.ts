import assert from "node:assert/strict";
import { test } from "node:test";
import { TestServer } from "../../test-server.ts";

const LASTING = 60_000;
const EXPIRING = 400;

const KINDS = {
  keys: { counter: "expired_keys", fill: ["MSET"], expire: (n: number) => `PEXPIRE {a}${n} 100` },
  fields: {
    counter: "expired_subkeys",
    fill: ["HSET", "h"],
    expire: (n: number) => `HPEXPIRE h 100 FIELDS 1 {a}${n}`,
  },
};

for (const [name, { counter, expire, fill }] of Object.entries(KINDS))
  test(`expiry catches up on a few ${name} among many that stay, and then rests`, () => {
    const server = new TestServer({ threads: 1 });
    const client = server.connect();
    for (let first = 0; first < LASTING; first += 500)
      client.call(
        ...fill,
        ...Array.from({ length: 500 }, (_, n) => [`{a}${first + n}`, "v"]).flat(),
      );
    for (let n = 0; n < EXPIRING; n++) client.say(expire(n));
    server.advance(3000);
    const thread = server.host.servers[0]!;
    const stat = (field: string): number => Number(client.info("stats").get(field));
    assert.ok(thread.tick());
    let stale = stat("expired_stale_perc");
    for (let turns = 0; thread.catchUp(); turns++) {
      assert.ok(turns < 100);
      stale = Math.max(stale, stat("expired_stale_perc"));
    }
    assert.equal(stat(counter), EXPIRING);
    assert.ok(stat("expired_time_cap_reached_count") > 0);
    assert.equal(stale > 0, name === "keys");
    assert.equal(stat("expired_stale_perc"), 0);
  });

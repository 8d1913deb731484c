/** Searches against a look at every member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../../test/support/random.ts";
import { parseReply, textsOf } from "../../../test/support/resp-parser.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMMANDS } from "../all.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { bulk, error, integer, TestStore } from "../test-store.ts";

const MEMBERS = 400;

function textsFrom(t: TestStore, ...words: string[]): string[] {
  return textsOf(parseReply(Buffer.from(t.callBytes(...words))));
}

/** Places within some degrees of a centre, which may be on the other side of the date line. */
function scatter(random: Random, longitude: number, latitude: number, degrees: number): string[] {
  return Array.from({ length: MEMBERS }, (_, i) => {
    const east = longitude + (random.float() - 0.5) * degrees;
    const north = latitude + (random.float() - 0.5) * degrees;
    const around = east > 180 ? east - 360 : east < -180 ? east + 360 : east;
    return [String(around), String(Math.min(Math.max(north, -80), 80)), `m${i}`];
  }).flat();
}

test("a circle has exactly the members that are near enough, nearest first", () => {
  seeded(441, (random) => {
    for (let round = 0; round < 60; round++) {
      const t = new TestStore({ commands: COMMANDS });
      t.store.thresholds.zsetEntries = random.pick([0, 1024]);
      const degrees = random.pick([0.01, 1, 30]);
      const longitude = random.pick([179.99, -179.99, 0, random.below(360) - 180]);
      const latitude = random.below(140) - 70;
      t.call("GEOADD", "g", ...scatter(random, longitude, latitude, degrees));
      // GEODIST rounds to four decimals. No distance is rounded across a radius between two of its
      // results, and it cannot tell the order of members for which it gives the same.
      const radius = (Math.floor(degrees * random.float() * 60_000 * 1e4) + 0.5) / 1e4;
      const distanceOf = (name: string) =>
        Number(t.call("GEODIST", "g", "m0", name).split("\r\n")[1]);
      const names = Array.from({ length: MEMBERS }, (_, i) => `m${i}`);
      const near = names.filter((name) => distanceOf(name) <= radius);
      const distances = near.map(distanceOf).sort((a, b) => a - b);
      const words = ["GEOSEARCH", "g", "FROMMEMBER", "m0", "BYRADIUS", String(radius), "m", "ASC"];
      const found = textsFrom(t, ...words);
      assert.deepEqual([...found].sort(), near.sort());
      assert.deepEqual(found.map(distanceOf), distances);
      const count = 1 + random.below(20);
      const nearest = textsFrom(t, ...words, "COUNT", String(count));
      assert.deepEqual([...new Set(nearest)].map(distanceOf), distances.slice(0, count));
      assert.equal(nearest.length, Math.min(count, near.length));
    }
  });
});

test("without memory the destination stays as it was", () => {
  seeded(442, (random) => {
    const t = new TestStore({ commands: COMMANDS });
    t.call("GEOADD", "g", ...scatter(random, 10, 10, 1));
    t.call("SET", "to", "before");
    const words = ["GEOSEARCHSTORE", "to", "g", "FROMMEMBER", "m0", "BYRADIUS", "999", "km"];
    for (let every = 1; every < 20; every++) {
      t.heap.refuseEvery = every;
      assert.equal(t.call(...words), error(OOM));
      assert.equal(t.call("GET", "to"), bulk("before"));
    }
    t.heap.refuseEvery = 0;
    assert.equal(t.call(...words), integer(MEMBERS));
    freeGarbage(t.store);
    t.check();
  });
});

/**
 * Random places and searches, here and in a redis-server: near the poles and the date line, with
 * sizes from metres to the whole world. What is not sorted comes in the order of the cells that
 * were searched, so that this compares them, too.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong, needs, needsOurs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { show } from "../support/resp-parser.ts";
import { startReference, startZeroHop } from "../support/servers.ts";

const ROUNDS = isLong ? 400 : 20;
const SEARCHES = 50;
const LATITUDE_MAX = 85.05112878;
const UNITS = ["m", "km", "ft", "mi"];

/** Places at the very edge. All others differ, since the order of equal distances is by chance. */
const CORNERS = ["180", "85.05112878", "corner1", "-180", "-85.05112878", "corner2"];

/** A number of up to `limit` in size, mostly `apart` from `value`. */
function near(random: Random, value: number, apart: number, limit: number): number {
  const moved = value + (random.float() - 0.5) * apart;
  return Math.abs(moved) > limit ? moved - 2 * (moved - Math.sign(moved) * limit) : moved;
}

type Place = readonly [longitude: number, latitude: number];

function anyPlace(random: Random): Place {
  const any = (limit: number): number =>
    random.chance(0.3)
      ? near(random, random.pick([limit, -limit, 0]), random.pick([0.001, 1]), limit)
      : (random.float() * 2 - 1) * limit;
  return [any(180), any(LATITUDE_MAX)];
}

function placeNear(random: Random, [longitude, latitude]: Place): Place {
  const apart = random.pick([0.01, 1, 20]);
  return [near(random, longitude, apart, 180), near(random, latitude, apart, LATITUDE_MAX)];
}

function anySearch(random: Random, [longitude, latitude]: Place): string[] {
  const size = (): string => String(random.below(1000) * 10 ** random.below(6) * random.float());
  const unit = random.pick(UNITS);
  const words = ["GEOSEARCH", "g"];
  if (random.chance(0.3)) words.push("FROMMEMBER", `m${random.below(20)}`);
  else words.push("FROMLONLAT", String(longitude), String(latitude));
  if (random.chance(0.5)) words.push("BYRADIUS", size(), unit);
  else words.push("BYBOX", size(), size(), unit);
  words.push(...random.pick([[], ["ASC"], ["DESC"], ["COUNT", "5"], ["COUNT", "7", "ANY"]]));
  return [...words, ...random.pick([[], ["WITHDIST"], ["WITHCOORD", "WITHHASH"]])];
}

test("places are found as in Redis", { ...needs("redis-8"), ...needsOurs() }, async () => {
  const oracle = await startReference();
  const subject = await startZeroHop({ threads: 1 });
  const clients = [await oracle.connect(), await subject.connect()];
  const seed = testSeed(431);
  const random = new Random(seed);
  let found = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const centre = anyPlace(random);
    const names = Array.from({ length: random.pick([20, 200]) }, (_, i) => `m${i}`);
    const members = names.flatMap((name) => {
      const place = random.chance(0.7) ? placeNear(random, centre) : anyPlace(random);
      return [...place.map(String), name];
    });
    names.push("corner1", "corner2");
    const calls = [
      ["DEL", "g"],
      ["GEOADD", "g", ...members, ...CORNERS],
      ["ZRANGE", "g", "0", "-1", "WITHSCORES"],
      ["GEOPOS", "g", ...names],
      ["GEOHASH", "g", ...names],
    ];
    for (let n = 0; n < SEARCHES; n++) calls.push(anySearch(random, placeNear(random, centre)));
    for (let n = 0; n < SEARCHES; n++) {
      calls.push(["GEODIST", "g", `m${random.below(20)}`, `m${random.below(20)}`]);
    }
    const [theirs, ours] = await Promise.all(clients.map((client) => client.pipeline(calls)));
    for (const [i, frame] of theirs!.entries()) {
      const what = `${calls[i]!.join(" ").slice(0, 200)}, ${seedText(seed)}`;
      assert.equal(show(ours![i]!.reply), show(frame.reply), what);
      if (calls[i]![0] === "GEOSEARCH" && show(frame.reply) !== "*[]") found++;
    }
  }
  assert.ok(found > (ROUNDS * SEARCHES) / 10, `${found} searches found something`);
  await oracle.stop();
  await subject.stop();
});

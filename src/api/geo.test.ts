import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { open, type Store } from "../entries/index.ts";

let store: Store;

beforeEach(() => {
  store = open({ memoryChunk: "16mb", shards: 16 });
});

afterEach(() => store.close());

test("places have positions and distances", () => {
  assert.equal(store.geoadd("g", { Palermo: [13.361389, 38.115556] }), 1);
  assert.equal(store.geoadd("g", [["Catania", [15.087269, 37.502669]]]), 1);
  assert.equal(store.geoadd("g", { Palermo: [13, 38] }, { NX: true, CH: true }), 0);
  const [palermo, none] = store.geopos("g", "Palermo", "none");
  assert.deepEqual(
    palermo?.map((degrees) => Math.round(degrees * 10_000)),
    [133614, 381156],
  );
  assert.equal(none, null);
  assert.equal(store.geodist("g", "Palermo", "Catania"), 166274.1516);
  assert.equal(store.geodist("g", "Palermo", "Catania", "KM"), 166.2742);
  assert.equal(store.geodist("g", "Palermo", "none"), null);
  assert.deepEqual(store.geohash("g", "Palermo", "none"), ["sqc8b49rny0", null]);
});

test("places are searched", () => {
  store.geoadd("g", { near: [0.001, 0], far: [1, 0], other: [90, 45] });
  const circle = { FROMLONLAT: [0, 0], BYRADIUS: [200, "KM"] } as const;
  assert.deepEqual(store.geosearch("g", { ...circle, DESC: true }), ["far", "near"]);
  assert.deepEqual(store.geosearch("g", { ...circle, COUNT: 1 }), ["near"]);
  assert.deepEqual(store.geosearchBuffer("g", { ...circle, COUNT: 1 }), [Buffer.from("near")]);
  const box = { FROMMEMBER: "far", BYBOX: [1, 1, "MI"] } as const;
  const [found] = store.geosearchWith("g", box);
  assert.equal(found?.member, "far");
  assert.equal(found?.distance, 0);
  assert.equal(found?.position.length, 2);
  assert.deepEqual(store.geosearchWithBuffer("g", box)[0]?.member, Buffer.from("far"));
  assert.equal(store.geosearchstore("to", "g", { ...circle, STOREDIST: true }), 2);
  assert.equal(Math.round(store.zscore("to", "far") ?? 0), 111);
  assert.throws(() => store.geosearch("g", { ...circle, STOREDIST: true } as object), /STOREDIST/);
});

test("places are searched within a polygon", () => {
  store.geoadd("g", { inside: [1, 1], outside: [3, 3] });
  const BYPOLYGON = [
    [0, 0],
    [4, 0],
    [0, 4],
  ] as const;
  assert.deepEqual(store.geosearch("g", { BYPOLYGON }), ["inside"]);
  assert.equal(store.geosearchWith("g", { BYPOLYGON, ASC: true })[0]?.member, "inside");
  assert.equal(store.geosearchstore("to", "g", { BYPOLYGON }), 1);
  assert.throws(() => store.geosearch("g", { BYPOLYGON: BYPOLYGON.slice(1) }), /3 vertices/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { hostOf, placeShards } from "./placement.ts";

test("no two nodes of a shard share a host, and no two primaries do", () => {
  for (const [hosts, each] of [
    [2, 2],
    [3, 2],
    [3, 3],
    [5, 2],
    [7, 3],
  ] as const) {
    const nodes = Array.from({ length: hosts * each }, (_, i) => ({
      address: `10.0.0.${Math.floor(i / each)}:${7000 + i}`,
      info: {},
    }));
    const shards = placeShards(nodes, hosts);
    for (const shard of shards) assert.equal(new Set(shard.map(hostOf)).size, each);
    assert.equal(new Set(shards.map(([primary]) => hostOf(primary!))).size, hosts);
  }
});

test("on separate hosts, zones decide", () => {
  const nodes = [..."aabbcc"].map((zone, i) => ({
    address: `10.0.0.${i}:6379`,
    info: { availability_zone: zone },
  }));
  for (const [primary, replica] of placeShards(nodes, 3))
    assert.notDeepEqual(primary!.info, replica!.info);
});

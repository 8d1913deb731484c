import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../all.ts";
import { RecordedStore } from "../test-recorder.ts";
import { TestStore } from "../test-store.ts";

const CENTRE = "FROMLONLAT 15 48 BYRADIUS";

function places(count: number): string[] {
  return Array.from({ length: count }, (_, i) =>
    [13 + i / 400, 45 + i / 300, i].map(String),
  ).flat();
}

for (const count of [1, 100, 512, 513, 1100]) {
  test(`${count} stored distances replay without the source, as DEL and ZADD`, () => {
    const [t, replica] = [new RecordedStore(), new TestStore({ commands: COMMANDS })];
    for (const request of [
      `GEOSEARCHSTORE near places ${CENTRE} 900 km STOREDIST`,
      "GEORADIUS places 15 48 900 km STOREDIST near",
      "GEORADIUSBYMEMBER places 0 900 km STOREDIST places",
    ]) {
      t.call("GEOADD", "places", ...places(count));
      for (const store of [t, replica]) store.calls("SET near old EX 100");
      t.calls(request);
      const told = t.takeTold().filter(([name]) => name !== "SET");
      assert.deepEqual([...new Set(told.map(([name]) => name))], ["DEL", "ZADD"]);
      for (const words of told) replica.call(...words);
      const key = told[0]![1]!;
      const reads = [`ZRANGE ${key} 0 -1 WITHSCORES`, `ZCARD ${key}`, `TTL ${key}`];
      assert.deepEqual(replica.calls(...reads), t.calls(...reads));
      assert.equal(t.call("ZCARD", key), `:${count}\r\n`);
    }
  });
}

test("an empty result is a DEL, and a search that stores no distances is logged as it came", () => {
  const t = new RecordedStore();
  t.call("GEOADD", "places", ...places(3));
  t.calls(`GEOSEARCHSTORE near places ${CENTRE} 900 km`);
  assert.deepEqual(t.takeTold(), []);
  t.calls(`GEOSEARCHSTORE near places ${CENTRE} 1 m STOREDIST`);
  assert.deepEqual(t.takeTold(), [["DEL", "near"]]);
  t.calls(`GEOSEARCHSTORE near places ${CENTRE} 1 m STOREDIST`);
  assert.deepEqual(t.takeTold(), []);
});

test("the distance to the opposite side of the Earth is a number, also on a replica", () => {
  const [t, replica] = [new RecordedStore(), new TestStore({ commands: COMMANDS })];
  t.calls("ZADD places 784270671945703 opposite", "GEOADD places 147 59 close");
  t.takeTold();
  t.calls("GEORADIUS places 147.4739322066307 59.73183080168825 30000 km STOREDIST near");
  for (const words of t.takeTold()) assert.doesNotMatch(replica.call(...words), /^-/);
  assert.equal(replica.call("ZCOUNT", "near", "20020", "20021"), ":1\r\n");
  const read = "ZRANGE near 0 -1 WITHSCORES";
  assert.deepEqual(replica.calls(read), t.calls(read));
});

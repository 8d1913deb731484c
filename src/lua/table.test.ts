import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Random, seeded } from "../../test/support/random.ts";
import { LuaTable, type LuaValue, NO_KEY } from "./table.ts";
import { TableModel } from "./test-table-model.ts";

function keysOf(table: LuaTable): LuaValue[] {
  const keys: LuaValue[] = [];
  for (let place = table.nextPlace(-1); place >= 0;) {
    const key = table.keyAt(place);
    keys.push(key);
    assert.equal(table.valueAt(place), table.get(key));
    place = table.placeAfter(key, place);
  }
  return keys;
}

/** A key that is likely to come again: names, small numbers, numbers that are no positions. */
function randomKey(random: Random, range: number, names: number): string | number | boolean {
  if (random.below(20) === 0) return random.pick([0, -1, 1.5, 1e10, 2 ** 31, true, false]);
  return random.below(3) < names ? `k${random.below(range)}` : random.between(1, range);
}

describe("LuaTable", () => {
  it("has the sizes and the order of the model", () => {
    seeded(4711, (random) => {
      for (let round = 0; round < 500; round++) {
        const [elements, keys] =
          random.below(3) === 0 ? [random.below(9), random.below(6)] : [0, 0];
        const table = LuaTable.sized(elements, keys);
        const model = new TableModel(elements, keys);
        const range = random.between(1, 40);
        const names = random.below(4);
        const deletions = random.below(3);
        for (let i = 0; i < 80; i++) {
          const isAppended = names < 3 && random.below(6) === 0;
          const key = isAppended ? model.length + 1 : randomKey(random, range, names);
          const value = random.below(5) < deletions ? undefined : i;
          table.set(key, value);
          model.set(key, value);
          assert.equal(table.get(key), value);
          assert.equal(table.length, model.length);
          assert.equal(table.size, model.array.length);
          if (random.below(8) === 0) assert.deepEqual(keysOf(table), model.keys());
        }
        assert.deepEqual(keysOf(table), model.keys());
      }
    });
  });

  it("makes of a list what assignments make of an empty table", () => {
    for (let length = 0; length < 20; length++) {
      const list = Array.from({ length }, (_, i) => i + 1);
      const assigned = new LuaTable();
      for (const value of list) assigned.set(value, value);
      const table = LuaTable.of([...list]);
      assert.equal(table.size, assigned.size);
      assert.deepEqual(keysOf(table), keysOf(assigned));
    }
    assert.deepEqual(keysOf(LuaTable.of([1, undefined, 3])), [1, 3]);
  });

  it("makes of deferred assignments what the model makes, whatever is done first", () => {
    seeded(4712, (random) => {
      for (let round = 0; round < 1000; round++) {
        const model = new TableModel();
        const entries = Array.from({ length: random.below(17) }, (_, i) => {
          const [key, value] = [`k${random.below(12)}`, random.below(3) === 0 ? undefined : i];
          model.set(key, value);
          return [key, value];
        });
        const table = LuaTable.assigned(entries.flat());
        for (let i = 0; i < 12; i++) assert.equal(table.get(`k${i}`), model.get(`k${i}`));
        assert.equal(table.length, 0);
        const [first, second] = model.keys();
        if (second !== undefined && random.below(3) === 0)
          assert.equal(table.keyAt(table.placeAfter(first, table.visited)), second);
        for (let i = random.below(3); i > 0; i--) {
          const key = randomKey(random, 12, 2);
          table.set(key, i);
          model.set(key, i);
        }
        assert.deepEqual(keysOf(table), model.keys());
      }
    });
  });

  it("makes of a record what a constructor makes", () => {
    for (const count of [1, 2, 5, 8, 9, 20]) {
      const entries = Array.from({ length: count }, (_, i) => [`key${i}`, i]).flat();
      const model = new TableModel(0, count);
      for (let i = 0; i < count; i++) model.set(`key${i}`, i);
      assert.deepEqual(keysOf(LuaTable.record(entries)), model.keys());
    }
  });

  it("goes on with a traversal while keys are set to nil, and finds no key that is gone", () => {
    const table = new LuaTable();
    for (let i = 0; i < 30; i++) table.set(`k${i}`, i);
    let count = 0;
    for (let place = table.nextPlace(-1); place >= 0; count++) {
      const key = table.keyAt(place);
      table.set(key, undefined);
      place = table.placeAfter(key, place);
    }
    assert.equal(count, 30);
    assert.equal(table.placeAfter("other", 3), NO_KEY);
  });

  it("keeps growing tables of many keys quick", () => {
    const table = new LuaTable();
    for (let i = 0; i < 200_000; i++) table.set(`k${i}`, i);
    for (let i = 1; i <= 200_000; i++) table.set(i, i);
    assert.equal(table.length, 200_000);
    assert.equal(keysOf(table).length, 400_000);
  });
});

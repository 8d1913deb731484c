/**
 * Every kind of value by every path. The short form takes each value down each path once, with a
 * name, an expiry and an index drawn from the seed; the long form takes all combinations.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VALUE_TYPES } from "../../src/commands/value-types.ts";
import { isLong, needsOurs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { type Cell, Dataset } from "./dataset.ts";
import { PATHS } from "./paths.ts";
import { NAME_BYTES, TYPES } from "./values.ts";

/** With their copies, so many keys fit into the 32 chunks of a server. */
const ORDINARY_PER_SERVER = 450;
const HUGE_PER_SERVER = 7;

const seed = testSeed(1);

/** For each value, all of its cells. Index builds must pass over the types without an index. */
const TABLE: readonly Cell[][] = Object.entries(TYPES).flatMap(([type, { index, values }]) =>
  values.map((value) =>
    NAME_BYTES.flatMap((nameBytes) =>
      [false, true].flatMap((expires) =>
        (index === undefined ? [true] : [false, true]).map((isCovered) => ({
          type,
          value,
          nameBytes,
          expires,
          isCovered,
        })),
      ),
    ),
  ),
);

function inGroups(cells: readonly Cell[], size: number): Cell[][] {
  const count = Math.ceil(cells.length / size);
  return Array.from({ length: count }, (_, group) => cells.filter((_, i) => i % count === group));
}

/** The cells for each server. A value the size of a chunk is costly, so it gets only one cell. */
function draw(random: Random): Cell[][] {
  const one = (cells: readonly Cell[]): Cell => cells[random.below(cells.length)]!;
  const ordinary = TABLE.filter(([cell]) => !cell!.value.isHuge);
  const huge = TABLE.filter(([cell]) => cell!.value.isHuge).map(one);
  if (!isLong) return [[...ordinary.map(one), one(huge)]];
  return [...inGroups(ordinary.flat(), ORDINARY_PER_SERVER), ...inGroups(huge, HUGE_PER_SERVER)];
}

test("every type of the server has values", () => {
  assert.deepEqual(Object.keys(TYPES).sort(), VALUE_TYPES.map(({ name }) => name).sort());
});

for (const [index, [name, path]] of Object.entries(PATHS).entries()) {
  for (const [group, cells] of draw(new Random(seed + index)).entries()) {
    test(`${name}: group ${group + 1}, ${seedText(seed)}`, needsOurs(), async (t) => {
      const data = new Dataset(cells);
      await data.check(await path(data, t));
    });
  }
}

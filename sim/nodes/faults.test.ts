import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { FAULTS } from "../worlds/storms.ts";
import { OF_CALLS } from "./faults.ts";
import { OF_SHORTAGES } from "./shortages.ts";

test("the table of outside calls names only faults that are drawn, and all faults of calls", () => {
  const page = readFileSync(new URL("../../../sim/outside-calls.md", import.meta.url), "utf8");
  const rows = page.split("\n").filter((line) => line.startsWith("|"));
  const named = new Set(rows.join().match(/(?<=[ |]`)[a-z][a-z ]+(?=`)/g));
  const drawn = { ...FAULTS, ...OF_CALLS, ...OF_SHORTAGES };
  assert.deepEqual(
    [...named].filter((name) => !(name in drawn)),
    [],
  );
  assert.deepEqual(
    Object.keys(OF_CALLS).filter((name) => !named.has(name)),
    [],
  );
});

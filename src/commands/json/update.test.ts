import assert from "node:assert/strict";
import { test } from "node:test";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { COMMANDS } from "../all.ts";
import { RecordedStore } from "../test-recorder.ts";
import { TestStore } from "../test-store.ts";

/** The path and the power, and the path of the JSON.SET that is logged; null for the request. */
const POWERS: [string, string, string | null][] = [
  ["$.a", "0.3", "$.a"],
  [".a", "0.3", ".a"],
  ["$.same[*]", "1.5", "$.same[*]"],
  ["$.list[?(@ > 2)]", "1.5", "$.list[?(@ > 2)]"],
  ["$.list[*]", "1.5", "$"],
  ["$..a", "2", "$"],
  ["$.same[0,0]", "1.5", "$"],
  ["$.same[*]", "2", null],
  ["$.text", "0.5", null],
];

for (const bytes of [0, 3 * BIG_STRING_BYTES]) {
  test(`a power of floats is logged as its result, beside ${bytes} bytes of text`, () => {
    const fields = {
      a: 1.7,
      same: [3, 3],
      list: [2, "x", 2.5],
      b: { a: 3 },
      text: "x".repeat(bytes),
    };
    for (const [path, power, logged] of POWERS) {
      const [t, replica] = [new RecordedStore(), new TestStore({ commands: COMMANDS })];
      for (const store of [t, replica]) {
        store.call("JSON.SET", "k", "$", JSON.stringify(fields));
        store.call("PERSIST", "k");
        store.call("PEXPIREAT", "k", "9000000000000");
      }
      t.takeTold();
      const request = ["JSON.NUMPOWBY", "k", path, power];
      assert.doesNotMatch(t.call(...request), /^-/);
      const told = t.takeTold();
      const expected = logged === null ? [] : [["JSON.SET", "k", logged]];
      assert.deepEqual(
        told.map((words) => words.slice(0, 3)),
        expected,
        path,
      );
      replica.call(...(told[0] ?? request));
      const reads = ["JSON.GET k", "PEXPIRETIME k"];
      assert.deepEqual(replica.calls(...reads), t.calls(...reads), path);
    }
  });
}

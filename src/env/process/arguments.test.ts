import assert from "node:assert/strict";
import { test } from "node:test";
import { scanArguments } from "./arguments.ts";

test("options take one dash or two, and values stay as they were given", () => {
  const words = ["a:1", "-tls", "--map=a=b", "-user", "-x", "--yes=no", "-", "--user"];
  assert.deepEqual(
    scanArguments(words, ["map", "user"]).map(({ name, value, word }) =>
      name === undefined ? word : [name, value],
    ),
    [
      "a:1",
      ["tls", undefined],
      ["map", "a=b"],
      ["user", "-x"],
      ["yes", "no"],
      "-",
      ["user", undefined],
    ],
  );
});

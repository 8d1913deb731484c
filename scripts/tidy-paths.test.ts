import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPaths, pathNames } from "./tidy-paths.ts";

const NAMES = pathNames([
  "src/keyspace/store.ts",
  "src/commands/server/config.ts",
  "src/server/session/moves.ts",
]);
const isAccepted = (text: string): boolean => checkPaths(`/${"*"} ${text} */`, NAMES).length === 0;

test("a comment may name a file or folder with or without its leading folders", () => {
  for (const text of [
    "`store.ts`",
    "see session/moves.ts.",
    "`server/session/`",
    "(keyspace/store)",
  ])
    assert.ok(isAccepted(text), text);
  for (const text of ["`read/write`", "bench/<file>.ts", "`node:fs/promises`"])
    assert.ok(isAccepted(text), text);
});

test("a comment must not name a path that is gone", () => {
  for (const text of [
    "`held.ts`",
    "see keyspace/stats.ts",
    "`server/config/`",
    "(keyspace/interest)",
    "server/store.ts",
  ])
    assert.ok(!isAccepted(text), text);
});

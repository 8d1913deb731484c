import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLayers } from "./tidy-layers.ts";

function isAllowed(path: string, target: string): boolean {
  return checkLayers(path, `import type { A } from "${target}";\n`).length === 0;
}

test("imports go down the list of layers only", () => {
  assert.equal(isAllowed("src/keyspace/store.ts", "../memory/heap.ts"), true);
  assert.equal(isAllowed("src/memory/heap.ts", "../keyspace/store.ts"), false);
  assert.equal(isAllowed("src/observe/a.ts", "../structures/table.ts"), false);
  assert.equal(isAllowed("src/memory/heap.test.ts", "../keyspace/store.ts"), true);
});

test("a folder of commands is not the layer of the same name", () => {
  assert.equal(isAllowed("src/commands/generic/a.ts", "../server/role.ts"), true);
  assert.equal(isAllowed("src/commands/generic/a.ts", "../../server/context.ts"), false);
});

test("the core of commands imports no group, and a data type only core and types", () => {
  assert.equal(isAllowed("src/commands/core/hosts/a.ts", "../spec.ts"), true);
  assert.equal(isAllowed("src/commands/core/a.ts", "../string/value.ts"), false);
  assert.equal(isAllowed("src/commands/core/a.ts", "../all.ts"), false);
  assert.equal(isAllowed("src/commands/geo/a.ts", "../sorted-set/value.ts"), true);
  assert.equal(isAllowed("src/commands/geo/a.ts", "../core/spec.ts"), true);
  assert.equal(isAllowed("src/commands/geo/a.ts", "../generic/scan.ts"), false);
});

test("constants are for everybody, entries and the layers apart for nobody below", () => {
  assert.equal(isAllowed("src/base/bytes.ts", "../limits.ts"), true);
  assert.equal(isAllowed("src/limits.ts", "./base/bytes.ts"), false);
  assert.equal(isAllowed("src/entries/server.ts", "../embed/store.ts"), true);
  assert.equal(isAllowed("src/embed/store.ts", "../entries/server.ts"), false);
  assert.equal(isAllowed("src/client/view.ts", "../server/context.ts"), false);
  assert.equal(isAllowed("src/testing/server.ts", "../server/context.ts"), true);
});

test("the top layers have rules too, and an unknown folder is refused", () => {
  assert.equal(isAllowed("src/testing/server.ts", "../client/peers.ts"), true);
  assert.equal(isAllowed("src/testing/server.ts", "../entries/kit.ts"), false);
  assert.equal(isAllowed("src/warm-up/a.ts", "../testing/server.ts"), false);
  assert.match(checkLayers("src/novel/a.ts", "")[0]!.text, /src\/novel is no layer/);
});

test("the product may not import the support code of tests", () => {
  const line = 'import { makeHeap } from "../memory/test-heap.ts";';
  assert.equal(checkLayers("src/keyspace/store.ts", line).length, 1);
  assert.deepEqual(checkLayers("src/keyspace/store.test.ts", line), []);
  assert.deepEqual(checkLayers("src/keyspace/test-store.ts", line), []);
});

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const root = join(import.meta.dirname, "../../..");

test("every mode and disk fault on the page of durability names tests that exist", () => {
  const page = readFileSync(join(root, "docs/guide/durability.md"), "utf8");
  const tables = [...page.matchAll(/\| tested in \|\n[-|]+\n((?:\|.*\n)+)/g)];
  assert.equal(tables.length, 2, "the modes, and the faults of a disk");
  const rows = tables.flatMap(([, body]) => body!.trimEnd().split("\n"));
  for (const row of rows) {
    const files = row.match(/[\w/-]+\.test\.ts/g) ?? [];
    assert.ok(files.length > 0, row);
    for (const file of files) assert.ok(existsSync(join(root, file)), file);
  }
});

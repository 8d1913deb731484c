import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const root = join(import.meta.dirname, "../../..");

test("every mode in the table of durability names tests that exist", () => {
  const page = readFileSync(join(root, "docs/guide/durability.md"), "utf8");
  const rows = page.split("\n").filter((line) => /^\| (?!mode )/.test(line));
  assert.ok(rows.length > 0);
  for (const row of rows) {
    const files = row.match(/[\w/-]+\.test\.ts/g) ?? [];
    assert.ok(files.length > 0, row);
    for (const file of files) assert.ok(existsSync(join(root, file)), file);
  }
});

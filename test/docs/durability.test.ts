import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const root = join(import.meta.dirname, "../../..");

function rowsOf(page: string, head: RegExp): string[] {
  const tables = readFileSync(join(root, page), "utf8").match(/^(?:\|.*\n)+/gm) ?? [];
  return tables
    .filter((table) => head.test(table))
    .flatMap((table) => table.trimEnd().split("\n").slice(2));
}

const nameOf = (row: string): string => row.split("|")[1]!.replace(/\[(.*?)\]\(.*?\)/g, "$1");

test("every mode and disk fault on the page of durability has tests that exist", () => {
  const promised = rowsOf("docs/keep-data.md", /^\| (mode|the disk) \|/);
  const tested = rowsOf("test/README.md", /^.*\| tested in \|/);
  assert.ok(promised.length >= 10);
  assert.deepEqual(tested.map(nameOf), promised.map(nameOf));
  for (const row of tested) {
    const files = row.match(/[\w/-]+\.test\.ts/g) ?? [];
    assert.ok(files.length > 0, row);
    for (const file of files) assert.ok(existsSync(join(root, file)), file);
  }
});

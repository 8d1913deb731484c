/** A scratch range lives as long as its thread, and so does the buffer that it last pointed to. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { documents, everyType } from "../../test/support/every-type.ts";
import { COMMANDS } from "../commands/all.ts";
import { TestStore } from "../commands/test-store.ts";
import { saveAll } from "../journal/snapshot/rdb-saver.ts";
import { Rebuilder } from "../protocol/rebuild.ts";
import { RdbWriter } from "../rdb/writer.ts";
import { scratchCount } from "./byte-range.ts";

function registeredBy(run: () => void): number {
  const before = scratchCount();
  run();
  return scratchCount() - before;
}

function filledStore(): TestStore {
  const t = new TestStore({ commands: COMMANDS, shards: 4 });
  for (const words of [...everyType("", 600), ...documents("")]) t.call(...words);
  assert.match(t.call("XADD", "long-entry", "1-1", "field", "x".repeat(2 << 20)), /1-1/);
  return t;
}

test("a new store registers no scratch range", () => {
  assert.equal(registeredBy(filledStore), 0);
});

test("a snapshot that is short of memory registers no scratch range", () => {
  const { store } = filledStore();
  const writer = new RdbWriter();
  writer.borrower = (source, start, end) => writer.raw(source, start, end);
  const save = () => saveAll(store, writer, () => {});
  assert.equal(registeredBy(save), 0);
});

test("a migration registers no scratch range", () => {
  const writer = new RdbWriter();
  saveAll(filledStore().store, writer, () => {});
  const rebuild = () => new Rebuilder().push(writer.bytes.subarray(0, writer.length));
  assert.equal(registeredBy(rebuild), 0);
});

/** The checks that every collection's DUMP payloads must pass. */
import assert from "node:assert/strict";
import { latin1Bytes } from "../../src/base/bytes.ts";
import { keySlot } from "../../src/base/crc16.ts";
import { COMMANDS } from "../../src/commands/all.ts";
import { error, OK, TestStore } from "../../src/commands/test-store.ts";
import { SAVED } from "../../src/keyspace/database.ts";
import { V_COUNT, valueWord } from "../../src/keyspace/values/large-value.ts";
import { LOAD_MORE, LOADED, LoadedValue } from "../../src/keyspace/values/loaded-value.ts";
import { OOM } from "../../src/protocol/errors.ts";
import { RdbReader } from "../../src/rdb/reader.ts";
import { RdbWriter } from "../../src/rdb/writer.ts";
import { eachRecord } from "../../src/structures/table-walks.ts";
import { sealPayload } from "./payload.ts";
import { parseReply, textOf } from "./resp-parser.ts";

export function store(): TestStore {
  return new TestStore({ commands: COMMANDS });
}

/** `hex` has the RDB type and the value. */
export function restore(t: TestStore, key: string, hex: string): string {
  return t.call("RESTORE", key, "0", sealPayload(Buffer.from(hex, "hex"), 12), "REPLACE");
}

export function dump(t: TestStore, key: string): Buffer {
  return Buffer.from(textOf(parseReply(Buffer.from(t.callBytes("DUMP", key)))), "latin1");
}

export function assertSameValue(t: TestStore, key: string, other: string, why: string = key): void {
  assert.equal(t.call("DEBUG", "DIGEST-VALUE", key), t.call("DEBUG", "DIGEST-VALUE", other), why);
}

export function assertRefused(t: TestStore, payloads: readonly string[]): void {
  for (const hex of payloads) {
    assert.equal(restore(t, "refused", hex), error("ERR Bad data format"), hex);
    t.check();
  }
}

/** Restores the key "from" as "to", after attempts in which each of the first allocations fails. */
export function assertRoundTrip(t: TestStore): void {
  const payload = dump(t, "from");
  let refusals = 0;
  for (let every = 1; every < 60; every++) {
    t.call("DEL", "to");
    t.heap.refuseEvery = every;
    t.heap.allocations = 0;
    const reply = t.call("RESTORE", "to", "0", payload);
    t.heap.refuseEvery = 0;
    if (reply === error(OOM)) refusals++;
    else assertSameValue(t, "to", "from", reply);
  }
  assert.ok(refusals > 0);
  assert.equal(t.call("RESTORE", "to", "0", payload, "REPLACE"), OK);
  assertSameValue(t, "to", "from");
}

/** The key must be the store's only one. */
export function assertSavedInSteps(
  t: TestStore,
  key: string,
  rdbType: number,
  count: number,
): void {
  const { db, heap } = t;
  let p = 0;
  eachRecord(
    t.store.table,
    db.tables.rootOf(keySlot(latin1Bytes(key), 0, key.length)),
    (record) => {
      p = record;
    },
  );
  const type = db.typeOf(p);
  const writer = new RdbWriter();
  const pieces: Buffer[] = [];
  for (let at = 0; at !== SAVED;) {
    at = type.save!(db, p, writer, at);
    pieces.push(Buffer.from(writer.bytes.subarray(0, writer.length)));
    writer.drain();
  }
  assert.ok(pieces.length > 5, `${pieces.length} steps`);
  const object = Buffer.concat(pieces);
  const view = new DataView(object.buffer, object.byteOffset, object.length);
  const reader = new RdbReader();
  const value = new LoadedValue();
  let outcome = LOAD_MORE;
  let steps = 0;
  for (; outcome === LOAD_MORE; steps++) {
    reader.open(object, view, value.next, Math.min(value.next + 5000, object.length));
    outcome = type.load!(db, 0, rdbType, reader, value);
  }
  assert.equal(outcome, LOADED);
  assert.ok(steps > 5, `${steps} steps`);
  assert.equal(valueWord(heap, value.block, V_COUNT), count);
}

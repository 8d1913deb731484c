import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { makeRing, RingReader, RingWriter } from "./ring.ts";

const UNITS = 1 << 14;
const SEED = testSeed(1);
/** The words TAIL, HEAD and COMMITTED. */
const PLACES = [0, 32, 33];

function append(writer: RingWriter, number: number, length: number) {
  const bytes = new Uint8Array(length).fill(number & 0xff);
  writer.append(bytes, new DataView(bytes.buffer), 0, length, number);
}

/** The numbers of the entries that are there, each checked against its bytes. */
function drain(reader: RingReader) {
  const numbers: number[] = [];
  while (reader.read()) {
    const bytes = reader.source.subarray(reader.start, reader.end);
    assert.ok(bytes.every((byte) => byte === (reader.database & 0xff)));
    numbers.push(reader.database);
    reader.drop();
  }
  reader.release();
  return numbers;
}

/** As if other threads had written so many units, and all were read and committed. */
function skip(ring: SharedArrayBuffer, units: number) {
  const words = new Int32Array(ring);
  for (const word of PLACES) words[word] = (words[word]! + units) | 0;
}

for (const skipped of [0, 2 ** 30, 2 ** 31, 2 ** 31 + 2 ** 30, 2 ** 32 - 8]) {
  test(`a writer that was idle for ${skipped} units overwrites nothing`, () => {
    const ring = makeRing(UNITS);
    const writer = new RingWriter(ring, 1);
    const before = writer.tail;
    skip(ring, skipped);
    const reader = new RingReader(ring);
    assert.ok(writer.isCommitted(before));
    const wanted = Array.from({ length: 100 }, (_, n) => n);
    for (const number of wanted) append(writer, number, 10_000);
    assert.ok(writer.isWaiting);
    const numbers = drain(reader);
    while (writer.isWaiting) {
      writer.flush();
      numbers.push(...drain(reader));
    }
    assert.deepEqual(numbers, wanted);
  });
}

test(`a place is committed exactly when the reader has said so (${seedText(SEED)})`, () => {
  const random = new Random(SEED);
  const ring = makeRing(UNITS);
  const writers = [0, 1, 2].map((thread) => new RingWriter(ring, thread));
  const reader = new RingReader(ring);
  const places: number[] = [];
  let [read, committed] = [0, 0];
  for (let step = 0; step < 3000; step++) {
    const writer = random.pick(writers);
    if (random.chance(0.6)) {
      append(writer, places.length, random.between(1, 9000));
      places.push(writer.tail);
    }
    writer.flush();
    if (random.chance(0.1)) for (const number of drain(reader)) assert.equal(number, read++);
    if (read > committed && random.chance(0.3)) {
      committed = random.between(committed + 1, read);
      writer.wantCommit();
      assert.equal(reader.commit(places[committed - 1]!), 1 << writers.indexOf(writer));
    }
    if (places.length === 0) continue;
    const n = random.below(places.length);
    assert.equal(writer.isCommitted(places[n]!), n < committed);
    assert.equal(writer.isRead(places[n]!), n < read);
  }
  reader.finish();
  assert.ok(writers[0]!.isCommitted(writers[0]!.tail));
});

test("entries that wait for room do not change with the Buffer that they came from", () => {
  const ring = makeRing(UNITS);
  const [writer, reader] = [new RingWriter(ring, 0), new RingReader(ring)];
  const buffer = Buffer.alloc(70_000);
  for (const [number, length] of [60_000, 60_000, 60_000, 70_000].entries())
    writer.append(buffer.fill(number), new DataView(buffer.buffer), 0, length, number);
  buffer.fill(255);
  assert.deepEqual(drain(reader), [0, 1]);
  assert.equal(writer.flush(), true);
  assert.deepEqual(drain(reader), [2, 3, 3]);
});

test(`requests share an entry only up to a place that somebody knows (${seedText(SEED)})`, () => {
  const random = new Random(SEED);
  const ring = makeRing(UNITS);
  const [writer, reader] = [new RingWriter(ring, 0, undefined, true), new RingReader(ring)];
  const name = Buffer.from("$3\r\nSET\r\n");
  const [written, read] = [
    ["", ""],
    ["", ""],
  ] as [string[], string[]];
  const known = new Set<number>();
  let [requests, entries] = [0, 0];
  const take = () => {
    for (; reader.read(); entries++) {
      read[reader.database]! += Buffer.from(reader.source.subarray(reader.start, reader.end));
      reader.drop();
      known.delete(reader.next);
    }
    reader.release();
  };
  for (; requests < 20_000; requests++) {
    const value = "v".repeat(random.below(random.chance(0.05) ? 9000 : 30));
    const text = `*2\r\n$3\r\nset\r\n$${value.length}\r\n${value}\r\n`;
    const [bytes, database] = [new Uint8Array(Buffer.from(text)), Number(random.chance(0.1))];
    writer.appendRequest(bytes, new DataView(bytes.buffer), 0, bytes.length, database, name);
    written[database] += text.replace("set", "SET");
    if (random.chance(0.1) && !reader.isEmpty) known.add(writer.tail);
    if (random.chance(0.002)) take();
    writer.flush();
  }
  for (take(); writer.isWaiting; take()) writer.flush();
  assert.deepEqual(read, written);
  assert.equal(known.size, 0);
  assert.ok(entries < requests * 0.75);
});

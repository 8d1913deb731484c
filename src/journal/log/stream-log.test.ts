import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { StreamLog } from "./stream-log.ts";

const SEED = testSeed(1);
const STREAM = Buffer.alloc(40 << 20, "a text whose length divides no piece");

/** Passes the stream through a log, and returns how many buffers its reader has seen. */
function pass(keptShare: number): number {
  const random = new Random(SEED);
  const log = new StreamLog(0);
  const taken: Uint8Array[] = [];
  const buffers = new Set<Uint8Array>();
  const reader = {
    offset: 0,
    mustHaveAll: true,
    hasCopied: true,
    take(source: Uint8Array, start: number, end: number) {
      buffers.add(source);
      reader.hasCopied = !random.chance(keptShare);
      taken.push(reader.hasCopied ? source.slice(start, end) : source.subarray(start, end));
      return end - start;
    },
    lost: () => assert.fail("the reader is lost"),
  };
  log.add(reader);
  while (log.end < STREAM.length) {
    const end = Math.min(STREAM.length, log.end + random.between(1, 500_000));
    log.append(STREAM, new DataView(STREAM.buffer), log.end, end);
    log.feedAll();
  }
  assert.ok(Buffer.concat(taken).equals(STREAM));
  return buffers.size;
}

test(`two buffers serve a reader that copies (${seedText(SEED)})`, () => {
  assert.equal(pass(0), 2);
});

test(`bytes that a reader holds on to never change (${seedText(SEED)})`, () => {
  assert.ok(pass(0.2) > 2);
});

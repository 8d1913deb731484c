import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../test/support/random.ts";
import type { Done, OutputFile } from "../env/files/disk.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";

test("a slow file gets every byte, although the link and the receiver reuse their buffers", () => {
  const seed = testSeed(332);
  const random = new Random(seed);
  const snapshot = random.bytes(12 << 20);
  const written: Uint8Array[] = [];
  const used = new Set<ArrayBufferLike>();
  const appends: { bytes: Uint8Array; done: Done }[] = [];
  const file: OutputFile = {
    size: 0,
    append: (bytes, done) => void appends.push({ bytes, done }),
    sync: (done) => done(null),
    close() {},
  };
  const finishAppends = (): void => {
    for (const { bytes, done } of appends) {
      written.push(bytes.slice());
      used.add(bytes.buffer);
      done(null);
    }
    appends.length = 0;
  };
  const ends: (string | null)[] = [];
  const host = { pause() {}, received() {}, done: (error: string | null) => void ends.push(error) };
  const receiver = new SnapshotReceiver(String(snapshot.length), file, host);
  const chunk = new Uint8Array(300_000);
  for (let at = 0, reads = 0; at < snapshot.length; reads++) {
    const piece = snapshot.subarray(at, at + random.between(1, chunk.length));
    chunk.set(piece);
    at += receiver.take(chunk, 0, piece.length);
    if (reads % 4 === 0 || random.chance(0.2)) finishAppends();
  }
  finishAppends();
  assert.deepEqual(ends, [null], seedText(seed));
  assert.ok(Buffer.concat(written).equals(snapshot), seedText(seed));
  assert.ok(used.size <= 6, `${used.size} buffers, ${seedText(seed)}`);
});

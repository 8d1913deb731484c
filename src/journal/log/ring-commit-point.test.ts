import assert from "node:assert/strict";
import { test } from "node:test";
import { makeRing, RingReader, RingWriter } from "./ring.ts";
import { RingCommitPoint } from "./ring-commit-point.ts";

test("writes that come during a commit wake the journal once, when that commit rings back", () => {
  const ring = makeRing(64);
  const [writer, reader] = [new RingWriter(ring, 1), new RingReader(ring)];
  let wakes = 0;
  const host = { committer: null, journal: () => null, wakeReader: () => wakes++, isFull() {} };
  const point = new RingCommitPoint(writer, { wait() {}, now: () => 0 }, host);
  const bytes = new Uint8Array(8);
  const write = (): boolean => {
    writer.append(bytes, new DataView(bytes.buffer), 0, bytes.length, 0);
    return point.request(point.tail, false);
  };
  const readAll = (): number => {
    while (reader.read()) reader.drop();
    reader.release();
    return reader.next;
  };

  assert.equal(write(), false);
  const first = readAll();
  assert.deepEqual([write(), write(), wakes], [false, false, 1]);
  assert.equal(reader.commit(first), 1 << 1, "the writer's thread is woken");
  assert.deepEqual([point.request(point.tail, false), wakes], [false, 2]);
  assert.equal(reader.commit(readAll()), 1 << 1);
  assert.deepEqual([point.request(point.tail, false), wakes], [true, 2]);
});

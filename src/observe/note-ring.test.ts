import assert from "node:assert/strict";
import { test } from "node:test";
import { NoteRing, noteRingBytes } from "./note-ring.ts";

test("the ring keeps the newest notes, cuts long ones, and goes on when its serial overflows", () => {
  for (const serial of [0, 2 ** 31 - 4]) {
    const shape = { cells: 4, textBytes: 8 };
    const buffer = new SharedArrayBuffer(noteRingBytes(shape));
    new Int32Array(buffer)[0] = serial;
    const ring = new NoteRing(buffer, shape);
    assert.equal(ring.notes().length, 0);
    for (let n = 4; n <= 9; n++) ring.add(n, -n, Buffer.from("0123456789"), 1, n + 1);
    assert.deepEqual(
      ring.notes().map(({ text }) => text),
      ["12345678", "12345678", "1234567", "123456"],
    );
    assert.deepEqual(ring.notes()[0], { id: serial + 6, unixMs: 9, value: -9, text: "12345678" });
    ring.clear();
    assert.equal(ring.notes().length, 0);
  }
});

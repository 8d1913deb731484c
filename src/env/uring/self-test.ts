/** Tries a new ring on a pair of sockets, for the properties that `uring.ts` promises. */
import { readSync, writeSync } from "node:fs";
import { KERNEL } from "./layouts.ts";
import type { Native } from "./native.ts";
import { bufferAt, RECEIVE, SEND, SENDS_AT, type Uring } from "./uring.ts";

const TAG = 7;
/** More than the smallest buffer of a socket holds. */
const LONG_BYTES = 16384;

function expect(holds: boolean, what: string): void {
  if (!holds) throw new Error(`the self-test failed: ${what}`);
}

/** Throws if the ring must not be used. Otherwise it leaves no operation behind. */
export function testRing(native: Native, ring: Uring): void {
  const { c } = native;
  const pair = new Int32Array(new ArrayBuffer(8));
  const type = KERNEL.SOCK_STREAM | KERNEL.SOCK_NONBLOCK | KERNEL.SOCK_CLOEXEC;
  native.check("socketpair", c.socketpair(KERNEL.AF_UNIX, type, 0, pair));
  const [own = -1, peer = -1] = pair;
  try {
    const least = new Int32Array(new ArrayBuffer(4));
    native.check("setsockopt", c.setsockopt(own, KERNEL.SOL_SOCKET, KERNEL.SO_SNDBUF, least, 4));
    testReceive(ring, own, peer);
    testSend(ring, own, peer);
  } finally {
    c.close(own);
    c.close(peer);
  }
}

function testReceive(ring: Uring, own: number, peer: number): void {
  const first = new Uint8Array(1);
  ring.receive(own, TAG);
  expect(ring.enter(false) && !ring.next(), "a receive does not wait");
  writeSync(peer, Uint8Array.of(1, 2));
  expect(readSync(own, first) === 1 && first[0] === 1, "a receive runs too early");
  expect(ring.enter(false) && ring.next(), "a receive does not complete");
  const { buffer, isLast, kind, result, tag } = ring;
  expect(kind === RECEIVE && tag === TAG && result === 1 && !isLast, "a receive does not go on");
  expect(buffer >= 0 && ring.bytes[bufferAt(buffer)] === 2, "a receive has other bytes");
  ring.offer(buffer);
  ring.cancelReceive(TAG);
  const hasEnded = ring.enter(false) && ring.next() && ring.isLast;
  expect(hasEnded && ring.result === -KERNEL.ECANCELED, "a receive cannot be canceled");
}

function testSend(ring: Uring, own: number, peer: number): void {
  ring.send(own, TAG, SENDS_AT, 1);
  expect(ring.enter(false) && !ring.next(), "a whole send has a completion");
  ring.send(own, TAG, SENDS_AT, LONG_BYTES);
  expect(ring.enter(false) && ring.next() && ring.kind === SEND, "a short send waits");
  const sent = ring.result;
  ring.send(own, TAG, SENDS_AT, 1);
  expect(ring.enter(false) && ring.next() && ring.result === -KERNEL.EAGAIN, "a send waits");
  const arrived = readSync(peer, new Uint8Array(LONG_BYTES));
  expect(sent > 0 && arrived === 1 + sent, "a short send has a wrong count");
}

/** Checks what the ring relies on: the promises of `ring.ts`, and how Node runs its loop. */
import { readSync, writeSync } from "node:fs";
import { clearImmediate, clearTimeout, setImmediate, setTimeout } from "node:timers";
import { MessageChannel } from "node:worker_threads";
import type { AioTransfers } from "./aio-transfers.ts";
import type { EventLoop } from "./event-loop.ts";
import { KERNEL } from "./layouts.ts";
import type { Native } from "./native.ts";
import { bufferAt, POLL, RECEIVE, type Ring, SEND, SENDS_AT } from "./ring.ts";

const TAG = 7;
const TIMER_MS = 10_000;
/** More than the smallest buffer of a socket holds. */
const LONG_BYTES = 16384;

function expect(holds: boolean, what: string): void {
  if (!holds) throw new Error(`the self-test failed: ${what}`);
}

/** Calls `test` with two connected sockets, of which the first has the smallest send buffer. */
function withSockets(native: Native, test: (own: number, peer: number) => void): void {
  const { c } = native;
  const pair = new Int32Array(new ArrayBuffer(8));
  const type = KERNEL.SOCK_STREAM | KERNEL.SOCK_NONBLOCK | KERNEL.SOCK_CLOEXEC;
  native.check("socketpair", c.socketpair(KERNEL.AF_UNIX, type, 0, pair));
  const [own = -1, peer = -1] = pair;
  try {
    const least = new Int32Array(new ArrayBuffer(4));
    native.check("setsockopt", c.setsockopt(own, KERNEL.SOL_SOCKET, KERNEL.SO_SNDBUF, least, 4));
    test(own, peer);
  } finally {
    c.close(own);
    c.close(peer);
  }
}

/** Throws if the ring must not be used. Otherwise it leaves no operation behind. */
export function testRing(native: Native, ring: Ring): void {
  withSockets(native, (own, peer) => {
    testReceive(ring, own, peer);
    testSend(ring, own, peer);
    testEnd(native, ring, own, peer);
  });
}

/** Throws unless `io_submit` finishes its transfers in order, also on an empty or full socket. */
export function testTransfers(native: Native, transfers: AioTransfers): void {
  withSockets(native, (own, peer) => {
    const [read, write] = [KERNEL.IOCB_CMD_PREAD, KERNEL.IOCB_CMD_PWRITE];
    transfers.add(read, peer, bufferAt(0), LONG_BYTES);
    transfers.add(write, own, SENDS_AT, LONG_BYTES);
    transfers.add(write, own, SENDS_AT, 1);
    transfers.add(read, peer, bufferAt(0), LONG_BYTES);
    expect(transfers.run() === 4, "io_submit takes no transfers of sockets");
    const [fromEmpty, sent = 0, toFull, arrived] = transfers.results;
    expect(fromEmpty === -KERNEL.EAGAIN, "a read of an empty socket does not fail");
    expect(toFull === -KERNEL.EAGAIN, "a write to a full socket does not fail");
    expect(sent > 0 && sent < LONG_BYTES && arrived === sent, "a short write has a wrong count");
  });
}

function testReceive(ring: Ring, own: number, peer: number): void {
  const first = new Uint8Array(1);
  ring.receive(own, TAG);
  expect(ring.enter(false) && !ring.next(), "a receive does not wait");
  writeSync(peer, Uint8Array.of(1, 2));
  expect(readSync(own, first) === 1 && first[0] === 1, "a receive runs too early");
  expect(ring.enter(false) && ring.next(), "a receive does not complete");
  const { buffer, isLast, kind, result, tag } = ring;
  expect(kind === RECEIVE && tag === TAG && result === 1 && !isLast, "a receive does not go on");
  expect(buffer >= 0 && ring.memory.bytes[bufferAt(buffer)] === 2, "a receive has other bytes");
  ring.offer(buffer);
  ring.cancelReceive(TAG);
  const hasEnded = ring.enter(false) && ring.next() && ring.isLast;
  expect(hasEnded && ring.result === -KERNEL.ECANCELED, "a receive cannot be canceled");
}

function testSend(ring: Ring, own: number, peer: number): void {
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

/** Some kernels lose the end of the input if it arrives together with data. */
function testEnd(native: Native, ring: Ring, own: number, peer: number): void {
  ring.receive(own, TAG);
  expect(ring.enter(false) && !ring.next(), "a receive does not wait");
  writeSync(peer, Uint8Array.of(1));
  native.check("shutdown", native.c.shutdown(peer, KERNEL.SHUT_WR));
  const results: number[] = [];
  for (let pass = 0; pass < 2; pass++) {
    ring.enter(false);
    while (ring.next()) {
      results.push(ring.result);
      if (ring.buffer >= 0) ring.offer(ring.buffer);
    }
  }
  expect(results.join() === "1,0" && ring.isLast, "the end of the input is lost");
}

/** Throws unless the ring can see the work of Node's loop. Otherwise it could sleep through it. */
export function testLoop(loop: EventLoop, ring: Ring): void {
  let hasTicked = false;
  process.nextTick(() => (hasTicked = true));
  loop.runTicks();
  expect(hasTicked, "Node's ticks do not run");
  const timer = setTimeout(() => {}, TIMER_MS);
  try {
    const timeoutMs = loop.timeoutMs();
    // A loop with work to do at once cannot show more. A new server thread has none.
    if (timeoutMs === 0) return;
    expect(timeoutMs > 0 && timeoutMs <= TIMER_MS, "Node's loop does not show a timer");
    testImmediate(loop);
    testEvent(loop, ring);
  } finally {
    clearTimeout(timer);
  }
}

function testImmediate(loop: EventLoop): void {
  const immediate = setImmediate(() => {});
  const timeoutMs = loop.timeoutMs();
  clearImmediate(immediate);
  expect(timeoutMs === 0, "Node's loop does not show an immediate");
}

function testEvent(loop: EventLoop, ring: Ring): void {
  const { port1, port2 } = new MessageChannel();
  port1.postMessage(null);
  ring.poll(loop.descriptor);
  const isShown = ring.enter(false) && ring.next() && ring.kind === POLL;
  port2.close();
  expect(isShown, "Node's loop does not show a message");
}

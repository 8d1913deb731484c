import assert from "node:assert/strict";
import { test } from "node:test";
import { BatchedReads } from "./batched-reads.ts";

/** Reads for 500 writes of 200 bytes: 164 single ones, and then 34 batches. */
const STARTING = 198;

/** A link whose event loop delivers at once, and a timer that the test fires. */
function setUp() {
  const socket = { isPaused: false, unread: 0, reads: 0 };
  const timers: (() => void)[] = [];
  const readNow = () => {
    const { unread } = socket;
    if (unread === 0) return false;
    socket.unread = 0;
    socket.reads++;
    batches.received(unread);
    return true;
  };
  const pause = (isOn: boolean) => {
    socket.isPaused = isOn;
  };
  const batches = new BatchedReads({ pause, readNow }, (_, run) => timers.push(run));
  const send = (bytes: number) => {
    socket.unread += bytes;
    if (!socket.isPaused) readNow();
  };
  const fire = () => {
    for (const run of timers.splice(0)) run();
  };
  let nowMs = 0;
  /** A tick, and then 500 writes in 100 ms. Returns how many reads they took. */
  const stream = (bytes = 200, clientReads = 0) => {
    batches.tick(nowMs, clientReads);
    nowMs += 100;
    socket.reads = 0;
    for (let n = 1; n <= 500; n++) {
      send(bytes);
      if (n % 10 === 0) fire();
    }
    assert.equal(socket.unread, 0);
    return socket.reads;
  };
  assert.deepEqual([stream(), stream()], [STARTING, 50]);
  return { batches, fire, send, socket, stream, timers };
}

test("a sparse stream is read as it comes", () => {
  const { stream } = setUp();
  assert.deepEqual([stream(30), stream(30), stream(30)], [50, 500, 500]);
});

test("a replica that clients use reads at once", () => {
  const { stream } = setUp();
  assert.deepEqual([stream(200, 1), stream(200, 2), stream(200, 2)], [500, 500, STARTING]);
});

test("an interruption resumes the link, and outlasts the next tick", () => {
  const { batches, socket, stream } = setUp();
  assert.equal(socket.isPaused, true);
  batches.interrupt();
  assert.equal(socket.isPaused, false);
  assert.deepEqual([stream(), stream()], [500, STARTING]);
});

test("a read ahead empties the socket, and batching goes on", () => {
  const { batches, send, socket } = setUp();
  send(200);
  batches.readAhead();
  assert.deepEqual([socket.unread, socket.isPaused], [0, true]);
  // Only the event loop can tell an empty socket from a closed one.
  batches.readAhead();
  assert.equal(socket.isPaused, false);
});

test("after a backlog the event loop reads 32 KiB, and batching needs no tick", () => {
  const { batches, send, socket } = setUp();
  send(65536);
  batches.readAhead();
  for (let n = 0; n < 32; n++) {
    assert.equal(socket.isPaused, false);
    send(1024);
  }
  assert.equal(socket.isPaused, true);
});

test("the event loop takes over after a large read, and after an empty one", () => {
  for (const bytes of [65536, 0]) {
    const { fire, send, socket } = setUp();
    send(bytes);
    fire();
    assert.equal(socket.isPaused, false);
  }
});

test("a timer does not overtake what the event loop has read since it was set", () => {
  const { batches, send, socket, timers } = setUp();
  const old = timers.pop()!;
  send(65536);
  batches.readAhead();
  for (let n = 0; n < 32; n++) send(1024);
  send(200);
  old();
  assert.equal(socket.unread, 200);
  assert.equal(timers.length, 1);
  timers[0]!();
  assert.equal(socket.unread, 0);
});

test("it does not resume a link that was paused for another reason", () => {
  const { batches, fire, socket } = setUp();
  batches.interrupt();
  socket.isPaused = true;
  fire();
  batches.tick(1000, 0);
  assert.equal(socket.isPaused, true);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Random, seedText, testSeed } from "../../../../test/support/random.ts";
import { Multiplexer, multiplexerEnds } from "./multiplexer.ts";
import type { RelayMessage } from "./relay-ring.ts";

const RING_BYTES = 256;
/** Both sides of a record's alignment, and of the longest record that fits. */
const LENGTHS = [0, 1, 15, 16, 17, 100, 239, 240, 241, 1000];

function pair(): Multiplexer[] {
  return multiplexerEnds(RING_BYTES).map((end) => new Multiplexer(end));
}

function copyOf(message: RelayMessage): RelayMessage {
  return typeof message === "object" ? new Uint8Array(message) : message;
}

async function until(isDone: () => boolean): Promise<void> {
  for (const limit = Date.now() + 30_000; !isDone(); await nextTurn())
    assert.ok(Date.now() < limit, "a message never arrived");
}

test("each channel keeps its order through wrap-around, overflow and nested takes", async (t) => {
  const seed = testSeed(1);
  t.diagnostic(seedText(seed));
  const random = new Random(seed);
  const [near, far] = pair();
  const takeSome = (): void => {
    const { reader, received } = random.pick(channels);
    const message = reader.take();
    if (message !== null) received.push(message);
  };
  const channels = [1, 2, 3].map((id) => {
    const received: RelayMessage[] = [];
    const reader = far!.open(id, (message) => {
      received.push(copyOf(message));
      if (random.chance(0.2)) takeSome();
      if (random.chance(0.2)) postSome();
    });
    return { writer: near!.open(id, () => {}), reader, received, sent: [] as RelayMessage[] };
  });
  const postSome = (): void => {
    const { sent, writer } = random.pick(channels);
    const bytes = new Uint8Array(random.bytes(random.pick(LENGTHS)));
    const message = random.pick<RelayMessage>([bytes, sent.length, "pause", "close"]);
    sent.push(copyOf(message));
    writer.post(message);
    bytes.fill(0);
  };
  for (let step = 0; step < 1500; step++) {
    postSome();
    if (random.chance(0.1)) takeSome();
    if (random.chance(0.4)) await nextTurn();
  }
  await until(() => channels.every(({ received, sent }) => received.length >= sent.length));
  for (const { received, sent } of channels) assert.deepEqual(received, sent);
});

test("messages wait for their channel to open, and are dropped once it has closed", async () => {
  const [near, far] = pair();
  const [first, second] = [1, 2].map((id) => near!.open(id, () => {}));
  const received: RelayMessage[] = [];
  const closed = far!.open(1, (message) => received.push(message));
  second!.post("end");
  assert.equal(closed.take(), null);
  closed.close();
  first!.post("pause");
  second!.post("close");
  far!.open(2, (message) => received.push(message));
  await until(() => received.length >= 2);
  assert.deepEqual(received, ["end", "close"]);
});

test("a lazy message arrives even if no other follows it", async () => {
  const [near, far] = pair();
  const received: RelayMessage[] = [];
  far!.open(1, (message) => received.push(message));
  near!.open(1, () => {}).postLazily(7);
  await until(() => received.length > 0);
  assert.deepEqual(received, [7]);
});

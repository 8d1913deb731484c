import assert from "node:assert/strict";
import { test } from "node:test";
import { TestStore } from "../commands/test-store.ts";
import { usedBytes } from "../keyspace/tables/roots.ts";
import { EVENT_BYTES_MAX } from "../limits.ts";
import { ClientEvents, EVENT_MESSAGE, EVENT_SERVED } from "./client-events.ts";
import { EventQueues, eventQueueBytes } from "./event-queues.ts";

/** Three threads with room for 128 bytes of events each, and what the first one is told. */
function threads(): { t: TestStore; all: ClientEvents[]; told: string[]; woken: number[] } {
  const t = new TestStore({ commands: [] });
  const buffer = new SharedArrayBuffer(eventQueueBytes(3, 256));
  const told: string[] = [];
  const woken: number[] = [];
  const all = [0, 1, 2].map((thread) => {
    const events = new ClientEvents({
      thread,
      queues: new EventQueues(buffer, 3, t.store.heap),
      side: { lock() {}, unlock() {} },
      wake: (other) => woken.push(other),
      soon() {},
    });
    const receive = (bytes: Uint8Array, client: number): void =>
      void told.push(`${client}:${bytes.length}:${bytes.at(-1)}`);
    events.register(EVENT_MESSAGE, { receive, lost: () => told.push("lost") });
    events.register(EVENT_SERVED, { receive, sendOtherwise: () => told.push("otherwise") });
    return events;
  });
  return { t, all, told, woken };
}

test("events that overflow the buffer keep their order, outside maxmemory", () => {
  const { t, all, told, woken } = threads();
  const sent = [5, 100, 1, 300_000, 7, 150_000, 150_001, 2].map((length, n) => {
    const sender = all[1 + (n % 2)]!;
    sender.add(0, EVENT_MESSAGE, n, new Uint8Array(length).fill(n));
    sender.commit();
    return `${n}:${length}:${n}`;
  });
  assert.equal(usedBytes(t.store.heap), 0);
  all[0]!.add(0, EVENT_MESSAGE, 9, Uint8Array.of(9));
  all[0]!.take();
  assert.deepEqual(told, [...sent, "9:1:9"]);
  assert.deepEqual(woken, [0]);
  assert.equal(t.store.heap.usedUnits(), 0);
});

test("beyond the bound a message is reported as lost, and a reply goes another way", () => {
  const { all, told } = threads();
  const tooLong = new Uint8Array(EVENT_BYTES_MAX);
  all[1]!.add(0, EVENT_SERVED, 1, tooLong);
  all[1]!.add(0, EVENT_MESSAGE, 2, tooLong);
  all[0]!.take();
  all[1]!.add(0, EVENT_MESSAGE, 3, Uint8Array.of(3));
  all[1]!.commit();
  all[0]!.take();
  assert.deepEqual(told, ["otherwise", "lost", "3:1:3"]);
});

test("subscriptions wait for a thread that publishes, until it commits or is terminated", () => {
  const { all, woken } = threads();
  for (const end of [() => all[1]!.commit(), () => all[2]!.forget(1)]) {
    all[1]!.beginPublishing();
    assert.equal(all[0]!.tryLockSubscriptions(), false);
    end();
    assert.deepEqual(woken.splice(0), [0]);
    assert.equal(all[0]!.tryLockSubscriptions(), true);
  }
});

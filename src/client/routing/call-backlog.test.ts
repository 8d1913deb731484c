import assert from "node:assert/strict";
import { test } from "node:test";
import type { Connection } from "../connection.ts";
import { Backlog, Lane, type Refusal, type Waiter } from "./call-backlog.ts";

/** A backlog for one server, whose calls note what happens to them. */
function stage(waitingMax: number) {
  const events: string[] = [];
  const world = { isUp: true, dials: [] as ((error: Error | null, mayPass: boolean) => void)[] };
  let notify = (): void => {};
  const backlog = new Backlog(
    {
      connectionTo: () => (world.isUp ? ({} as Connection) : null),
      dial: (_, done) => world.dials.push(done),
    },
    waitingMax,
  );
  let count = 0;
  const call = (lane: Lane, access = "write", keys: string[] | null = null): Waiter => {
    const number = ++count;
    const note = (text: string): void => {
      events.push(`${number} ${text}`);
      notify();
    };
    const waiter: Waiter = {
      ...{ number, lane, isApart: false, spansServer: false, isOver: false, hadTurn: false },
      ...{ reason: null, pause: null, beginWait: () => Infinity, aim: () => "a", goApart() {} },
      ...{ keys, onlyReads: access === "read", mayWrite: access === "write", hasFailed: false },
      use: () => note("sent"),
      refuse: ({ message }) => note(message),
    };
    backlog.enter(waiter, "a");
    return waiter;
  };
  const nextEvent = (): Promise<void> => new Promise((resolve) => (notify = resolve));
  const refuse = (waiter: Waiter, refusal: Refusal): void => {
    Object.assign(waiter, { hasFailed: true });
    backlog.land(waiter);
    backlog.takeBack(waiter, refusal);
  };
  return { backlog, call, events, nextEvent, refuse, world };
}

test("calls share one dial, and one beyond the bound rejects at once", () => {
  const { call, events, world } = stage(2);
  world.isUp = false;
  for (let i = 0; i < 3; i++) call(new Lane());
  assert.deepEqual(
    [events, world.dials.length],
    [["3 Too many calls are waiting for a server"], 1],
  );
  world.isUp = true;
  world.dials[0]!(null, true);
  assert.deepEqual(events.slice(1), ["1 sent", "2 sent"]);
});

test("after a server's refusal, the first call goes alone, and the rest in order", async () => {
  const { backlog, call, events, nextEvent } = stage(10);
  const refused = [call(new Lane()), call(new Lane())];
  for (const each of refused.toReversed()) {
    backlog.land(each);
    backlog.takeBack(each, { of: "server", address: "a", reason: new Error("LOADING") });
  }
  call(new Lane());
  await nextEvent();
  assert.deepEqual(events.slice(2), ["1 sent"]);
  backlog.land(refused[0]!);
  await nextEvent();
  assert.deepEqual(events.slice(3), ["2 sent", "3 sent"]);
});

test("a refusal of one slot holds up only that slot", async () => {
  const { backlog, call, events, nextEvent } = stage(10);
  const lane = new Lane();
  const refused = call(lane);
  backlog.land(refused);
  backlog.takeBack(refused, { of: "lane", reason: new Error("TRYAGAIN") });
  call(lane);
  call(new Lane());
  await nextEvent();
  backlog.land(refused);
  await nextEvent();
  assert.deepEqual(events, ["1 sent", "3 sent", "1 sent", "2 sent"]);
});

test("a read passes a refused write, unless an earlier write may touch its keys", async () => {
  const { backlog, call, events, nextEvent, refuse } = stage(10);
  const lane = new Lane();
  const refused = call(lane, "write", ["a"]);
  refuse(refused, { of: "server", address: "a", reason: new Error("READONLY") });
  call(lane, "write", ["b"]);
  const [, , , passing] = [["a"], ["b", "c"], null, ["c"]].map((keys) => call(lane, "read", keys));
  call(lane, "write", null);
  call(lane, "read", ["c"]);
  assert.deepEqual(events.splice(0), ["1 sent", "6 sent"]);
  backlog.land(passing!);
  await nextEvent();
  call(lane, "read", ["a"]);
  assert.deepEqual(events.splice(0), ["1 sent"]);
  backlog.land(refused);
  await nextEvent();
  assert.deepEqual(
    events,
    [2, 3, 4, 5, 7, 8, 9].map((n) => `${n} sent`),
  );
});

test("a refused read holds up only the writes of its keys, and those behind them", async () => {
  const { backlog, call, events, nextEvent, refuse } = stage(10);
  const lane = new Lane();
  const refused = call(lane, "read", ["a", "b"]);
  refuse(refused, { of: "lane", reason: new Error("TRYAGAIN") });
  call(lane, "read", ["a"]);
  call(lane, "write", ["c"]);
  call(lane, "write", ["b"]);
  call(lane, "write", ["c"]);
  assert.deepEqual(events.splice(0), ["1 sent", "2 sent", "3 sent"]);
  await nextEvent();
  assert.deepEqual(events.splice(0), ["1 sent"]);
  backlog.land(refused);
  await nextEvent();
  assert.deepEqual(events, ["4 sent", "5 sent"]);
});

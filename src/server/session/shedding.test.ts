import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientSession } from "./client-session.ts";
import { pickShare, Shedding } from "./shedding.ts";

function picked(weights: number[], share: number, pinned = -1): number[] {
  return pickShare(new Map(weights.entries()), share, (item) => item !== pinned);
}

test("sessions are picked by their time, and only if that evens the load", () => {
  assert.deepEqual(picked([1], 0.5), []);
  assert.deepEqual(picked([1, 1], 0.5), [0]);
  assert.deepEqual(picked([1, 1], 0.15), []);
  assert.deepEqual(picked([1, 1, 1, 1, 1, 1], 0.5), [0, 1, 2]);
  assert.deepEqual(picked([1, 50, 1, 48], 0.5), [1]);
  assert.deepEqual(picked([1, 97, 1, 1], 0.5), [0, 2, 3]);
  assert.deepEqual(picked([1, 50, 1, 48], 0.5, 1), [3, 0, 2]);
});

/** A session between two requests, with nothing that ties it to its thread. */
function movableSession(): ClientSession {
  const session = {
    phase: "open",
    waitsFor: "nothing",
    moveOrder: null as unknown,
    replica: null,
    progress: null,
    link: { detach: () => [], pending: () => 0 },
    server: { clients: { moves: { isPinned: () => false } } },
    input: { isBetweenRequests: true },
    output: {},
    pushes: { isEmpty: true },
    transaction: { watches: [] },
    waits: { set: (reason: string) => (session.waitsFor = reason) },
    setMoveOrder: (order: unknown) => (session.moveOrder = order),
  };
  return session as unknown as ClientSession;
}

test("a session that is offered while the next order times its turn is not offered again", () => {
  const [leaving, staying] = [movableSession(), movableSession()];
  const sessions = new Set([leaving]);
  const offered: ClientSession[] = [];
  const [soon, timers]: (() => void)[][] = [[], []];
  let nowMs = 0;
  const shedding = new Shedding({
    clock: { monotonicMs: () => nowMs },
    sessions: () => sessions,
    isSerial: () => false,
    activityChanged: () => {},
    hasRoom: () => true,
    offer(session) {
      offered.push(session);
      session.setMoveOrder(null);
      sessions.delete(session);
      return true;
    },
    after: (_, run) => timers!.push(run),
    soon: (run) => soon!.push(run),
  });
  const turn = (session: ClientSession): void => {
    shedding.turnBegins(session);
    nowMs++;
    session.waits.set("nothing");
    if (session.moveOrder !== null) shedding.stopToMove(session);
    shedding.turnEnded();
  };
  leaving.waits.set("lock");
  shedding.shed({ to: 1, share: 1 });
  sessions.add(staying);
  shedding.shed({ to: 1, share: 0.5 });
  turn(leaving);
  turn(staying);
  soon!.shift()!();
  assert.deepEqual(offered, [leaving]);
  timers!.shift()!();
  assert.equal(offered.length, 1);
});

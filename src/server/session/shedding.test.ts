import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientSession } from "./client-session.ts";
import { SessionMoves } from "./moves.ts";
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
    link: { detach: () => [], pending: () => 0, giveAway: () => null },
    state: { user: {} },
    shown: { publish: () => {} },
    server: { clients: { moves: { isPinned: () => false } } },
    input: { isBetweenRequests: true, backlog: { bytes: new Uint8Array(0) } },
    output: {},
    pushes: { isEmpty: true },
    transaction: { watches: [] },
    waits: { set: (reason: string) => (session.waitsFor = reason) },
    setMoveOrder: (order: unknown) => (session.moveOrder = order),
  };
  return session as unknown as ClientSession;
}

for (const hasLateTurn of [false, true])
  test(`an offered session is not chosen again for a turn ${hasLateTurn ? "after" : "before"} its offer`, () => {
    const [leaving, staying] = [movableSession(), movableSession()];
    Object.assign(leaving, { id: 1 });
    const sessions = new Map([[1, leaving]]);
    const [soon, timers]: (() => void)[][] = [[], []];
    let [nowMs, offers] = [0, 0];
    const context = {
      clients: { moves: { offer: () => ++offers } },
      controlLog: {},
      countFor() {},
    };
    const moves = new SessionMoves(context as never, { sessions, after: () => {} } as never);
    const shedding = new Shedding({
      clock: { monotonicMs: () => nowMs },
      sessions: () => sessions.values(),
      isSerial: () => false,
      activityChanged: () => {},
      hasRoom: () => true,
      offer: (session, to) => moves.offer(session, to, { hasRoom: true, send: () => {} }),
      after: (_, run) => timers!.push(run),
      soon: (run) => soon!.push(run),
    });
    const turn = (session: ClientSession, ms: number, run = () => {}): void => {
      shedding.turnBegins(session);
      nowMs += ms;
      run();
      shedding.turnEnded();
    };
    leaving.waits.set("lock");
    shedding.shed({ to: 1, share: 1 });
    shedding.shed({ to: 1, share: 0.3 });
    turn(leaving, 1, () => {
      leaving.waits.set("nothing");
      shedding.stopToMove(leaving);
    });
    turn(staying, 10);
    soon!.shift()!();
    assert.equal(offers, 1);
    if (hasLateTurn) turn(leaving, 1);
    timers!.shift()!();
    assert.equal(offers, 1);
  });

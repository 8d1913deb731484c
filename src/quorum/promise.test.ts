import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../base/random.ts";
import { Election } from "./election.ts";
import type { ElectionMessage } from "./message.ts";

const TIMES = { heartbeatMs: 200, downAfterMs: 5000, electionTimeoutMs: 3000 };
const RANK = { generation: 1, offset: 100 };

/** A voter that has followed a for a while. */
function voter() {
  const state = { nowMs: 0, seemsCrashed: true };
  const sent: ElectionMessage[] = [];
  const monotonicMs = (): number => state.nowMs;
  const election = new Election(
    { ...TIMES, id: "c", others: ["a", "b"] },
    {
      clock: { unixMs: 0, refresh() {}, monotonicMs, unixUsec: () => 1000 * state.nowMs },
      random: new Random(1),
      send: (_, message) => sent.push(message),
      save: (_, done) => done(null),
      rank: () => ({ generation: 1, offset: 0 }),
      seemsCrashed: (id) => id === "a" && state.seemsCrashed,
      ...{ isEligible: () => false, mayStandIn: () => false, isNamed: () => false },
      ...{ favourite: () => "", lead() {}, follow() {}, leaseUntil() {} },
    },
    { epoch: 1, votedFor: "a" },
  );
  return {
    state,
    hear(atMs: number, isShort: boolean): void {
      state.nowMs = atMs;
      election.heard("a", { verb: "ANNOUNCE", epoch: 1, sentMs: atMs, rank: RANK, isShort });
    },
    accepts(atMs: number, from: string, epoch: number, rank = RANK): boolean {
      state.nowMs = atMs;
      sent.length = 0;
      election.heard(from, { verb: "OFFER", epoch, rank });
      return sent.some(({ verb }) => verb === "ACCEPT");
    },
  };
}

test("a short promise ends early only after a crash, and for a candidate in sync", () => {
  const { accepts, hear, state } = voter();
  hear(10_000, true);
  assert.equal(accepts(10_999, "b", 2), false);
  assert.equal(accepts(11_000, "b", 2, { ...RANK, offset: 99 }), false);
  state.seemsCrashed = false;
  assert.equal(accepts(11_000, "b", 2), false);
  state.seemsCrashed = true;
  assert.equal(accepts(11_000, "b", 2), true);
});

test("a heartbeat never shortens an earlier promise", () => {
  const { accepts, hear } = voter();
  hear(10_000, false);
  hear(10_200, true);
  assert.equal(accepts(14_999, "b", 2), false);
  assert.equal(accepts(15_000, "b", 2), true);
});

test("a voter that has voted early does not confirm its old primary in a later epoch", () => {
  const [early, loyal] = [voter(), voter()];
  for (const one of [early, loyal]) one.hear(10_000, true);
  assert.equal(early.accepts(11_000, "b", 2), true);
  for (const one of [early, loyal]) one.state.seemsCrashed = false;
  assert.deepEqual([early.accepts(11_100, "a", 3), loyal.accepts(11_100, "a", 3)], [false, true]);
});

test("a primary that restarts with the best copy stands at once, but not on its own vote", () => {
  const election = new Election(
    { ...TIMES, id: "a", others: ["b", "c"] },
    {
      clock: { unixMs: 0, refresh() {}, monotonicMs: () => 1, unixUsec: () => 1000 },
      random: new Random(1),
      send() {},
      save: (_, done) => done(null),
      rank: () => RANK,
      takesShortPromises: true,
      ...{ isEligible: () => true, mayStandIn: () => true, isNamed: () => false },
      ...{ favourite: () => "", lead() {}, follow() {}, leaseUntil() {} },
    },
    { epoch: 1, votedFor: "a" },
  );
  const rank = { ...RANK, offset: 99 };
  const phases = ["b", "c"].map((id) => {
    election.heard(id, { verb: "HB", epoch: 1, answers: -1, rank, isEligible: true });
    election.tick();
    return election.phase;
  });
  for (const isTrial of [true, false])
    for (const id of ["b", "c"]) {
      election.heard(id, { verb: "ACCEPT", epoch: 2, isTrial });
      phases.push(election.phase);
    }
  assert.equal(phases.join(), "follower,preCandidate,preCandidate,candidate,candidate,leader");
});

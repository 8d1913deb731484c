/** The rule of the chaos test excuses no more than it must. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Confirmation, History, type Incident, type Loss } from "./history.ts";

const TIMEOUT_MS = 3000;
const WIPED = "all";
const WRITE: Confirmation = {
  lane: "a:",
  node: 0,
  peers: [1, 2],
  isFirstOwner: true,
  sentMs: 9990,
  answeredMs: 10_000,
  replicas: 0,
};

type Line = [node: number, kind: Incident["kind"], fromMs: number, toMs: number, loss?: Loss];

/** For a write that node 0 of three acknowledged at 10 s, with so many confirmed replicas. */
function mayVanish(replicas: number, ...lines: Line[]): boolean {
  const history = new History(TIMEOUT_MS);
  for (const [node, kind, fromMs, toMs, loss] of lines) {
    const incident = Object.assign(history.add(node, kind, fromMs), { toMs });
    if (loss !== undefined) incident.loss = loss;
  }
  return history.excuse({ ...WRITE, replicas }) !== null;
}

test("without a fault nothing may vanish", () => {
  assert.equal(mayVanish(0), false);
});

test("online replicas have what their primary acknowledged before it died", () => {
  assert.equal(mayVanish(0, [0, "down", 10_001, 60_000]), false);
  assert.equal(mayVanish(0, [0, "down", 10_001, 60_000, WIPED]), false);
});

test("the only copy may vanish if it is out of reach for a whole timeout", () => {
  assert.equal(mayVanish(0, [0, "isolated", 9000, 14_000]), true);
  assert.equal(mayVanish(0, [0, "isolated", 9000, 10_500]), false);
  assert.equal(mayVanish(0, [0, "cut", 9000, 60_000]), false);
  assert.equal(mayVanish(0, [0, "isolated", 1000, 8000]), false);
});

test("a short restart excuses nothing, and a lost disk only its own copy", () => {
  const lagging: Line = [0, "relinked", 9000, 9000];
  assert.equal(mayVanish(0, lagging, [0, "down", 10_100, 11_000]), false);
  assert.equal(mayVanish(0, lagging, [0, "down", 10_100, 11_000, WIPED]), true);
  assert.equal(mayVanish(1, lagging, [0, "down", 10_100, 11_000, WIPED]), false);
});

test("a write that WAIT confirmed needs all of its copies away at the same time", () => {
  const primary: Line = [0, "isolated", 10_100, 20_000];
  assert.equal(mayVanish(1, primary), false);
  assert.equal(mayVanish(1, primary, [1, "down", 12_000, 13_000]), false);
  assert.equal(mayVanish(1, primary, [1, "down", 30_000, 40_000]), false);
  assert.equal(mayVanish(1, primary, [1, "down", 12_000, 18_000]), true);
  assert.equal(
    mayVanish(2, primary, [1, "down", 12_000, 18_000], [2, "down", 12_000, 18_000]),
    false,
  );
});

test("a primary must not acknowledge what it gets after its lease, or after its return", () => {
  assert.equal(mayVanish(0, [0, "isolated", 6000, 14_000]), false);
  assert.equal(mayVanish(0, [0, "down", 7200, 9900]), false);
});

test("a fault of one replica says nothing of the other's copy", () => {
  assert.equal(mayVanish(0, [1, "down", 9000, 9500], [0, "down", 10_100, 20_000]), false);
});

test("a primary that is shutting down still feeds its replicas", () => {
  assert.equal(mayVanish(0, [0, "down", 9900, 20_000]), false);
});

test("the copies that are left must be away together for a whole timeout", () => {
  const replica: Line = [1, "down", 13_900, 18_000];
  assert.equal(mayVanish(1, [0, "isolated", 10_100, 14_000], replica), false);
});

test("a cut keeps a replica out of an election only if it is from a third node", () => {
  for (const other of [0, 2]) {
    const history = new History(TIMEOUT_MS);
    history.add(0, "isolated", 10_100);
    history.add(1, "cut", 10_100).other = other;
    assert.equal(history.excuse({ ...WRITE, replicas: 1 }) !== null, other === 2);
  }
});

test("a later WAIT vouches for a write, and an earlier one for links that were broken", () => {
  for (const sentMs of [9500, 10_010]) {
    const history = new History(TIMEOUT_MS);
    history.add(0, "relinked", 9000).toMs = 9000;
    history.add(0, "down", 10_100).toMs = 14_100;
    assert.equal(history.excuse(WRITE), "node0 was down for 4.0 s; no other copy is certain");
    history.confirm({ ...WRITE, sentMs, answeredMs: sentMs + 10, replicas: 2 });
    assert.equal(history.excuse(WRITE), null);
  }
});

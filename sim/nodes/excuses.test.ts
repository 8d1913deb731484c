import assert from "node:assert/strict";
import { test } from "node:test";
import {
  excuseOf,
  IN_FLIGHT_MS,
  mostDoubtful,
  POLL_MS,
  pollsHeldUp,
  RETURN_MS,
} from "./excuses.ts";

const ASKED_MS = 10_000;

/** The fault lasts from and to so many milliseconds before the winner asks for votes. */
function judge(fault: string, spans: number[][], skipsDead = false) {
  const history = Array.from({ length: (2 * ASKED_MS) / POLL_MS }, (_, poll) => {
    const atMs = poll * POLL_MS;
    const isOn = spans.some(([from, to]) => atMs >= ASKED_MS - from! && atMs <= ASKED_MS - to!);
    return {
      atMs,
      isDead: isOn && fault === "dead",
      isAway: isOn && (fault === "dead" || fault === "away"),
      isDiskBroken: isOn && fault === "disk",
      isCutFromOthers: isOn && fault === "cut",
    };
  });
  return excuseOf(history, { askedMs: ASKED_MS, wonMs: ASKED_MS + 10, timeoutMs: 1000, skipsDead });
}

for (const [fault, excuse] of [
  ["away", "holder away"],
  ["disk", "holder's disk"],
  ["cut", "holder cut from others"],
] as const) {
  test(`${excuse}: for a whole timeout before the election, and not for less`, () => {
    assert.equal(judge(fault, [[1000, 0]]), excuse);
    assert.equal(judge(fault, [[600, 0]]), null);
    assert.equal(
      judge(fault, [
        [1200, 600],
        [500, 0],
      ]),
      null,
    );
    assert.equal(judge(fault, [[100, -5000]]), null);
  });
}

test("holder crashed: only where a crash is proof", () => {
  assert.equal(judge("dead", [[100, 0]], true), "holder crashed");
  assert.equal(judge("dead", [[100, 0]], false), null);
  assert.equal(judge("away", [[100, 0]], true), null);
});

test("holder just back: only until it can have been heard", () => {
  assert.equal(judge("away", [[5000, RETURN_MS - 100]]), "holder just back");
  assert.equal(judge("away", [[5000, RETURN_MS + 100]]), null);
  assert.equal(judge("dead", [[5000, RETURN_MS + 100]], true), null);
});

test("a cut holds up an earlier write only if that was in flight, and is known to be late", () => {
  const link = Array.from({ length: 100 }, (_, poll) => {
    const atMs = poll * POLL_MS;
    return { atMs, isCut: atMs >= 1000 && atMs < 2000 };
  });
  const cut = link.filter(({ isCut }) => isCut).map(({ atMs }) => atMs);
  const heldUp = (sentMs: number, cameLate: boolean) =>
    pollsHeldUp(link, { sentMs, cameLate, wasCutOff: false });
  assert.deepEqual(heldUp(1010, false), cut);
  assert.deepEqual(heldUp(988, true), cut);
  assert.deepEqual(heldUp(988, false), []);
  assert.deepEqual(heldUp(1000 - IN_FLIGHT_MS, true), []);
  assert.deepEqual(heldUp(2010, true), []);
});

test("a write has the most doubtful excuse of its copies", () => {
  assert.equal(mostDoubtful([]), "no copy left");
  assert.equal(mostDoubtful(["holder just back", "holder away"]), "holder just back");
});

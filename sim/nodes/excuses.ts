/**
 * Why an election may have lost an acknowledged write: faults destroyed every copy, or kept each
 * out of the election for a whole timeout. These are pure functions of what the faults did, and
 * know none of the product's rules. In `excuses.test.ts`, each excuse has a nearby loss that must
 * fail.
 */
import { mark } from "../../src/base/mark.ts";

export const POLL_MS = 25;
/** What a server has sent may still be under way for this long. */
export const IN_FLIGHT_MS = 50;
/** Timeouts count from the last heartbeat, which precedes the fault by up to this share of one. */
const HEARTBEAT_SHARE = 0.3;
/** A server that has returned needs this long to rebuild its links, and to be heard. */
export const RETURN_MS = 1300;

/** From the plainest to the most doubtful. A write gets the most doubtful excuse of its copies. */
export const EXCUSES = [
  "no copy left",
  "holder away",
  "holder crashed",
  "holder's disk",
  "holder cut from others",
  "holder just back",
] as const;

export type Excuse = (typeof EXCUSES)[number];

/** What the faults did to the holder of a copy at one poll. */
export type HolderState = {
  readonly atMs: number;
  readonly isDead: boolean;
  /** Dead, paused, or cut from the winner. An election waits for a holder that loads. */
  readonly isAway: boolean;
  /** Its disk is full, fails or hangs, so it can save no vote. */
  readonly isDiskBroken: boolean;
  /** Cut from a live server other than the winner and the last primary. */
  readonly isCutFromOthers: boolean;
};

export type Vote = {
  /** When the winner asked for the votes, and when it had them. */
  readonly askedMs: number;
  readonly wonMs: number;
  readonly timeoutMs: number;
  /** The election does not wait for this holder once its process has provably ended. */
  readonly skipsDead: boolean;
};

/** Null if the election should have waited for this holder. */
export function excuseOf(history: readonly HolderState[], vote: Vote): Excuse | null {
  const { askedMs, skipsDead, timeoutMs, wonMs } = vote;
  const states = history.filter(({ atMs }) => atMs <= wonMs + POLL_MS);
  const lastsUntil = (isOut: (state: HolderState) => boolean): number =>
    endOfLastRun(states, isOut, timeoutMs * (1 - HEARTBEAT_SHARE));
  const ends: [Excuse, number][] = [
    ["holder away", lastsUntil(({ isAway }) => isAway)],
    ["holder crashed", skipsDead ? endOfLastRun(states, ({ isDead }) => isDead, 0) : -Infinity],
    ["holder's disk", lastsUntil((one) => one.isAway || one.isDiskBroken)],
    [
      "holder cut from others",
      lastsUntil((one) => one.isAway || one.isDiskBroken || one.isCutFromOthers),
    ],
  ];
  const [current] = ends.find(([, endMs]) => endMs >= askedMs - POLL_MS) ?? [];
  if (current !== undefined) return current;
  return ends.some(([, endMs]) => endMs >= askedMs - RETURN_MS) ? "holder just back" : null;
}

/** The last poll of the last unbroken run that is at least so long. */
function endOfLastRun(
  states: readonly HolderState[],
  isOut: (state: HolderState) => boolean,
  leastMs: number,
): number {
  let [endMs, run] = [-Infinity, 0];
  for (const state of states) {
    run = isOut(state) ? run + 1 : 0;
    if (run > 0 && run * POLL_MS >= leastMs) endMs = state.atMs;
  }
  return endMs;
}

/** The link from a primary to the holder of a copy, at one poll. */
export type LinkState = { readonly atMs: number; readonly isCut: boolean };

/** A write on its way over that link. */
export type Transit = {
  readonly sentMs: number;
  /** The link was cut when the write was made, which a poll may not have seen yet. */
  readonly wasCutOff: boolean;
  /** The holder was read after the election, and did not have the write yet. */
  readonly cameLate: boolean;
};

/** The times of the polls at which a cut kept a write from its holder. */
export function pollsHeldUp(link: readonly LinkState[], transit: Transit): number[] {
  const { cameLate, sentMs, wasCutOff } = transit;
  const cutAt = (ms: number): number[] => {
    const sent = link.findLastIndex(({ atMs }) => atMs < ms);
    const first = link.findLastIndex(({ isCut }, i) => i <= sent && !isCut) + 1;
    const end = link.findIndex(({ isCut }, i) => i > sent && !isCut);
    if (first > sent && !wasCutOff) return [];
    if (first > sent) mark("a cut begins between a poll and a write");
    return link.slice(first, end < 0 ? undefined : end).map(({ atMs }) => atMs);
  };
  const behind = cutAt(sentMs);
  // A cut also holds up a write that was in flight when it began.
  const caught = cameLate ? cutAt(sentMs + IN_FLIGHT_MS) : [];
  if (behind.length > 0) mark("a write waits behind a cut");
  if (behind.length === 0 && caught.length > 0) mark("a cut catches a write in flight");
  return [...behind, ...caught];
}

export function mostDoubtful(excuses: readonly Excuse[]): Excuse {
  return EXCUSES.findLast((excuse) => excuses.includes(excuse)) ?? "no copy left";
}

/** The key of an excuse in `Stage.counts`. */
export function excusedBy(excuse: Excuse): string {
  return `excused: ${excuse}`;
}

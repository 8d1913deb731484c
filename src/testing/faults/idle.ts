/**
 * Waits until the clients of some servers are quiet. Clients and servers share one thread, so quiet
 * is counted in turns of the event loop first, which a busy machine does not distort.
 */
import { realTime } from "../../env/real-time.ts";
import type { Runner } from "../runner.ts";
import type { IdleOptions } from "../types.ts";
import type { Absence, ClientTap } from "./client-tap.ts";
import { trafficOf } from "./orders.ts";
import { checkFields } from "./selector.ts";

/** A reply takes a turn to leave, one to be read, and node-redis one more to write its answer. */
const QUIET_TURNS = 5;
/** After so many turns, it polls once a millisecond. */
const SPIN_TURNS = 200;
const QUIET_MS = 10;
/** Below the 5 s that Jest and Vitest give a test, so that the kit's message is the one shown. */
export const TIMEOUT_MS = 3000;
/** How long a client has to connect again. */
export const RETURN_MS = 2000;

export function checkMs(options: Readonly<Record<string, number>>): void {
  for (const [name, ms] of Object.entries(options))
    if (!Number.isFinite(ms) || ms < 0)
      throw new RangeError(`${name} takes milliseconds, 0 or more`);
}

export function tapsOf(runners: readonly Runner[]): ClientTap[] {
  return runners.flatMap(({ phase, traffic }) => (phase === "running" && traffic!.tap) || []);
}

/** False if that takes over `timeoutMs`. `isAwaited` picks the clients that must return first. */
export async function quiet(
  runners: readonly Runner[],
  quietMs: number,
  timeoutMs: number,
  isAwaited: (absence: Absence) => boolean = () => false,
): Promise<boolean> {
  const endMs = realTime.nowMs() + timeoutMs;
  let [seen, sinceMs, stillTurns] = [Number.NaN, 0, 0];
  for (let turns = 0; ; turns++) {
    const taps = tapsOf(runners);
    const activity = taps.reduce((sum, tap) => sum + tap.activity(), 0);
    const isAway = taps.some(({ absences }) => absences.some(isAwaited));
    const nowMs = realTime.nowMs();
    if (activity !== seen || isAway) {
      if (turns > 0 && nowMs >= endMs) return false;
      [seen, sinceMs, stillTurns] = [activity, nowMs, 0];
    } else if (++stillTurns >= QUIET_TURNS && nowMs - sinceMs >= quietMs) return true;
    if (isAway || stillTurns >= QUIET_TURNS || turns > SPIN_TURNS) await realTime.sleep(1);
    // After a timer, this also lets the sockets be read.
    await new Promise<void>((resolve) => realTime.wake(0, resolve));
  }
}

export async function idle(runners: readonly Runner[], options: IdleOptions): Promise<void> {
  trafficOf(runners[0]!, "idle");
  checkFields("idle", options, ["quietMs", "timeoutMs"]);
  const { quietMs = QUIET_MS, timeoutMs = TIMEOUT_MS } = options;
  checkMs({ quietMs, timeoutMs });
  const isAwaited = ({ closedMs }: Absence): boolean => realTime.nowMs() - closedMs < RETURN_MS;
  if (!(await quiet(runners, quietMs, timeoutMs, isAwaited)))
    throw new Error(
      `The clients are not idle after ${timeoutMs} ms; record() shows what they send`,
    );
}

/**
 * A record's access value, 24 bits: the LRU clock, or with an LFU policy a counter.
 *
 *   LRU   unix seconds, the low 24 bits
 *   LFU   16 bits unix minutes of the last use, 8 bits counter
 *
 * The counter is logarithmic: the higher it is, the less likely a use increments it. It falls by
 * one for each `lfu-decay-time` without a use, which is computed when it is read. All arithmetic is
 * Redis's, including wrapping clocks. A change of policy converts nothing: the old value is read in
 * the new format until the key is used again.
 */
import type { RandomSource } from "../../env/env.ts";

export const ACCESS_MASK = 0xffffff;
/** The counter of a new key, so that it is not evicted first. */
export const LFU_INITIAL = 5;
export const LFU_MAX = 255;

const LRU_CLOCK_MAX = 0xffffff;
const MINUTES_MASK = 0xffff;
const U32 = 0x100000000;

export type LfuSettings = {
  /** `lfu-log-factor`: the higher it is, the more slowly the counter rises. */
  logFactor: number;
  /** `lfu-decay-time`: the counter falls by one in this many minutes; 0 for never. */
  decayMinutes: number;
};

export function lruClock(unixMs: number): number {
  return Math.floor(unixMs / 1000) & ACCESS_MASK;
}

/** The seconds since a record's last use, given the current LRU clock. */
export function idleSeconds(access: number, clock: number): number {
  return clock >= access ? clock - access : clock + (LRU_CLOCK_MAX - access);
}

/** The LRU clock of a use `idle` seconds ago. */
export function accessBefore(clock: number, idle: number): number {
  const then = clock - idle;
  return (then < 0 ? then + LRU_CLOCK_MAX : then) & ACCESS_MASK;
}

export function lfuMinutes(unixMs: number): number {
  return Math.floor(unixMs / 60_000) & MINUTES_MASK;
}

export function lfuAccess(minutes: number, counter: number): number {
  return (minutes << 8) | counter;
}

/** The counter after its decay up to `minutes`. */
export function frequencyAt(access: number, minutes: number, decayMinutes: number): number {
  const counter = access & 0xff;
  if (decayMinutes === 0) return counter;
  const then = access >>> 8;
  const passed = minutes >= then ? minutes - then : MINUTES_MASK - then + minutes;
  return Math.max(0, counter - Math.floor(passed / decayMinutes));
}

/** The access value after one more use. */
export function usedAgain(
  access: number,
  minutes: number,
  settings: LfuSettings,
  random: RandomSource,
): number {
  const counter = frequencyAt(access, minutes, settings.decayMinutes);
  if (counter === LFU_MAX) return lfuAccess(minutes, counter);
  const base = Math.max(0, counter - LFU_INITIAL);
  const isRaised = random.u32() * (base * settings.logFactor + 1) < U32;
  return lfuAccess(minutes, isRaised ? counter + 1 : counter);
}

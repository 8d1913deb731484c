/** A time to live holds for the moment at which it was read. */
import { duration, grouped } from "../../tool/wording.ts";

const arrivals = new WeakMap<object, number>();

/** What is left of `ttlMs`, which came with `answer`. Infinity if it never expires. */
export function msLeft(answer: object, ttlMs: number): number {
  if (ttlMs < 0) return Infinity;
  if (!arrivals.has(answer)) arrivals.set(answer, performance.now());
  return arrivals.get(answer)! + ttlMs - performance.now();
}

export function expiryText(ms: number): string {
  if (ms === Infinity) return "never";
  return ms > 0 ? `in ${duration(ms)}` : "expired";
}

/** "expires in 2 h (7,184 s)" */
export function exactExpiry(ms: number): string {
  if (ms === Infinity) return "no expiry";
  if (ms <= 0) return "expired";
  return `expires ${expiryText(ms)}${ms < 60_000 ? "" : ` (${grouped(Math.ceil(ms / 1000))} s)`}`;
}

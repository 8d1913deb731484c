/** `rdb-key-save-delay` and `key-load-delay`, with which tests make saving and loading slow. */
import type { JournalDeps } from "../log/journal-deps.ts";

/** The longest pause, so that a changed directive or a cancelled job is noticed soon. */
const PAUSE_MAX_MS = 10;

export class KeyDelay {
  private readonly parts: JournalDeps;
  private readonly directive: "rdb-key-save-delay" | "key-load-delay";
  /** The number of keys whose delay has elapsed; may be fractional. */
  private paid = 0;

  constructor(parts: JournalDeps, directive: KeyDelay["directive"]) {
    this.parts = parts;
    this.directive = directive;
  }

  /** Returns true if `keys` keys were processed too fast, and then calls `again` after a pause. */
  pauses(keys: number, again: () => void): boolean {
    const { context, hosting } = this.parts;
    const msPerKey = context.config.number(this.directive) / 1000;
    if (msPerKey <= 0) this.paid = keys;
    const ms = Math.min(Math.floor((keys - this.paid) * msPerKey), PAUSE_MAX_MS);
    if (ms <= 0) return false;
    this.paid += ms / msPerKey;
    return hosting.retryAfter(ms, again);
  }
}

/**
 * A session's CLIENT REPLY mode: replies are sent (ON), discarded until ON (OFF), or discarded for
 * the next request (SKIP). The edge cases match Redis:
 *
 *   - the mode after a command applies to its own reply, so ON answers and OFF does not;
 *   - any request consumes a SKIP, even an empty one, a refused one or another SKIP;
 *   - OFF overrides SKIP; RESET ends OFF, but its own reply can be skipped.
 */
import type { ReplySetting } from "../../commands/session.ts";

export class ReplyMode {
  /** Discard the current request's reply, and MONITOR lines. */
  isMuted = false;
  private isOff = false;
  private skips = false;
  private skipsNext = false;

  /** Replies are muted, or the next one will be. */
  get isUnusual(): boolean {
    return this.isMuted || this.skipsNext;
  }

  set(setting: ReplySetting): void {
    if (setting === "skip") {
      if (!this.isOff) this.skipsNext = true;
      return;
    }
    this.isOff = setting === "off";
    if (setting === "on") this.skips = false;
    this.isMuted = this.isOff || this.skips;
  }

  /** RESET. */
  reset(): void {
    this.isOff = false;
    this.skipsNext = false;
    this.isMuted = this.skips;
  }

  requestDone(): void {
    this.skips = this.skipsNext;
    this.skipsNext = false;
    this.isMuted = this.isOff || this.skips;
  }
}

/**
 * A session's CLIENT REPLY mode: replies are sent (ON), discarded until ON (OFF), or discarded for
 * the next request (SKIP). The edge cases match Redis:
 *
 *   - the mode after a command applies to its own reply, so ON answers and OFF does not;
 *   - any request consumes a SKIP, even an empty one, a refused one or another SKIP;
 *   - OFF overrides SKIP; RESET ends OFF, but its own reply can be skipped.
 */
import type { ReplySetting } from "../../commands/core/session.ts";

export type ReplyMode = {
  /** Discard the current request's reply, and MONITOR lines. */
  isMuted: boolean;
  isOff: boolean;
  skips: boolean;
  skipsNext: boolean;
};

export function newReplyMode(): ReplyMode {
  return { isMuted: false, isOff: false, skips: false, skipsNext: false };
}

export function replyModeAfterReset({ skips }: ReplyMode): ReplyMode {
  return { ...newReplyMode(), isMuted: skips, skips };
}

/** Replies are muted, or the next one will be. */
export function discardsReplies(mode: ReplyMode): boolean {
  return mode.isMuted || mode.skipsNext;
}

export function setReplyMode(mode: ReplyMode, setting: ReplySetting): void {
  if (setting === "skip") {
    if (!mode.isOff) mode.skipsNext = true;
    return;
  }
  mode.isOff = setting === "off";
  if (setting === "on") mode.skips = false;
  mode.isMuted = mode.isOff || mode.skips;
}

/** Call this after each request. */
export function advanceReplyMode(mode: ReplyMode): void {
  mode.skips = mode.skipsNext;
  mode.skipsNext = false;
  mode.isMuted = mode.isOff || mode.skips;
}

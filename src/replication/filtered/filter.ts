/**
 * A filtered replica follows some keys of another server and keeps a journal of its own. It asks by
 * `REPLCONF zerohop-filter <Subscription as JSON>` and PSYNC, and the source sends frames:
 *
 *   +COPY                                   drop these keys: all of them follow
 *   +PART <bytes> <keys so far>             commands that build keys of the copy
 *   +AT <bytes> <id> <offset> <database>    commands that bring the keys to this position
 *   +CURRENT                                for scopes with `min-sync-replicas`: the frames so far
 *                                           have all that was written before this link or copy
 *
 * The commands follow the line, and no transaction spans frames. An empty line is a heartbeat. The
 * replica answers `REPLCONF ACK <offset>`. Among the commands, `FLUSHED_NOTE` says that the
 * deletions before it were a FLUSHALL.
 */

import { equalBytes, latin1Bytes } from "../../base/bytes.ts";
import { isSlotRange, type SlotRange, slotsIn } from "../../base/slot-ranges.ts";
import type { Position } from "../../commands/server/replication-host.ts";
import { type KeyChoice, keysOfSlots } from "../../keyspace/key-choice.ts";

export const FLUSHED_NOTE = "#FLUSHED\r\n";

export type Filter =
  | { readonly kind: "slots"; readonly ranges: readonly SlotRange[] }
  /** Inverse: all other keys, and what belongs to no key (functions, published messages). */
  | {
      readonly kind: "prefixes";
      readonly prefixes: readonly string[];
      readonly isInverse: boolean;
    };

export type { Position };

export type Subscription = {
  readonly filter: Filter;
  /** What the source calls this replica. */
  readonly name: string;
  /** The replica has the keys as of here; null if it needs a copy. */
  readonly from: Position | null;
};

export function choiceOf(filter: Filter): KeyChoice {
  if (filter.kind === "slots") return keysOfSlots(slotsIn(filter.ranges));
  const prefixes = filter.prefixes.map((prefix) => latin1Bytes(prefix));
  return {
    hasSlot: () => true,
    hasName(source, start, end) {
      for (const prefix of prefixes) {
        const last = Math.min(end, start + prefix.length);
        if (equalBytes(source, start, last, prefix, 0, prefix.length)) return !filter.isInverse;
      }
      return filter.isInverse;
    },
  };
}

export function takesKeyless(filter: Filter): boolean {
  return filter.kind === "prefixes" && filter.isInverse;
}

/** Null if the text is no subscription. */
export function parseSubscription(text: string): Subscription | null {
  try {
    const { filter, from, name } = JSON.parse(text) as Subscription;
    const isFilter =
      filter.kind === "slots"
        ? filter.ranges.every(isSlotRange)
        : filter.prefixes.every((prefix) => typeof prefix === "string");
    const isPosition =
      from === null ||
      (typeof from.id === "string" && [from.offset, from.database].every(Number.isSafeInteger));
    return isFilter && isPosition && typeof name === "string" ? { filter, from, name } : null;
  } catch {
    // No JSON, or a member is missing.
    return null;
  }
}

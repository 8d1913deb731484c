/**
 * A filtered replica follows some keys of another server and keeps a journal of its own. It asks by
 * `REPLCONF zerohop-filter <Subscription as JSON>` and PSYNC, and the source sends frames:
 *
 *   +COPY                                   drop the filter's keys; a full copy follows
 *   +PART <bytes> <keys so far>             commands that build keys of the copy
 *   +AT <bytes> <id> <offset> <database>    commands that bring the keys to this position
 *   +CURRENT                                for scopes with `min-sync-replicas`: the frames so far
 *                                           hold every write from before this link or copy
 *   +MESSAGES <bytes>                       with `takesMessages`: what the source's clients have
 *                                           published up to the next +AT. Each command follows a
 *                                           line `<offset> <bytes>` (scope-messages.ts)
 *
 * The commands follow the line, and no transaction spans frames. An empty line is a heartbeat. The
 * replica answers `REPLCONF ACK <offset>`. There are two annotations among the commands:
 *
 *   #FLUSHED              the preceding changes came from a FLUSHALL
 *   #EVERYWHERE <offset>  the next command is on whole databases and outside a transaction, so
 *                         every stream has it at this offset (rendezvous.ts)
 */

import { equalBytes, latin1Bytes } from "../../base/bytes.ts";
import { isSlotRange, type SlotRange, slotsIn } from "../../base/slot-ranges.ts";
import type { Position } from "../../commands/core/hosts/replication.ts";
import type { LibraryInfo } from "../../commands/core/hosts/scripting.ts";
import { type KeyChoice, keysOfSlots } from "../../keyspace/key-choice.ts";

export const FLUSHED_NOTE = "#FLUSHED\r\n";
export const EVERYWHERE_NOTE = "#EVERYWHERE ";

export type Filter =
  | { readonly kind: "slots"; readonly ranges: readonly SlotRange[] }
  /** `isInverse` selects all other keys, plus keyless data such as functions. */
  | {
      readonly kind: "prefixes";
      readonly prefixes: readonly string[];
      readonly isInverse: boolean;
    };

export type PrefixFilter = Extract<Filter, { kind: "prefixes" }>;

export type { Position };

export type Subscription = {
  readonly filter: Filter;
  /** The name by which the source knows this replica. */
  readonly name: string;
  /** The position of the replica's keys; null if it needs a copy. */
  readonly from: Position | null;
  /** Only a source of 0.11.0 reads it. Without it, each flush there forces a new copy. */
  readonly runsFlushes?: boolean;
  /** For a scope: messages come in frames of their own, whatever the filter. */
  readonly takesMessages?: boolean;
  /**
   * For slots: the names (see `namesOf`) that the replica's libraries use. A copy skips libraries
   * that clash with these names.
   */
  readonly takenNames?: readonly string[];
  /** The replica has search indexes, which a copy must replace even if the source never had any. */
  readonly hasIndexes?: boolean;
};

/** Returns the names that a library reserves on a server: its own and those of its functions. */
export function namesOf({ functions, name }: LibraryInfo): string[] {
  return [name, ...functions.map((one) => `${one.name.toLowerCase()}()`)];
}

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

/** True if the filters cover every scope and the keys outside all scopes. */
export function coverAllKeys(filters: readonly Filter[]): boolean {
  const scopes = filters.filter((filter) => filter.kind === "prefixes");
  const taken = scopes.flatMap(({ isInverse, prefixes }) => (isInverse ? [] : prefixes));
  return scopes.some(
    ({ isInverse, prefixes }) => isInverse && prefixes.every((one) => taken.includes(one)),
  );
}

/** Null if the text is not a valid subscription. */
export function parseSubscription(text: string): Subscription | null {
  try {
    const { filter, from, hasIndexes, name, takenNames, takesMessages } = JSON.parse(
      text,
    ) as Subscription;
    const isFilter =
      filter.kind === "slots"
        ? filter.ranges.every(isSlotRange)
        : filter.prefixes.every((prefix) => typeof prefix === "string");
    const isPosition =
      from === null ||
      (typeof from.id === "string" && [from.offset, from.database].every(Number.isSafeInteger));
    if (!isFilter || !isPosition || typeof name !== "string") return null;
    const subscription = {
      filter,
      from,
      name,
      ...(hasIndexes === true && { hasIndexes }),
      ...(takesMessages === true && { takesMessages }),
    };
    return Array.isArray(takenNames) ? { ...subscription, takenNames } : subscription;
  } catch {
    // Invalid JSON, or a field is missing.
    return null;
  }
}

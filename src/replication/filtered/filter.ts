/**
 * A filtered replica follows some keys of another server and keeps a journal of its own. It asks by
 * `REPLCONF zerohop-filter <Subscription as JSON>` and PSYNC, and the source sends frames:
 *
 *   +COPY                                   drop the filter's keys; a full copy follows
 *   +PART <bytes> <keys so far>             commands that build keys of the copy
 *   +AT <bytes> <id> <offset> <database>    commands that bring the keys to this position
 *
 * The commands follow the line, and no transaction spans frames. An empty line is a heartbeat. The
 * heartbeat of the replica is `REPLCONF ACK <offset>`.
 *
 * Slots get their later changes on the same link. The link of a scope ends with its copy, and keeps
 * the source's log from there until the scope has joined its owner's stream (scope-protocol.ts).
 */

import { equalBytes, latin1Bytes } from "../../base/bytes.ts";
import { isSlotRange, type SlotRange } from "../../base/slot-ranges.ts";
import type { Position } from "../../commands/core/hosts/replication.ts";
import type { LibraryInfo } from "../../commands/core/hosts/scripting.ts";
import { ALL_KEYS, type KeyChoice, keysOfSlots } from "../../keyspace/key-choice.ts";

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
  if (filter.kind === "slots") return keysOfSlots(filter.ranges);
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

/** The keys of several groups of one quorum. */
export function choiceOfAll(filters: readonly PrefixFilter[]): KeyChoice {
  const taken = filters.flatMap(({ isInverse, prefixes }) => (isInverse ? [] : prefixes));
  const outside = filters.find(({ isInverse }) => isInverse);
  const prefixes = outside?.prefixes.filter((one) => !taken.includes(one)) ?? taken;
  if (outside !== undefined && prefixes.length === 0) return ALL_KEYS;
  return choiceOf({ kind: "prefixes", prefixes, isInverse: outside !== undefined });
}

export function isPosition({ database, id, offset }: Position): boolean {
  return typeof id === "string" && [offset, database].every(Number.isSafeInteger);
}

/** Null if the text is not a valid subscription. */
export function parseSubscription(text: string): Subscription | null {
  try {
    const { filter, from, hasIndexes, name, takenNames } = JSON.parse(text) as Subscription;
    const isFilter =
      filter.kind === "slots"
        ? filter.ranges.every(isSlotRange)
        : filter.prefixes.every((prefix) => typeof prefix === "string");
    if (!isFilter || (from !== null && !isPosition(from)) || typeof name !== "string") return null;
    const subscription = {
      filter,
      from,
      name,
      ...(hasIndexes === true && { hasIndexes }),
    };
    return Array.isArray(takenNames) ? { ...subscription, takenNames } : subscription;
  } catch {
    // Invalid JSON, or a field is missing.
    return null;
  }
}

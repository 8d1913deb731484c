/**
 * One stream carries the changes of all groups that a member follows from one owner, and what the
 * owner's clients publish. It opens like a filtered replica (filter.ts), with a `ScopeSubscription`.
 * The follower then sends `REPLCONF zerohop-scopes <request>`:
 *
 *   JOIN <Join[] as JSON>     these groups want the changes after their positions
 *   LEAVE <ticket>            this group wants no more
 *   ACK <offset> <tickets>    these groups have reached the offset
 *
 * A ticket names one join, so a frame in transit cannot be taken for one of a later join. The owner
 * sends:
 *
 *   +SCOPES <tickets>         the next frames have the changes of these groups
 *   +AT ... [!]<groups>       as in filter.ts, with the groups that change; "!" after a FLUSHALL
 *   +ASK                      acknowledge now. Otherwise the follower does so once a second, or
 *                             with `min-sync-replicas` after each frame.
 *   +CURRENT <ticket>         with `min-sync-replicas`: the frames so far hold every write from
 *                             before this join
 *   +STALE <ticket>           the group is out, and needs a copy
 *   +REFUSED <ticket>         the group is out, since this member does not lead its generation
 *
 * Lists are separated by commas. The stream reads the log at one place. If a group joins from an
 * earlier offset, the stream goes back for it, and the others are out of +SCOPES until it returns.
 */
import { isPosition, type Position } from "./filter.ts";
import type { Changes } from "./sieve.ts";

export const SCOPES_OPTION = "zerohop-scopes";

export type ScopeSubscription = {
  readonly member: string;
  /** The follower has had the messages up to this offset. */
  readonly heard: number;
};

export type Join = {
  readonly ticket: number;
  readonly group: number;
  /** The name by which the owner admits the group's follower. */
  readonly name: string;
  readonly from: Position;
};

export type Notice = {
  readonly kind: "SCOPES" | "ASK" | "CURRENT" | "STALE" | "REFUSED";
  readonly tickets: readonly number[];
};

export function parseList(text: string): number[] {
  return text === "" ? [] : text.split(",").map(Number);
}

export function parseNotice(line: string): Notice | null {
  const [, kind, tickets = ""] =
    /^\+(SCOPES|ASK|CURRENT|STALE|REFUSED) ?([\d,]*)$/.exec(line) ?? [];
  return kind === undefined ? null : { kind: kind as Notice["kind"], tickets: parseList(tickets) };
}

export function changesText({ groups, hasFlushedAll }: Changes): string {
  return groups.length === 0 ? "" : ` ${hasFlushedAll ? "!" : ""}${groups.join()}`;
}

export function parseChanges(text: string): Changes {
  const hasFlushedAll = text.startsWith("!");
  return { groups: parseList(hasFlushedAll ? text.slice(1) : text), hasFlushedAll };
}

/** Null if the text is not a valid subscription. */
export function parseScopeSubscription(text: string): ScopeSubscription | null {
  try {
    const { heard, member } = JSON.parse(text) as ScopeSubscription;
    return typeof member === "string" && Number.isSafeInteger(heard) ? { heard, member } : null;
  } catch {
    return null;
  }
}

/** Null if the text is not a list of valid joins. */
export function parseJoins(text: string): Join[] | null {
  try {
    const joins = JSON.parse(text) as Join[];
    const isJoin = ({ from, group, name, ticket }: Join): boolean =>
      [ticket, group].every(Number.isSafeInteger) && typeof name === "string" && isPosition(from);
    return joins.every(isJoin) ? joins : null;
  } catch {
    return null;
  }
}

/**
 * Whether this quorum member may run a command, based on the election groups of the written keys.
 */
import type { Args } from "../../base/args.ts";
import { type Command, LOCKS_QUEUED, LOCKS_SCRIPT } from "../../commands/core/command.ts";
import { FLAG_READONLY, FLAG_WRITE } from "../../commands/core/flags.ts";
import { KEY_RO, KeyList } from "../../commands/core/key-specs.ts";
import type { Session } from "../../commands/core/session.ts";
import { type GroupRow, isFenced, PRIMARY_GROUP } from "../../topology/group-map.ts";
import type { ThreadContext } from "../context.ts";
import { usesData } from "./sync-guard.ts";

const CROSSSCOPE = "CROSSSCOPE Keys in request belong to different writers";
const COPYING = "LOADING This member is copying the scope from its writer";
const keys = new KeyList();

/** The error reply, or null. For EXEC, all queued commands are checked. */
export function groupRefusal(
  context: ThreadContext,
  session: Session,
  command: Command,
  args: Args,
): string | null {
  const { commands, groups } = context;
  if (groups === null || session.isApplying) return null;
  if (command.locks !== LOCKS_QUEUED) return refusalOfOne(context, session, command, args);
  const { transaction } = session;
  for (let index = 0; index < transaction.count; index++) {
    const queued = commands.list[transaction.commands[index]!]!;
    const refusal = refusalOfOne(context, session, queued, transaction.request(index));
    if (refusal !== null) return refusal;
  }
  return null;
}

/**
 * Admits a script that may write as a write, since its reply may rest on a write that it has left
 * out. As in Redis, a follower runs it up to its first write. With scopes, its keys admit it.
 */
export function scriptRefusal(
  context: ThreadContext,
  session: Session,
  keyCount: number,
): string | null {
  const { groups, mustFinish, replication } = context;
  if (groups === null || session.isApplying || replication.primary !== null) return null;
  if (groups.isDivided && (keyCount > 0 || !groups.isOwn(PRIMARY_GROUP))) return null;
  return groups.admit(PRIMARY_GROUP, mustFinish);
}

/** Admits a request that has waited. Only a missing majority counts as a refusal. */
export function fencedRefusal(context: ThreadContext, session: Session, args: Args): string | null {
  const command = context.commands.resolve(args, 0);
  const refusal = command && groupRefusal(context, session, command, args);
  return isFenced(refusal) ? refusal : null;
}

export function isScopeRedirect(refusal: string): boolean {
  return refusal.startsWith("QUIESCED ") || refusal.startsWith("MISDIRECTED ");
}

/** With `min-sync-replicas`: whether this member is a follower for every key in the list. */
export function areFollowed(context: ThreadContext, list: KeyList, args: Args): boolean {
  for (let k = 0; k < list.count; k++) {
    const i = list.at[k]!;
    const group = context.groups!.groupOf(args.source(i), args.start[i]!, args.end[i]!);
    if (!context.syncGuard.follows(group)) return false;
  }
  return list.count > 0;
}

function refusalOfOne(
  context: ThreadContext,
  session: Session,
  command: Command,
  args: Args,
): string | null {
  const refusal = refusalOfOwners(context, session, command, args);
  if (refusal !== null && session.isHttp) return context.groups!.namingPrimary(refusal);
  const isGuarded = refusal === null && context.syncGuard.hasScopes && usesData(command);
  return isGuarded ? refusalOfSync(context, command, args) : refusal;
}

/** The `min-sync-replicas` error for a command, or null. Also checks keys that are only read. */
function refusalOfSync(context: ThreadContext, command: Command, args: Args): string | null {
  const { syncGuard } = context;
  const groups = context.groups!;
  const { flagBits, hasKeys, traits } = command;
  let refusal: string | null = null;
  if (hasKeys && !traits.readsByPattern) {
    keys.clear();
    command.keyPositions(args, keys);
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      const group = groups.groupOf(args.source(i), args.start[i]!, args.end[i]!);
      refusal ??= syncGuard.scopeRefusal(group);
    }
  } else if (!hasKeys && (flagBits & FLAG_WRITE) !== 0 && command.spec.writes !== "all keys") {
    refusal = syncGuard.scopeRefusal(PRIMARY_GROUP);
  } else if (!traits.onlyCounts) {
    for (let group = 0; group < groups.view.rows.length; group++)
      refusal ??= syncGuard.scopeRefusal(group);
  }
  return refusal;
}

/** Whether a client has needed the streams from other owners in this millisecond. */
function hasNeededStreams({ replicationStatus, store }: ThreadContext): boolean {
  return replicationStatus.get("streams_needed_at") === store.clock.unixMs;
}

/** Those streams are read in batches only while no client needs them. */
function needStreams(context: ThreadContext): void {
  if (hasNeededStreams(context)) return;
  context.replicationStatus.set("streams_needed_at", context.store.clock.unixMs);
}

function refusalOfOwners(
  context: ThreadContext,
  session: Session,
  command: Command,
  args: Args,
): string | null {
  const groups = context.groups!;
  const { flagBits } = command;
  const isWrite = (flagBits & FLAG_WRITE) !== 0;
  const { mustFinish } = session.server;
  if (!groups.isDivided) return isWrite ? groups.admit(PRIMARY_GROUP, mustFinish) : null;
  const looksFurther = command.hasKeys ? command.traits.readsByPattern : usesData(command);
  if (looksFurther || command.spec.group === "pubsub") needStreams(context);
  if (command.hasKeys) {
    const mayWrite =
      isWrite || (command.locks === LOCKS_SCRIPT && (flagBits & FLAG_READONLY) === 0);
    const isWhole = session.server.replication.tornGroups.length === 0;
    if (!mayWrite && isWhole && hasNeededStreams(context)) return null;
    keys.clear();
    command.keyPositions(args, keys);
    return refusalOfKeys(context, session, command, args, mayWrite);
  }
  if (!isWrite) return null;
  if (command.spec.writes !== "all keys") return groups.admit(PRIMARY_GROUP, mustFinish);
  if (groups.view.rows.every((_, group) => groups.admit(group, mustFinish) === null)) return null;
  return `ERR ${command.name.toUpperCase()} is not allowed while other members own scopes`;
}

function refusalOfKeys(
  context: ThreadContext,
  session: Session,
  command: Command,
  args: Args,
  mayWrite: boolean,
): string | null {
  const groups = context.groups!;
  const { rows } = groups.view;
  let written = -1;
  let isTorn = false;
  let refusal: string | null = null;
  for (let k = 0; k < keys.count; k++) {
    const i = keys.at[k]!;
    const group = groups.groupOf(args.source(i), args.start[i]!, args.end[i]!);
    isTorn ||= session.server.replication.tornGroups.includes(group);
    if (!rows[group]!.isOpen) needStreams(context);
    if (!mayWrite || !changesKey(command, keys.flags[k]!) || group === written) continue;
    if (written >= 0 && !isSameOwner(rows[group]!, rows[written]!)) return CROSSSCOPE;
    written = group;
    refusal ??= groups.admit(group, session.server.mustFinish);
  }
  if (refusal !== null) return refusal;
  if (isTorn) return COPYING;
  if (written >= 0) groups.noteWrite(session, written);
  return null;
}

function changesKey(command: Command, keyFlags: number): boolean {
  return (keyFlags & KEY_RO) === 0 || command.traits.changesReadKeys;
}

/**
 * Whether two election groups have the same owner. Also true if either has no owner, so that the
 * client gets that group's retryable error instead of -CROSSSCOPE.
 */
function isSameOwner(a: GroupRow, b: GroupRow): boolean {
  return a.owner === b.owner || a.owner === "" || b.owner === "";
}

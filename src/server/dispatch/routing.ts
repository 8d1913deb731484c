/**
 * Decides whether this node serves a request's keys. The check before locking lets migrating slots
 * pass. The check under the locks decides a migrating slot by which keys are present.
 */
import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_WRITE } from "../../commands/core/flags.ts";
import type { KeyList } from "../../commands/core/key-specs.ts";
import type { Session } from "../../commands/core/session.ts";
import { quote } from "../../config/quoting.ts";
import { CLUSTERDOWN_UNBOUND, CROSSSLOT } from "../../protocol/errors.ts";
import { redirectOf } from "../../topology/redirect.ts";
import { ROUTE_ASKING, ROUTE_FINISHING, ROUTE_FIRST_KEY } from "../../topology/route-bits.ts";
import { rowState, SLOT_NOBODY } from "../../topology/slot-map.ts";
import type { ThreadContext } from "../context.ts";

const LOGGED_KEY_BYTES = 256;

export function routingOf(session: Session, { routing }: Command): number {
  return session.isAsking ? routing | ROUTE_ASKING : routing;
}

/**
 * The error that redirects the client, or null. The first key's slot decides. If cross-slot
 * requests are refused, that error comes first, regardless of who owns the slots.
 */
export function redirectOfKeys(
  context: ThreadContext,
  session: Session,
  args: Args,
  keys: KeyList,
  routing: number,
): string | null {
  const { config, router } = context;
  if (router === null || session.node < 0 || keys.count === 0) return null;
  const slot = args.slot[keys.at[0]!]!;
  // All shard owners are in this process, so a transaction or script under way needs no redirect.
  const hasBegun = session.isNested || session.transaction.isOpen;
  if (config.ownersCrossSlot && hasBegun && router.isUp) return null;
  const isByFirstKey = (routing & ROUTE_FIRST_KEY) !== 0 && context.cluster !== null;
  if (!config.ownersCrossSlot && !isByFirstKey && !keys.areInOneSlot(args)) {
    if (rowState(router.slots[slot]!) === SLOT_NOBODY)
      return context.cluster?.refuse(session, slot, CLUSTERDOWN_UNBOUND) ?? CLUSTERDOWN_UNBOUND;
    if (context.isTalkative) logCrossSlot(context, args, keys);
    return CROSSSLOT;
  }
  return redirectOf(router, session, slot, routing | (context.mustFinish ? ROUTE_FINISHING : 0));
}

/** Whether this call is a write after which its script or transaction must run to the end. */
export function beginsWrites({ cluster }: ThreadContext, { flagBits, hasKeys }: Command): boolean {
  // In a cluster, a write without keys does not count: it is admitted even if the cluster is down.
  return (flagBits & FLAG_WRITE) !== 0 && (hasKeys || cluster === null);
}

/**
 * Logs the keys of a CROSSSLOT error. The reply cannot name them, since clients compare it with
 * Redis's.
 */
function logCrossSlot({ config, log }: ThreadContext, args: Args, keys: KeyList): void {
  const first = keys.at[0]!;
  const other = keys.at.find((i) => args.slot[i] !== args.slot[first])!;
  const where = (i: number): string => {
    const isShown = args.length(i) <= LOGGED_KEY_BYTES && !config.flag("hide-user-data-from-log");
    return `${isShown ? quote(args.text(i)) : `argument ${i}`} is in slot ${args.slot[i]}`;
  };
  log("verbose", `CROSSSLOT in ${args.lower(0)}: ${where(first)}, ${where(other)}`);
}

/**
 * Routes a group of requests, such as a transaction, that must all be served here or all be
 * refused. Use it under the locks, since it looks up the keys of a migrating slot.
 */
export class Route {
  private readonly context: ThreadContext;
  private readonly session: Session;
  private slot = -1;
  private routing = 0;
  private keys = 0;
  private here = 0;
  /**
   * A copy of the first key (as argument 1), to skip its repeats. Null once another key is seen.
   */
  private onlyKey: Args | null = null;

  constructor(context: ThreadContext, session: Session) {
    this.context = context;
    this.session = session;
  }

  /**
   * Adds a request's keys. Returns an error if it is certain regardless of later requests, or null.
   */
  add(args: Args, keys: KeyList, routing: number): string | null {
    const { context, session } = this;
    const { cluster } = context;
    // A command from a file or a primary was routed when it first ran.
    if (keys.count === 0 || session.node < 0) return null;
    const slot = args.slot[keys.at[0]!]!;
    const refusal = redirectOfKeys(context, session, args, keys, routing);
    if (refusal !== null) return refusal;
    if (!this.enter(slot)) return CROSSSLOT;
    this.routing |= routing;
    if (cluster?.isOpen(slot) !== true) return null;
    const db = context.store.databases[session.db]!;
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      if (this.onlyKey !== null && args.isSameAs(i, this.onlyKey, 1)) continue;
      this.onlyKey = this.keys++ === 0 ? args.keep(i) : null;
      if (db.find(args, i) !== 0) this.here++;
    }
    return null;
  }

  /** Like `add`, for a shard channel in argument 1. Its command redirects by itself. */
  addChannel(args: Args): string | null {
    const slot = keySlot(args.source(1), args.start[1]!, args.end[1]!);
    return this.context.config.ownersCrossSlot || this.enter(slot) ? null : CROSSSLOT;
  }

  private enter(slot: number): boolean {
    if (this.slot >= 0 && this.slot !== slot && !this.context.config.ownersCrossSlot) return false;
    this.slot = slot;
    return true;
  }

  /** The error for all the requests together, or null. */
  decide(): string | null {
    const { here, keys, routing, slot } = this;
    if (keys === 0) return null;
    return this.context.cluster!.decideOpen(this.session, slot, routing, here, keys - here);
  }
}

/** The redirect for a request whose only key is argument 1, or null. Its shard must be locked. */
export function lockedRedirectOfKey(
  context: ThreadContext,
  session: Session,
  args: Args,
  routing: number,
): string | null {
  const { cluster, router, store } = context;
  const slot = args.slot[1]!;
  const redirect = redirectOf(router!, session, slot, routing);
  if (redirect !== null || cluster === null || !cluster.isOpen(slot)) return redirect;
  const here = store.databases[session.db]!.find(args, 1) === 0 ? 0 : 1;
  return cluster.decideOpen(session, slot, routing, here, 1 - here);
}

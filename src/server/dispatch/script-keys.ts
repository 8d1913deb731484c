/**
 * Decides whether a call of a running script may touch its keys, declared or not. A script can
 * neither wait nor be redirected once it has started, so the call is refused instead.
 */
import type { Args } from "../../base/args.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_WRITE } from "../../commands/core/flags.ts";
import type { KeyList } from "../../commands/core/key-specs.ts";
import type { Session } from "../../commands/core/session.ts";
import { isKeyMigrating } from "../../keyspace/watch/migrating-keys.ts";
import { CROSSSLOT } from "../../protocol/errors.ts";
import { ROUTE_CHANNEL } from "../../topology/route-bits.ts";
import type { ThreadContext } from "../context.ts";
import { redirectOfKeys, routingOf } from "./routing.ts";

export const SCRIPT_CROSSSLOT =
  "ERR Script attempted to access keys that do not hash to the same slot";
const NON_LOCAL = "ERR Script attempted to access a non local key in a cluster node";
const INTERRUPTED = "TRYAGAIN This node stopped serving the slot before the script wrote anything";
const MIGRATING = "TRYAGAIN Script attempted to change an undeclared key that MIGRATE is sending";

/** Position of the first declared key in EVAL, FCALL and their variants. */
const FIRST_KEY = 3;

export class ScriptKeys {
  private readonly context: ThreadContext;
  private script: Args | null = null;
  private declared = 0;

  constructor(context: ThreadContext) {
    this.context = context;
  }

  /** A script starts with this request, which declares `declared` keys. */
  begin(script: Args, declared: number): void {
    this.script = script;
    this.declared = declared;
  }

  /** The error for a call with these keys, or null. Their shards are locked. */
  refusal(session: Session, command: Command, args: Args, keys: KeyList): string | null {
    const { cluster, store } = this.context;
    const isWrite = (command.flagBits & FLAG_WRITE) !== 0;
    // Refuse a write without keys, such as FLUSHALL, while any slot is being handed over.
    if (keys.count === 0) return isWrite && cluster?.isHeld ? NON_LOCAL : null;
    const redirect = redirectOfKeys(this.context, session, args, keys, routingOf(session, command));
    if (redirect === CROSSSLOT) return SCRIPT_CROSSSLOT;
    if (redirect !== null)
      return this.isInterrupted(args.slot[keys.at[0]!]!) ? INTERRUPTED : NON_LOCAL;
    const db = store.databases[session.db]!;
    const mayHaveMoved = session.node >= 0 && (command.routing & ROUTE_CHANNEL) === 0;
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      const slot = args.slot[i]!;
      if (cluster?.isHeld?.(slot)) return NON_LOCAL;
      // In a slot that is moving, a missing key may be on the other node.
      const isOpen = mayHaveMoved && cluster?.isOpen(slot) === true;
      if (isOpen && db.find(args, i) === 0 && !this.isDeclared(args, i)) return NON_LOCAL;
      if (isWrite && isKeyMigrating(db, args, i)) return MIGRATING;
    }
    return null;
  }

  /**
   * Whether the client may safely retry after this node stopped serving `slot`: it is the slot of
   * the script's first declared key, and the script has written nothing.
   */
  private isInterrupted(slot: number): boolean {
    const { cluster, mustFinish } = this.context;
    return (
      cluster !== null && !mustFinish && this.declared > 0 && slot === this.script!.slot[FIRST_KEY]
    );
  }

  /** Whether key `i` is declared, and so was routed to this node when the script started. */
  private isDeclared(args: Args, i: number): boolean {
    for (let k = 0; k < this.declared; k++) {
      if (args.isSameAs(i, this.script!, FIRST_KEY + k)) return true;
    }
    return false;
  }
}

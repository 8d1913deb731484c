/**
 * A command as the server uses it: everything derived from its spec, computed once at the start.
 *
 * The constructor sets every field, so all commands share one hidden class. `runSession` and
 * `runData` both always exist, so a caller that has checked `locks` needs no other test. The one
 * that does not apply throws.
 */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { ANY_SHARE, type KeyWrite } from "../../keyspace/hooks.ts";
import { Reply } from "../../protocol/reply.ts";
import {
  ROUTE_ASKING,
  ROUTE_CHANNEL,
  ROUTE_FIRST_KEY,
  ROUTE_IMPORT,
  ROUTE_MIGRATE,
  ROUTE_WRITES,
} from "../../topology/route-bits.ts";
import { counted, replaceReply } from "./counted-handler.ts";
import {
  categoryBitsOf,
  FLAG_BLOCKING,
  FLAG_FAST,
  FLAG_MOVABLE_KEYS,
  FLAG_PROTECTED,
  FLAG_SLOW_CLOCK,
  flagBitsOf,
} from "./flags.ts";
import type { KeySpec } from "./grammar.ts";
import { arityOf } from "./grammar.ts";
import type { KeyFinder, KeyList } from "./key-specs.ts";
import { deriveKeySpecs, findKeys, KEYS_FOUND, keyFlagBitsOf, plainRangeOf } from "./key-specs.ts";
import type { Session } from "./session.ts";
import {
  type CursorCommand,
  type DataCommand,
  type EachCommand,
  type GroupedCommand,
  type SessionCommand,
  SHORT_CALL_WORDS,
} from "./spec.ts";
import { NO_TRAITS, type Traits } from "./traits.ts";

export const LOCKS_NONE = 0;
/** The shards of the keys. */
export const LOCKS_KEYS = 1;
/** The shard of the one slot that the arguments point to: ask `slotOf`. */
export const LOCKS_CURSOR = 2;
/** Every shard, one after another. */
export const LOCKS_EACH = 3;
/** Every shard at once. */
export const LOCKS_ALL = 4;
/** Depends on the arguments: ask `locksFor`. */
export const LOCKS_DYNAMIC = 5;
/** A container: it is never run. */
export const LOCKS_CONTAINER = 6;
/** The locks of the queued commands: EXEC. */
export const LOCKS_QUEUED = 7;
/** The shards of the keys, and any other that a script touches: EVAL, FCALL. */
export const LOCKS_SCRIPT = 8;

const LOCKS_BY_NAME = {
  none: LOCKS_NONE,
  keys: LOCKS_KEYS,
  cursor: LOCKS_CURSOR,
  each: LOCKS_EACH,
  all: LOCKS_ALL,
  container: LOCKS_CONTAINER,
  queued: LOCKS_QUEUED,
  script: LOCKS_SCRIPT,
} as const;

const REPLACING: ReadonlySet<string> = new Set(["OW", "RM", "variable_flags"]);

let droppedReply: Reply | null = null;

export class Command implements KeyWrite {
  /** Dense: index into statistics rows and the table's list. Containers count too. */
  readonly id: number;
  /** As Redis writes it: "get", "client|list". */
  readonly name: string;
  readonly spec: GroupedCommand;
  /** The words of a call, including the name. Negative means at least that many. */
  readonly arity: number;
  readonly flagBits: number;
  readonly categoryBits: number;
  /** The ROUTE_* bits that redirections depend on. */
  readonly routing: number;
  /** One of the LOCKS constants. */
  readonly locks: number;
  /** Positions of the keys in plain form; 0 where there are none or they need `keyPositions`. */
  readonly keyFirst: number;
  /** Negative: counted from the end of the arguments. */
  readonly keyLast: number;
  readonly keyStep: number;
  /** The only key is always argument 1, and only its shard is locked. */
  readonly oneKeyAtOne: boolean;
  /** Like `oneKeyAtOne`, with no further check before it runs: the dispatcher's fast path. */
  readonly isDirect: boolean;
  /** It may use keys that its keys have links to. */
  readonly followsLinks: boolean;
  /** Every call is recorded with its time. Other commands are sampled: see `mayBeSlow`. */
  readonly isAlwaysTimed: boolean;
  readonly #boundedWords: number;
  readonly #mayBeSlow: ((args: Args) => boolean) | null;
  /** SUBSCRIBE, UNSUBSCRIBE and their forms for patterns and shard channels. */
  readonly changesSubscriptions: boolean;
  readonly traits: Traits;
  /** Some argument is, or may be, a key. */
  readonly hasKeys: boolean;
  readonly keySpecs: readonly KeySpec[];
  /** Its purpose may be to replace or remove a key, whatever the type, as SET and DEL do. */
  readonly replacesKeys: boolean;
  /** Its time is documented as constant, so the statistics that check this include it. */
  readonly isBounded: boolean;
  readonly container: Command | null;
  /** By lower-case name without the container, in the order of the specs. */
  readonly subcommands: Map<string, Command>;
  readonly #runSession: SessionCommand["run"];
  readonly #runData: DataCommand["run"];
  readonly each: EachCommand | null;
  readonly slotOf: CursorCommand["slotOf"];
  readonly #locksOf: ((args: Args) => "none" | "keys" | "all") | null;
  readonly #keyFlagBits: Int32Array;
  readonly #findKeys: KeyFinder | null;
  readonly #hasOnlyFirstKey: boolean;

  constructor(id: number, spec: GroupedCommand, container: Command | null) {
    const words = spec.name.split(" ").length;
    const args = spec.args ?? [];
    const keySpecs = spec.keys ?? deriveKeySpecs(words, args);
    const range = plainRangeOf(keySpecs);
    this.id = id;
    this.name = spec.name.toLowerCase().replace(" ", "|");
    this.spec = spec;
    this.arity = spec.arity ?? (spec.locks === "container" ? -2 : arityOf(words, args));
    this.flagBits = flagBitsOf(spec.flags) | (range.movable ? FLAG_MOVABLE_KEYS : 0);
    this.traits = spec.traits === undefined ? NO_TRAITS : { ...NO_TRAITS, ...spec.traits };
    this.routing =
      (spec.flags.includes("write") ? ROUTE_WRITES : 0) |
      (spec.flags.includes("asking") ? ROUTE_ASKING : 0) |
      (spec.flags.includes("pubsub") ? ROUTE_CHANNEL : 0) |
      (spec.routesByFirstKey ? ROUTE_FIRST_KEY : 0) |
      (this.traits.imports ? ROUTE_IMPORT : 0) |
      (this.traits.migrates ? ROUTE_MIGRATE : 0);
    this.categoryBits = categoryBitsOf(
      spec.locks === "container" ? null : spec.group,
      this.flagBits,
      spec.categories ?? [],
    );
    this.locks = typeof spec.locks === "function" ? LOCKS_DYNAMIC : LOCKS_BY_NAME[spec.locks];
    this.keyFirst = range.first;
    this.keyLast = range.last;
    this.keyStep = range.step;
    this.oneKeyAtOne =
      spec.locks === "keys" && range.first === 1 && range.last === 1 && !range.movable;
    this.followsLinks = spec.links !== undefined;
    this.isDirect =
      this.oneKeyAtOne && !this.followsLinks && (this.flagBits & FLAG_PROTECTED) === 0;
    this.isAlwaysTimed =
      (this.flagBits & (FLAG_SLOW_CLOCK | FLAG_BLOCKING)) !== 0 ||
      (this.locks !== LOCKS_KEYS && (this.flagBits & FLAG_FAST) === 0);
    this.#boundedWords =
      spec.boundedWords ?? ((this.flagBits & FLAG_FAST) === 0 ? 0 : SHORT_CALL_WORDS);
    this.#mayBeSlow = spec.mayBeSlow ?? null;
    this.changesSubscriptions = spec.name.endsWith("SUBSCRIBE");
    this.keySpecs = keySpecs;
    this.hasKeys =
      spec.findKeys !== undefined || keySpecs.some(({ flags }) => !flags.includes("not_key"));
    this.replacesKeys = keySpecs.some(({ flags }) => flags.some((flag) => REPLACING.has(flag)));
    this.isBounded = /^O\(1\)(?! for each )/.test(spec.complexity);
    this.container = container;
    this.subcommands = new Map();
    this.#runSession =
      spec.locks === "none" ? spec.run : "runSession" in spec ? spec.runSession : notThisWay;
    const run = "run" in spec && spec.locks !== "none" ? spec.run : notThisWay;
    const isCounted = run !== notThisWay && spec.needsWorkingMemory !== false;
    this.#runData = isCounted ? counted(run) : run;
    this.each = spec.locks === "each" ? spec : null;
    this.slotOf = spec.locks === "cursor" ? spec.slotOf : notThisWay;
    this.#locksOf = typeof spec.locks === "function" ? spec.locks : null;
    this.#keyFlagBits = new Int32Array(keySpecs.map(({ flags }) => keyFlagBitsOf(flags)));
    this.#findKeys = spec.findKeys ?? ("findLockKeys" in spec ? spec.findLockKeys : null);
    this.#hasOnlyFirstKey =
      this.oneKeyAtOne && this.hasKeys && keySpecs.length === 1 && this.#findKeys === null;
  }

  /** Runs a handler that locks nothing. A `Refusal` becomes the reply. */
  runSession(session: Session, args: Args, reply: Reply): void {
    const mark = reply.length;
    try {
      this.#runSession(session, args, reply);
    } catch (thrown) {
      replaceReply(reply, mark, thrown);
    }
  }

  /** Like `runSession`, under the command's locks. */
  runData(db: Database, args: Args, reply: Reply, session: Session): void {
    const mark = reply.length;
    try {
      this.#runData(db, args, reply, session);
    } catch (thrown) {
      replaceReply(reply, mark, thrown);
    }
  }

  /** Whether the work of this call may grow with the data, or with a count that it names. */
  mayBeSlow(args: Args): boolean {
    if (args.count <= this.#boundedWords) return false;
    return this.#mayBeSlow === null || args.count > SHORT_CALL_WORDS || this.#mayBeSlow(args);
  }

  copiedShare(db: Database, args: Args, i: number, p: number): number {
    const { copiedShare } = this.spec;
    if (copiedShare === undefined) return this.mayBeSlow(args) ? ANY_SHARE : 0;
    droppedReply ??= new Reply();
    const share = i === 1 ? copiedShare(db, args, p, droppedReply) : 0;
    droppedReply.discard();
    return share;
  }

  /** True if the arity allows `count` words, including the name. */
  takes(count: number): boolean {
    return this.arity >= 0 ? count === this.arity : count >= -this.arity;
  }

  /** It locks the keys from `keyFirst` to `keyLast`, and nothing else but their links. */
  get locksFixedKeys(): boolean {
    const isMovable = "findLockKeys" in this.spec || (this.flagBits & FLAG_MOVABLE_KEYS) !== 0;
    return this.locks === LOCKS_KEYS && !isMovable && this.keyFirst > 0;
  }

  /** The lock set of this call: `locks`, resolved where it depends on the arguments. */
  locksFor(args: Args): number {
    return this.#locksOf === null ? this.locks : LOCKS_BY_NAME[this.#locksOf(args)];
  }

  /**
   * Appends the keys of the call that starts at `args[base]` to `out`, and returns how many. A
   * malformed call has none; its handler replies with the error.
   */
  keyPositions(args: Args, out: KeyList, base = 0): number {
    const before = out.count;
    this.findKeysOf(args, out, base);
    return out.count - before;
  }

  /** Like `keyPositions`, but returns KEYS_FOUND or KEYS_UNKNOWN. */
  findKeysOf(args: Args, out: KeyList, base: number): number {
    if (this.#hasOnlyFirstKey && args.count > base + 1) {
      out.push(base + 1, this.#keyFlagBits[0]!);
      return KEYS_FOUND;
    }
    if (this.#findKeys === null) {
      return findKeys(this.keySpecs, this.#keyFlagBits, args, base, out);
    }
    this.#findKeys(args, base, out);
    return KEYS_FOUND;
  }
}

function notThisWay(): never {
  throw new Error("a command was run in a way that its lock set does not allow");
}

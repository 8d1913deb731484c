/**
 * The state of one command on time series, which each database uses again. A change to a series and
 * to the destinations of its rules ends in `commit`, or is undone as a whole by `rollBack`.
 */
import type { Args } from "../../base/args.ts";
import { reasonOf, refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import { LINKED, LinkedKeys } from "../../keyspace/indexes/linked-keys.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { makeValue } from "../../keyspace/values/large-value.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { OOM, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { TIME_SERIES } from "../../structures/record.ts";
import type { Session } from "../core/session.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";
import { addKey } from "./blocks.ts";
import { rows } from "./rows.ts";
import { HEAD_UNITS, Series } from "./series.ts";
import { UndoLog } from "./undo-log.ts";

const NO_KEY = dataError("ERR TSDB: the key does not exist");
export const OTHER_TYPE: string = dataError(`ERR ${WRONGTYPE}`);

type Key = readonly [args: Args, i: number];

export class Call {
  readonly db: Database;
  readonly log: UndoLog;
  /** The series that the command is about, and one that it has a link to. */
  readonly own: Series;
  readonly peer: Series;
  /** Valid until the change ends. */
  readonly keys: LinkedKeys;
  readonly #created: Key[] = [];
  readonly #changed: { readonly key: Args; readonly event: string }[] = [];

  constructor(db: Database) {
    this.db = db;
    this.log = new UndoLog(db);
    this.own = new Series(db.store.heap, this.log);
    this.peer = new Series(db.store.heap, this.log);
    this.keys = new LinkedKeys(db.store);
  }

  /** Opens record `p` of key `i`. Refuses the command unless that is a series. */
  open(args: Args, i: number, p: number, into: Series = this.own): Series {
    const { db } = this;
    if (p === 0) refuse(NO_KEY);
    if (db.kindOf(p) !== TIME_SERIES) refuse(OTHER_TYPE);
    return into.open(db.blockOf(p), db.store.shardOf(args.slot[i]!), args, i);
  }

  /** Opens the series that a text names as `peer`; null if there is none. */
  openPeer(text: number): Series | null {
    const { db } = this;
    const key = addKey(db.store.heap, text, this.keys);
    db.keepIfDue(key, LINKED);
    const p = db.find(key, LINKED);
    return p !== 0 && db.kindOf(p) === TIME_SERIES ? this.open(key, LINKED, p, this.peer) : null;
  }

  /** Must precede a change to a key that the request does not name. `event` may be empty. */
  willChange(key: Args, event: string): void {
    const { db } = this;
    const p = db.findStored(key, LINKED);
    if (p !== 0) db.touch(p);
    db.store.kept.keep(db.index, key, LINKED);
    this.#changed.push({ key, event });
  }

  /** Stores a series without settings under key `i`, which does not exist. */
  create(args: Args, i: number, into: Series): Series {
    const { db } = this;
    const shard = db.store.shardOf(args.slot[i]!);
    const head = makeValue(db.store.heap, shard, TIME_SERIES, HEAD_UNITS) || refuse(OOM);
    if (db.writer.writeValue(args, i, db.find(args, i), head, NO_EXPIRY_MS) === 0) {
      db.dropUnlinked(shard, head);
      refuse(OOM);
    }
    this.#created.push([args, i]);
    return into.open(head, shard, args, i);
  }

  /** Reports the keys of `willChange`. The caller then reports those that the request names. */
  commit(): void {
    this.log.commit();
    for (let n = 0; n < this.#changed.length; n++) {
      const { key, event } = this.#changed[n]!;
      this.db.changes.secondKey(event, key, LINKED);
    }
    this.#end();
  }

  /** Also ends a read. */
  rollBack(): void {
    this.log.rollBack();
    for (let n = 0; n < this.#created.length; n++) {
      const [args, i] = this.#created[n]!;
      this.db.remove(args, i, this.db.findStored(args, i));
    }
    this.#end();
  }

  #end(): void {
    if (this.#created.length > 0) this.#created.length = 0;
    if (this.#changed.length > 0) this.#changed.length = 0;
    this.own.args = this.peer.args = null;
    this.keys.clear();
  }
}

const calls: WeakMap<Database, Call> = new WeakMap();

export function callOf(db: Database): Call {
  let call = calls.get(db);
  if (call === undefined) calls.set(db, (call = new Call(db)));
  return call;
}

/** The handler may `refuse`. A change that it has not committed is undone. */
export function seriesCommand(
  meta: CommandMeta & { locks?: "all" },
  run: (call: Call, args: Args, reply: Reply, session: Session) => void,
): CommandSpec {
  return {
    locks: "keys",
    ...meta,
    flags: [...meta.flags, "module"],
    run(db: Database, args: Args, reply: Reply, session: Session) {
      const call = callOf(db);
      try {
        run(call, args, reply, session);
      } catch (thrown) {
        rows.clear();
        reply.error(reasonOf(thrown));
      }
      call.rollBack();
    },
  };
}

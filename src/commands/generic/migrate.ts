/**
 * MIGRATE: sends keys to another server and deletes them here once it has them. Meanwhile those
 * keys are read-only; other keys are unaffected.
 */

import type { Args } from "../../base/args.ts";
import { tryClaim } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import { freeKey, holdKey, isKeyMigrating } from "../../keyspace/watch/migrating-keys.ts";
import { NOT_AN_INTEGER, OOM, oneLine, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { requestBytes } from "../../protocol/request.ts";
import {
  block,
  display,
  int,
  key,
  multiple,
  oneOf,
  opt,
  since,
  str,
  token,
} from "../core/grammar.ts";
import type { PeerAnswer } from "../core/hosts/generic.ts";
import type { ReplicationView } from "../core/hosts/replication.ts";
import { KEY_ACCESS, KEY_RW, KeyList, keyFlagBitsOf } from "../core/key-specs.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { soonUnderShard } from "../core/under-shard.ts";
import { payloadOf } from "./dump.ts";
import { goesInPieces, Pieces } from "./migrate-pieces.ts";

const KEY = 3;
const OPTIONS = 6;
const DEFAULT_TIMEOUT_MS = 1000;
const FLAGS = ["RW", "access", "delete"] as const;
const FLAG_BITS: number = keyFlagBitsOf(FLAGS) | KEY_ACCESS | KEY_RW;
const NOT_WITH_KEYS =
  "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string";
const NOT_NESTED = "ERR MIGRATE is not allowed in transactions and scripts";
const DEMOTED = "READONLY The keys are being handed to another primary, and were not removed";

type Options = {
  readonly host: string;
  readonly port: number;
  readonly database: number;
  readonly timeoutMs: number;
  readonly isCopy: boolean;
  isReplacing: boolean;
  readonly auth: readonly Uint8Array[];
};

/** A key in flight, and the version sent. If `command` is null, it is sent in pieces. */
type Sent = { readonly args: Args; readonly version: number; readonly command: Uint8Array | null };

/** The one key of argument 3 or, where that is empty, those after KEYS. */
function findKeys(args: Args, base: number, out: KeyList): void {
  let first = base + KEY;
  let last = first;
  for (let i = base + OPTIONS; i < args.count; i++) {
    if (args.is(i, "AUTH")) i++;
    else if (args.is(i, "AUTH2")) i += 2;
    else if (args.is(i, "KEYS") && args.length(base + KEY) === 0) {
      first = i + 1;
      last = args.count - 1;
      break;
    }
  }
  for (let i = first; i <= last; i++) out.push(i, FLAG_BITS);
}

/** The options, or the error. */
function readOptions(args: Args): Options | string {
  let [isCopy, isReplacing] = [false, false];
  let auth: Uint8Array[] = [];
  for (let i = OPTIONS; i < args.count; i++) {
    const left = args.count - 1 - i;
    if (args.is(i, "COPY")) {
      isCopy = true;
    } else if (args.is(i, "REPLACE")) {
      isReplacing = true;
    } else if (args.is(i, "AUTH") && left > 0) {
      auth = [args.take(++i)];
    } else if (args.is(i, "AUTH2") && left > 1) {
      auth = [args.take(++i), args.take(++i)];
    } else if (args.is(i, "KEYS")) {
      if (args.length(KEY) !== 0) return NOT_WITH_KEYS;
      break;
    } else {
      return SYNTAX_ERROR;
    }
  }
  const timeout = args.integer(5);
  const database = args.integer(4);
  if (timeout === null || database === null) return NOT_AN_INTEGER;
  const timeoutMs = timeout > 0 ? timeout : DEFAULT_TIMEOUT_MS;
  // Redis parses the port leniently, as C does, and fails only on connecting.
  const port = args.integer(2) ?? 0;
  return { host: args.text(1), port, database, timeoutMs, isCopy, isReplacing, auth };
}

class Migration {
  private readonly session: Session;
  private readonly db: Database;
  private readonly options: Options;
  private readonly answer: (write: (reply: Reply) => void) => void;
  /** The replication state when the migration began. */
  private readonly replication: Pick<ReplicationView, "primary" | "previousId">;
  private error: string | null = null;

  constructor(session: Session, db: Database, options: Options) {
    this.session = session;
    this.db = db;
    this.options = options;
    this.answer = session.hold();
    const { previousId, primary } = session.server.replication;
    this.replication = { previousId, primary };
  }

  /**
   * Whether a key may still be moved. After a failover begins, its deletion would not reach the new
   * primary. The caller holds the shard lock.
   */
  private mayMove({ buffer, slot }: Args): boolean {
    const { cluster, replication, groups } = this.session.server;
    const { previousId, primary } = this.replication;
    const isPrimaryStill = replication.primary === null && replication.previousId === previousId;
    const isWritable =
      (primary !== null || isPrimaryStill) &&
      replication.failover === "no-failover" &&
      (cluster === null || cluster.takesWrites(slot[1]!)) &&
      (groups === null || groups.mayWrite(groups.groupOf(buffer, 0, buffer.length)));
    if (!isWritable) this.error = DEMOTED;
    return isWritable;
  }

  /** The small keys go first, all at once; then the large ones, one after another. */
  send(all: readonly Sent[]): void {
    const { db, options } = this;
    const { server } = this.session;
    const small = all.filter(({ command }) => command !== null);
    const later = all.filter(({ command }) => command === null);
    const sent = small.length > 0 ? small : later.splice(0, 1);
    const done = (found: PeerAnswer): void => this.done(sent, later, found);
    const refused = (): void => this.sendWhole(sent[0]!, later);
    const mayMove = (): boolean => this.mayMove(sent[0]!.args);
    const commands = small.map(({ command }) => command!);
    if (small.length > 0) server.services.peers.ask({ ...options, commands }, done);
    else new Pieces({ ...sent[0]!, server, db, target: options, done, refused, mayMove }).begin();
  }

  /** The fallback for a key that could not be sent in pieces. */
  private sendWhole({ args }: Sent, again: Sent[]): void {
    const { db, options, session } = this;
    soonUnderShard(session.server, db.store.shardOf(args.slot[1]!), () => {
      freeKey(db, args, 1);
      const p = this.mayMove(args) ? db.find(args, 1) : 0;
      const whole = p === 0 ? null : prepareWhole(db, args, 1, p, options, session);
      if (whole !== null) again.push(whole);
      else if (p !== 0) this.error = OOM;
      session.server.services.peers.soon(() => this.end(again));
    });
  }

  private done(sent: readonly Sent[], again: Sent[], { failed, lines }: PeerAnswer): void {
    const { db, session } = this;
    const refusal = lines.find((line) => line !== "+OK");
    if (refusal !== undefined) {
      this.error = `ERR Target instance replied with error: ${refusal.slice(1)}`;
    } else if (failed !== null) {
      const where = failed === "connecting" ? "to the client" : "to target instance";
      this.error = `IOERR error or timeout ${failed} ${where}`;
    }
    let left = sent.length;
    for (const [i, one] of sent.entries()) {
      const isThere = lines[i] === "+OK";
      soonUnderShard(session.server, db.store.shardOf(one.args.slot[1]!), () => {
        this.letGo(one, isThere, again);
        // Defer the reply: it runs the client's next commands, which take their own locks.
        if (--left === 0) session.server.services.peers.soon(() => this.end(again));
      });
    }
  }

  /** The shard is locked. */
  private letGo(one: Sent, isThere: boolean, again: Sent[]): void {
    const { db, options, session } = this;
    const version = freeKey(db, one.args, 1);
    if (isThere && !options.isCopy && this.mayMove(one.args)) {
      const p = db.find(one.args, 1);
      if (p !== 0 && version === one.version) {
        db.moveAway(one.args, 1, p);
      } else if (p !== 0) {
        // A writer that does not wait for migrating keys changed it, so the copy sent is stale.
        const next = prepare(db, one.args, 1, p, { ...options, isReplacing: true }, session);
        if (next !== null) again.push(next);
      }
    }
  }

  private end(again: readonly Sent[]): void {
    this.session.server.services.shards.resumeAll();
    if (again.length > 0) {
      this.send(again);
      return;
    }
    this.answer((reply) => {
      this.db.store.needsCommit = true;
      if (this.error === null) reply.ok();
      else reply.error(oneLine(this.error));
    });
  }
}

/** Holds a key, to be sent whole or in pieces; null if out of memory. */
function prepare(
  db: Database,
  args: Args,
  i: number,
  p: number,
  options: Options,
  session: Session,
): Sent | null {
  const { cluster } = session.server;
  const slot = args.slot[i]!;
  const isMigrating = cluster?.isOpen(slot) === true && cluster.isOfShard(slot);
  if (!isMigrating || options.isCopy || !goesInPieces(db, p))
    return prepareWhole(db, args, i, p, options, session);
  const kept = args.keep(i);
  const version = holdKey(db, kept, 1);
  return version < 0 ? null : { args: kept, version, command: null };
}

/** Holds a key and builds the command that recreates it; null if out of memory. */
function prepareWhole(
  db: Database,
  args: Args,
  i: number,
  p: number,
  { isReplacing }: Options,
  { server }: Session,
): Sent | null {
  const kept = args.keep(i);
  const payload = payloadOf(db, p);
  // The claim adds up the short payloads of many keys.
  if (payload === null || !tryClaim(payload.length)) return null;
  const expiry = db.expiryOf(p);
  const leftMs = expiry === 0 ? 0 : Math.max(1, expiry - db.store.now);
  const version = holdKey(db, kept, 1);
  if (version < 0) return null;
  const name = server.cluster === null ? "RESTORE" : "RESTORE-ASKING";
  const words = [name, kept.buffer, String(leftMs), payload];
  const command = requestBytes(isReplacing ? [...words, "REPLACE"] : words);
  return { args: kept, version, command };
}

const keys = new KeyList();

function migrate(db: Database, args: Args, reply: Reply, session: Session): void {
  const options = readOptions(args);
  if (typeof options === "string") {
    reply.error(options);
    return;
  }
  if (!session.mayBlock) {
    reply.error(NOT_NESTED);
    return;
  }
  const sent: Sent[] = [];
  keys.clear();
  findKeys(args, 0, keys);
  for (let k = 0; k < keys.count; k++) {
    const i = keys.at[k]!;
    const p = db.findRead(args, i);
    // Other MIGRATEs have released these keys, so a key that is still migrating is a duplicate.
    if (p === 0 || isKeyMigrating(db, args, i)) continue;
    const one = prepare(db, args, i, p, options, session);
    if (one === null) {
      for (const { args: kept } of sent) freeKey(db, kept, 1);
      reply.error(OOM);
      return;
    }
    sent.push(one);
  }
  if (sent.length === 0) reply.simple("NOKEY");
  else new Migration(session, db, options).send(sent);
}

export const MIGRATE: CommandSpec = {
  name: "MIGRATE",
  since: "2.6.0",
  complexity: "O(N) for N bytes of values, on both servers and on the network.",
  summary: "Sends keys to another server and, unless COPY is given, removes them here.",
  flags: ["write"],
  traits: { migrates: true },
  categories: ["dangerous"],
  args: [
    str("host"),
    int("port"),
    oneOf("key-selector", key(FLAGS, { keySpec: 0 }), token("", "empty-string")),
    int("destination-db"),
    int("timeout"),
    opt(since("3.0.0", token("COPY"))),
    opt(since("3.0.0", token("REPLACE"))),
    opt(
      oneOf(
        "authentication",
        since("4.0.7", display("password", token("AUTH", str("auth")))),
        since("6.0.0", token("AUTH2", block("auth2", str("username"), str("password")))),
      ),
    ),
    opt(
      since(
        "3.0.6",
        token("KEYS", display("key", multiple(key(FLAGS, { name: "keys", keySpec: 1 })))),
      ),
    ),
  ],
  keys: [
    {
      flags: FLAGS,
      begin: { type: "index", index: KEY },
      find: { type: "range", last: 0, step: 1, limit: 0 },
    },
    {
      flags: [...FLAGS, "incomplete"],
      begin: { type: "keyword", keyword: "KEYS", from: -2 },
      find: { type: "range", last: -1, step: 1, limit: 0 },
    },
  ],
  findKeys,
  tips: ["nondeterministic_output"],
  history: [
    ["3.0.0", "Takes `COPY` and `REPLACE`."],
    ["3.0.6", "Moves several keys with `KEYS`."],
    ["4.0.7", "Logs in with `AUTH`."],
    ["6.0.0", "Logs in as a named user with `AUTH2`."],
  ],
  hidden(args) {
    for (let i = OPTIONS; i < args.count; i++) {
      if (args.is(i, "AUTH")) return [i + 1];
      if (args.is(i, "AUTH2")) return [i + 1, i + 2];
    }
    return [];
  },
  locks: "keys",
  differs:
    "Others are served meanwhile; writes to its keys and scripts that may write wait. Not in transactions.",
  run: migrate,
};

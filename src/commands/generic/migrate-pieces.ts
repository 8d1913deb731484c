/**
 * Sends a large value of a migrating slot in pieces, so that neither node stalls. The copy grows
 * under a temporary name with a short TTL, and gets the key's name in one step once it is whole.
 */

import type { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { type Database, SAVED } from "../../keyspace/database.ts";
import { beginValue } from "../../keyspace/snapshot/save-key.ts";
import { heldVersion } from "../../keyspace/watch/migrating-keys.ts";
import { Rebuilder } from "../../protocol/rebuild.ts";
import { requestBytes } from "../../protocol/request.ts";
import { writeKey } from "../../rdb/file.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { tagOf } from "../../topology/slot-tags.ts";
import type { PeerAnswer, PeerRequest } from "../core/hosts/generic.ts";
import type { Server } from "../core/session.ts";
import { soonUnderShard } from "../core/under-shard.ts";

const WHOLE_ELEMENTS_MAX = 2048;
const UNFINISHED_MS = "60000";
const COUNTERS: Readonly<Record<string, string>> = {
  hash: "HLEN",
  list: "LLEN",
  set: "SCARD",
  stream: "XLEN",
  zset: "ZCARD",
};
const SENT: PeerAnswer = { lines: ["+OK"], failed: null };
/**
 * The script checks the copy's length, since the target may have expired or evicted it between
 * pieces. An importing slot refuses multi-key commands unless all keys exist, so the script
 * declares only one key, and sets it before RENAME.
 */
const FINISH = `
local key, copy, counter, length, ms, replace = KEYS[1], unpack(ARGV)
if redis.call(counter, copy) ~= tonumber(length) then return {err = 'ERR incomplete'} end
if ms == '0' then redis.call('PERSIST', copy) else redis.call('PEXPIRE', copy, ms) end
if replace == '1' then redis.call('UNLINK', key) end
if not redis.call('SET', key, '', 'NX') then return {err = 'BUSYKEY'} end
local reply = redis.pcall('RENAME', copy, key)
if reply.err then redis.call('UNLINK', key) end
return reply`;

export function goesInPieces(db: Database, p: number): boolean {
  const type = db.typeOf(p);
  return (
    type.name in COUNTERS && type.length(db, p) > WHOLE_ELEMENTS_MAX && db.elementsDue(p) === 0
  );
}

export type PiecesPlan = {
  readonly server: Server;
  readonly db: Database;
  /** Argument 1 is the key, which is held at `version`. */
  readonly args: Args;
  readonly version: number;
  readonly target: Omit<PeerRequest, "commands"> & { readonly isReplacing: boolean };
  /** Receives the reply that a single RESTORE would get. The caller then checks the version. */
  done(answer: PeerAnswer): void;
  /** Called instead of `done` if the target refused a command. A plain RESTORE may still work. */
  refused(): void;
  /** False counts as a refusal. */
  mayMove(): boolean;
};

type Words = readonly (string | Uint8Array)[];

export class Pieces {
  private readonly plan: PiecesPlan;
  private readonly copy: Uint8Array;
  private readonly writer: RdbWriter = new RdbWriter();
  private readonly rebuilder: Rebuilder;
  private replies = 0;
  private cursor = 0;
  private hasCopy = false;

  constructor(plan: PiecesPlan) {
    const { budget, random } = plan.db.store;
    const unique = [random.u32(), random.u32()].map((n) => n.toString(36)).join("");
    this.plan = plan;
    this.rebuilder = new Rebuilder(() => this.replies++, budget);
    this.copy = latin1Bytes(`{${tagOf(plan.args.slot[1]!)}}:migrating:${unique}`);
    this.writer.isCompressing = false;
  }

  begin(): void {
    // Test that UNLINK is allowed. Without it, the script would leave an empty value at the key.
    this.add(["UNLINK", this.copy]);
    this.send(() => this.next());
  }

  private add(words: Words): void {
    this.rebuilder.commands.raw(requestBytes(words));
    this.replies++;
  }

  /** Sends the commands so far as a transaction, so that no piece is there without its expiry. */
  private ask(done: (answer: PeerAnswer) => void): void {
    const { server, target } = this.plan;
    const text = this.rebuilder.commands;
    const [asking, multi, exec] = ["ASKING", "MULTI", "EXEC"].map((name) => requestBytes([name]));
    const commands = [asking!, multi!, text.bytes.slice(0, text.length), exec!];
    const replies = this.replies + 3;
    text.clear();
    this.replies = 0;
    server.services.peers.ask({ ...target, commands, replies }, done);
  }

  private send(then: () => void): void {
    const { done, refused } = this.plan;
    this.ask(({ failed, lines }) => {
      if (failed !== null) done({ lines: [], failed });
      else if (lines.some((line) => line.startsWith("-"))) this.giveUp(refused);
      else then();
    });
  }

  private giveUp(then: () => void): void {
    this.add(["UNLINK", this.copy]);
    this.ask(then);
  }

  private next(): void {
    const { args, db, mayMove, refused, server, version } = this.plan;
    soonUnderShard(server, db.store.shardOf(args.slot[1]!), () => {
      const p = mayMove() ? db.find(args, 1) : 0;
      if (p === 0 || heldVersion(db, args, 1) !== version) this.giveUp(refused);
      else if (this.cursor === SAVED && !this.rebuilder.hasMore) this.finish(p);
      else this.sendPiece(p);
    });
  }

  private sendPiece(p: number): void {
    const { db } = this.plan;
    const { copy, writer } = this;
    const type = db.typeOf(p);
    if (!this.hasCopy) {
      type.saveAppendix?.(db, p, writer);
      this.rebuilder.appendix = writer.bytes.slice(0, writer.length);
      writer.clear();
      writeKey(writer, 0, beginValue(db, p, writer), copy, 0, copy.length);
    }
    this.hasCopy = true;
    if (this.cursor !== SAVED) this.cursor = type.save!(db, p, writer, this.cursor);
    this.rebuilder.push(writer.bytes.subarray(0, writer.length));
    writer.clear();
    this.add(["PEXPIRE", copy, UNFINISHED_MS]);
    this.send(() => this.next());
  }

  private finish(p: number): void {
    const { args, db, done, target } = this.plan;
    const type = db.typeOf(p);
    const expiry = db.expiryOf(p);
    const ms = expiry === 0 ? 0 : Math.max(1, expiry - db.store.now);
    const numbers = [type.length(db, p), ms, Number(target.isReplacing)].map(String);
    this.add(["EVAL", FINISH, "1", args.buffer, this.copy, COUNTERS[type.name]!, ...numbers]);
    this.send(() => done(SENT));
  }
}

/**
 * Sends a large value of a migrating slot in pieces, so that neither node stalls. The copy grows
 * under the key's own name, which is safe because clients go there only once the key is gone here.
 * Until it is whole it has a short life, so that half a value does not outlive a crash for long.
 */

import type { Args } from "../../base/args.ts";
import { type Database, SAVED } from "../../keyspace/database.ts";
import { heldVersion } from "../../keyspace/held.ts";
import { beginValue } from "../../keyspace/save-key.ts";
import { BUSYKEY } from "../../protocol/errors.ts";
import { Rebuilder } from "../../protocol/rebuild.ts";
import { requestBytes } from "../../protocol/request.ts";
import { writeKey } from "../../rdb/file.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import type { Server } from "../session.ts";
import { soonUnderShard } from "../under-shard.ts";
import type { PeerAnswer, PeerRequest } from "./host.ts";

const WHOLE_ELEMENTS_MAX = 2048;
const UNFINISHED_MS = "60000";
const ASKING: Uint8Array = requestBytes(["ASKING"]);
const COUNTERS: Readonly<Record<string, string>> = {
  hash: "HLEN",
  list: "LLEN",
  set: "SCARD",
  stream: "XLEN",
  zset: "ZCARD",
};
const SENT: PeerAnswer = { lines: ["+OK"], failed: null };

export function goesInPieces(db: Database, p: number): boolean {
  const type = db.typeOf(p);
  return (
    type.name in COUNTERS && type.length(db, p) > WHOLE_ELEMENTS_MAX && db.elementsDue(p) === 0
  );
}

export type PiecesPlan = {
  readonly server: Server;
  readonly db: Database;
  /** The key, which is held at this version, as argument 1. */
  readonly args: Args;
  readonly version: number;
  readonly target: Omit<PeerRequest, "commands"> & { readonly isReplacing: boolean };
  /** Gets what one RESTORE would have been answered. The caller compares the version afterwards. */
  done(answer: PeerAnswer): void;
};

export class Pieces {
  private readonly plan: PiecesPlan;
  private readonly writer: RdbWriter = new RdbWriter();
  private readonly rebuilder: Rebuilder = new Rebuilder(() => this.beforeCommand());
  private replies = 0;
  private cursor = 0;
  private hasCopy = false;

  constructor(plan: PiecesPlan) {
    this.plan = plan;
    this.writer.isCompressing = false;
  }

  begin(): void {
    const { done, target } = this.plan;
    this.ask([target.isReplacing ? "UNLINK" : "EXISTS"], (line) => {
      if (target.isReplacing || line === ":0") this.next();
      else done({ lines: [`-${BUSYKEY}`], failed: null });
    });
  }

  private beforeCommand(): void {
    this.rebuilder.commands.raw(ASKING);
    this.replies += 2;
  }

  /** Sends the commands so far and one more about the key, whose reply goes to `then`. */
  private ask([name = "", ...rest]: readonly string[], then: (line: string) => void): void {
    const { args, done, server, target } = this.plan;
    const text = this.rebuilder.commands;
    this.beforeCommand();
    text.raw(requestBytes([name, args.buffer, ...rest]));
    const request = {
      ...target,
      commands: [text.bytes.slice(0, text.length)],
      replies: this.replies,
    };
    text.clear();
    this.replies = 0;
    server.services.peers.ask(request, ({ failed, lines }) => {
      const errors = lines.filter((line) => line.startsWith("-")).slice(0, 1);
      if (failed === null && errors.length === 0) then(lines.at(-1)!);
      else if (this.hasCopy) this.giveUp({ lines: errors, failed });
      else done({ lines: errors, failed });
    });
  }

  private giveUp(answer: PeerAnswer): void {
    this.hasCopy = false;
    this.ask(["UNLINK"], () => this.plan.done(answer));
  }

  private next(): void {
    const { args, db, server, version } = this.plan;
    soonUnderShard(server, db.store.shardOf(args.slot[1]!), () => {
      const p = db.find(args, 1);
      if (p === 0 || heldVersion(db, args, 1) !== version) this.giveUp(SENT);
      else if (this.cursor === SAVED && !this.rebuilder.hasMore) this.finish(p);
      else this.sendPiece(p);
    });
  }

  private sendPiece(p: number): void {
    const { args, db } = this.plan;
    const { writer } = this;
    const type = db.typeOf(p);
    if (!this.hasCopy)
      writeKey(writer, 0, beginValue(db, p, writer), args.buffer, 0, args.length(1));
    this.hasCopy = true;
    if (this.cursor !== SAVED) this.cursor = type.save!(db, p, writer, this.cursor);
    this.rebuilder.push(writer.bytes.subarray(0, writer.length));
    writer.clear();
    this.ask(["PEXPIRE", UNFINISHED_MS], () => this.next());
  }

  /** The target may have expired or evicted the copy between two pieces, so it is counted. */
  private finish(p: number): void {
    const { db, done } = this.plan;
    const type = db.typeOf(p);
    const expiry = db.expiryOf(p);
    const life =
      expiry === 0 ? ["PERSIST"] : ["PEXPIRE", String(Math.max(1, expiry - db.store.now))];
    const expect = (wanted: number, then: () => void) => (line: string) => {
      if (line === `:${wanted}`) then();
      else this.giveUp({ lines: ["-ERR the key changed there while it was sent"], failed: null });
    };
    const keep = (): void =>
      this.ask(
        life,
        expect(1, () => done(SENT)),
      );
    this.ask([COUNTERS[type.name]!], expect(type.length(db, p), keep));
  }
}

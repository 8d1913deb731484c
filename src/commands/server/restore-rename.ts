/**
 * RESTORE-RENAME: what MIGRATE sends to a ZeroHop node to give the copy of a large value its key's
 * name. It is logged as a change of the copy's TTL and a RENAME, so that files and replicas need
 * not know it.
 */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { EXPIRY_MS_MAX } from "../../limits.ts";
import { BUSYKEY, invalidExpire, NO_SUCH_KEY, OOM, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ZEROHOP_ONLY } from "../core/availability.ts";
import { int, key, oneOf, token } from "../core/grammar.ts";
import { propagateExpiry, propagatePersistence, propagateRequest } from "../core/propagate.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { isCopy, renameOrReply } from "../generic/rename-copy.ts";
import { AS_RESTORE } from "./restore-asking.ts";
import { NOT_A_COPY } from "./restore-pieces.ts";

const COPY = 1;
const KEY = 2;
const LENGTH = 3;
const TTL = 4;
const CONDITION = 5;

function errorOf(db: Database, args: Args): string | null {
  if (!isCopy(args, COPY)) return NOT_A_COPY;
  if (!args.is(CONDITION, "NX") && !args.is(CONDITION, "REPLACE")) return SYNTAX_ERROR;
  if ((args.integer(TTL) ?? -1) < 0) return invalidExpire("restore-rename");
  if (args.is(CONDITION, "NX") && db.find(args, KEY) !== 0) return BUSYKEY;
  const p = db.find(args, COPY);
  if (p === 0) return NO_SUCH_KEY;
  // The copy may have expired between two pieces, and a transaction may have begun it again.
  return db.typeOf(p).length(db, p) === args.integer(LENGTH) ? null : "ERR incomplete copy";
}

function restoreRename(db: Database, args: Args, reply: Reply, session: Session): void {
  const error = errorOf(db, args);
  if (error !== null) {
    reply.error(error);
    return;
  }
  const ms = args.integer(TTL)!;
  const expiryMs = ms === 0 ? NO_EXPIRY_MS : Math.min(db.store.now + ms, EXPIRY_MS_MAX);
  if (db.writer.setExpiry(args, COPY, db.findWrite(args, COPY), expiryMs) === 0) {
    reply.error(OOM);
    return;
  }
  if (ms === 0) propagatePersistence(db, args, COPY);
  else propagateExpiry(db, args, COPY, expiryMs);
  db.changes.key(ms === 0 ? "persist" : "expire", args, COPY);
  if (!renameOrReply(db, args, false, reply, session)) return;
  propagateRequest(db, args, "RENAME", KEY + 1, []);
  reply.ok();
}

export const RESTORE_RENAME: CommandSpec = {
  name: "RESTORE-RENAME",
  since: "8.0.0",
  complexity: "O(1)",
  summary: "Gives a large value that MIGRATE has sent its name.",
  differs: "Only ZeroHop has it. The user also needs RESTORE and RESTORE-ASKING.",
  availability: ZEROHOP_ONLY,
  system: true,
  flags: ["write", "asking", "noscript"],
  alsoNeeds: AS_RESTORE,
  traits: { isBetweenNodes: true, imports: true },
  categories: ["keyspace", "dangerous"],
  args: [
    key(["RW", "access", "delete"], { name: "copy" }),
    key(["OW", "update"]),
    int("length"),
    int("ttl"),
    oneOf("condition", token("NX"), token("REPLACE")),
  ],
  locks: "keys",
  run: restoreRename,
};

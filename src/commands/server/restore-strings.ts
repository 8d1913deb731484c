/**
 * RESTORE-STRINGS: what MIGRATE sends to a ZeroHop node in place of a RESTORE-ASKING for each short
 * string. It is logged as SETs, so that files and replicas need not know it.
 */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { EXPIRY_MS_MAX } from "../../limits.ts";
import { invalidExpire, SYNTAX_ERROR, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ZEROHOP_ONLY } from "../core/availability.ts";
import { block, int, key, multiple, oneOf, str, token } from "../core/grammar.ts";
import { propagateString, propagateTimedString } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { setString } from "../string/value.ts";
import { AS_RESTORE } from "./restore-asking.ts";

const FIRST = 2;
const WORDS_PER_KEY = 3;

function errorOf(args: Args): string | null {
  if ((args.count - FIRST) % WORDS_PER_KEY !== 0) return wrongArity("restore-strings");
  if (!args.is(1, "NX") && !args.is(1, "REPLACE")) return SYNTAX_ERROR;
  for (let i = FIRST; i < args.count; i += WORDS_PER_KEY)
    if ((args.integer(i + 1) ?? -1) < 0) return invalidExpire("restore-strings");
  return null;
}

/** False if the key in argument `i` is in the way, or memory runs out. */
function restoreString(db: Database, args: Args, i: number, isReplacing: boolean): boolean {
  const old = db.findWrite(args, i);
  if (old !== 0 && !isReplacing) return false;
  const ms = args.integer(i + 1)!;
  const expiryMs = ms === 0 ? NO_EXPIRY_MS : Math.min(db.store.now + ms, EXPIRY_MS_MAX);
  if (!setString(db, args, i, i + 2, old, expiryMs)) return false;
  if (ms === 0) propagateString(db, args, i, i + 2, false);
  else propagateTimedString(db, args, i, i + 2, expiryMs);
  db.changes.replacedWhole(args, i, old);
  db.changes.key("restore", args, i);
  return true;
}

function restoreStrings(db: Database, args: Args, reply: Reply): void {
  const error = errorOf(args);
  if (error !== null) {
    reply.error(error);
    return;
  }
  const isReplacing = args.is(1, "REPLACE");
  const count = (args.count - FIRST) / WORDS_PER_KEY;
  const slot = args.slot[FIRST]!;
  const total = db.store.table.count(db.tables.rootOf(slot)) + count;
  let stored = 0;
  while (stored < count && restoreString(db, args, FIRST + stored * WORDS_PER_KEY, isReplacing))
    if (++stored === 1) db.tables.reserveKeys(slot, total);
  reply.integer(stored);
}

export const RESTORE_STRINGS: CommandSpec = {
  name: "RESTORE-STRINGS",
  since: "8.0.0",
  complexity: "O(N) for N keys.",
  summary: "Stores strings for MIGRATE until one fails, and returns how many.",
  differs: "Only ZeroHop has it. The user also needs RESTORE and RESTORE-ASKING.",
  availability: ZEROHOP_ONLY,
  system: true,
  flags: ["write", "denyoom", "asking"],
  alsoNeeds: AS_RESTORE,
  traits: { isBetweenNodes: true, imports: true },
  categories: ["keyspace", "dangerous"],
  args: [
    oneOf("condition", token("NX"), token("REPLACE")),
    multiple(block("data", key(["OW", "update"]), int("ttl"), str("value"))),
  ],
  locks: "keys",
  run: restoreStrings,
};

/** HRANDFIELD: random fields. */
import type { Args } from "../../base/args.ts";
import { int64 } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { HASH } from "../../structures/record.ts";
import { randomRecord, randomRecords } from "../../structures/table-samples.ts";
import { block, int, key, opt, token } from "../core/grammar.ts";
import { symmetricOrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { expireFields, met } from "./field-expiry.ts";
import { hashToRead, NO_HASH } from "./lookup.ts";
import { FIRST_ENTRY, packedEnd, packedPlace } from "./packed-hash.ts";
import { eachField, hashLength, replyField, replyName } from "./value.ts";

/** Redis's range check: the count in `int64` must not overflow when doubled. */
function canBePairs(): boolean {
  const { hi, lo } = int64;
  return hi < 1 << 30 && (hi > -1 << 30 || (hi === -1 << 30 && lo !== 0));
}

/** Deletes all expired fields. Returns the hash, or 0 if no field remains. */
function withoutPast(db: Database, args: Args, found: number): number {
  let p = found;
  while (p !== 0 && expireFields(db, args, p, Number.POSITIVE_INFINITY) > 0) p = met.hash;
  return p;
}

/** A uniformly random field. */
function drawField(db: Database, p: number): number {
  const { elements, heap, random, below } = db.store;
  if (db.kindOf(p) === HASH) {
    return randomRecord(elements.table, valueWord(heap, db.blockOf(p), V_TABLE), below);
  }
  let at = FIRST_ENTRY;
  for (let n = random.below(hashLength(db, p)); n > 0; n--) {
    at = packedEnd(db, p, packedPlace(db, p, at));
  }
  return packedPlace(db, p, at);
}

/**
 * Replies with up to `count` distinct fields. A negative count gives `-count` fields, with repeats.
 */
function replyMany(db: Database, p: number, count: number, hasValues: boolean, reply: Reply): void {
  const size = p === 0 ? 0 : hashLength(db, p);
  const fields = size === 0 ? 0 : count < 0 ? -count : Math.min(count, size);
  const isFlat = hasValues && reply.proto === 2;
  reply.array(isFlat ? 2 * fields : fields);
  const visit = (field: number): void => {
    if (hasValues && !isFlat) reply.array(2);
    replyName(db, p, field, reply);
    if (hasValues) replyField(db, p, field, reply);
  };
  if (fields === 0) return;
  if (count < 0) {
    for (let n = 0; n < fields && !reply.isOverflown; n++) visit(drawField(db, p));
  } else if (fields === size) {
    eachField(db, p, visit);
  } else {
    someFields(db, p, fields, visit);
  }
}

/** Visits `count` distinct random fields. `count` must be below the hash's size. */
function someFields(db: Database, p: number, count: number, visit: (field: number) => void): void {
  const { elements, heap, below } = db.store;
  if (db.kindOf(p) === HASH) {
    const root = valueWord(heap, db.blockOf(p), V_TABLE);
    randomRecords(elements.table, root, count, below, visit);
    return;
  }
  let left = hashLength(db, p);
  let wanted = count;
  eachField(db, p, (field) => {
    if (below(left--) >= wanted) return;
    wanted--;
    visit(field);
  });
}

export const HRANDFIELD: CommandSpec = {
  name: "HRANDFIELD",
  since: "6.2.0",
  complexity: "O(N) for N fields returned.",
  summary: "Picks fields of a hash at random.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), opt(block("options", int("count"), opt(token("WITHVALUES"))))],
  tips: ["nondeterministic_output"],
  locks: "keys",
  run(db, args, reply) {
    const count = args.count < 3 ? 0 : symmetricOrReply(args, 2, reply);
    if (Number.isNaN(count)) return;
    const hasValues = args.count === 4 && args.is(3, "WITHVALUES");
    if (args.count > 3 && !hasValues) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    if (hasValues && !canBePairs()) {
      reply.error("ERR value is out of range");
      return;
    }
    const found = hashToRead(db, args, reply);
    if (found === NO_HASH) return;
    const p = withoutPast(db, args, found);
    if (args.count > 2) replyMany(db, p, count, hasValues, reply);
    else if (p === 0) reply.nil();
    else replyName(db, p, drawField(db, p), reply);
  },
};

/** BITOP. */

import type { Args } from "../../base/args.ts";
import { copyLong } from "../../base/bytes.ts";
import { claim } from "../../base/working-memory.ts";
import { BLOCK_BYTES, workspace } from "../../kernels/instance.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { OOM, SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { STRING_RAW } from "../../structures/record.ts";
import { available, key, multiple, oneOf, token } from "../core/grammar.ts";
import { propagateBytes, propagateDeletion, put } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { found, isString, readString, setBytes } from "../string/value.ts";

/** These compare the first source with the union of the others. */
const OF_FIRST = ["DIFF", "DIFF1", "ANDOR"] as const;
/** Older replicas do not support these, so other commands are propagated instead. */
const NEWER: readonly string[] = [...OF_FIRST, "ONE"];
const OPERATIONS = ["AND", "OR", "XOR", "NOT", ...OF_FIRST, "ONE"] as const;
type Operation = (typeof OPERATIONS)[number];
const FIRST_SOURCE = 3;

/** Points `found` at the source in argument `i`; a missing key is an empty string. */
function readSource(db: Database, args: Args, i: number): void {
  const p = db.find(args, i);
  found.start = 0;
  found.end = 0;
  if (p !== 0) readString(db, p);
}

/** The workspace holds three pieces at once: the result, the next source, and a mask for ONE. */
const PIECE_BYTES = BLOCK_BYTES / 2;
const SUM = 0;
const NEXT = PIECE_BYTES;

/** Truth tables for `combineBits`, over one target bit and one source bit. */
const TARGET = 0b1100;
const SOURCE = 0b1010;
const TABLES: Readonly<Record<Operation, number>> = {
  AND: TARGET & SOURCE,
  OR: TARGET | SOURCE,
  XOR: TARGET ^ SOURCE,
  NOT: ~TARGET,
  // The target is the union of the others, and the source is the first key.
  DIFF: SOURCE & ~TARGET,
  DIFF1: TARGET & ~SOURCE,
  ANDOR: TARGET & SOURCE,
  ONE: TARGET ^ SOURCE,
};

/** Copies `bytes` bytes of the source in argument `i` from `at` on, with zeros after its end. */
function load(db: Database, args: Args, i: number, at: number, bytes: number, to: number): void {
  const { run, u8 } = workspace();
  readSource(db, args, i);
  const there = Math.max(0, Math.min(bytes, found.end - found.start - at));
  copyLong(u8, to, found.source, found.start + at, there);
  if (there < bytes) run.clear(to + there, bytes - there);
}

/** Computes `bytes` bytes of the result, from offset `at`, into the workspace at `SUM`. */
function combine(db: Database, args: Args, operation: Operation, at: number, bytes: number): void {
  const { resultsAt: repeated, run } = workspace();
  const size = (bytes + 15) & ~15;
  const first = isOfFirst(operation) ? FIRST_SOURCE + 1 : FIRST_SOURCE;
  if (operation === "ONE") run.clear(repeated, size);
  load(db, args, first, at, bytes, SUM);
  for (let n = first + 1; n < args.count; n++) {
    load(db, args, n, at, bytes, NEXT);
    run.combineBits(SUM, NEXT, size, first === FIRST_SOURCE ? TABLES[operation] : TABLES.OR);
    if (operation !== "ONE") continue;
    // A bit that this source has just cleared was set in an earlier one.
    run.combineBits(NEXT, SUM, size, TARGET & ~SOURCE);
    run.combineBits(repeated, NEXT, size, TABLES.OR);
  }
  if (operation === "ONE") run.combineBits(SUM, repeated, size, TARGET & ~SOURCE);
  if (operation === "NOT") run.combineBits(SUM, SUM, size, TABLES.NOT);
  if (first === FIRST_SOURCE) return;
  load(db, args, FIRST_SOURCE, at, bytes, NEXT);
  run.combineBits(SUM, NEXT, size, TABLES[operation]);
}

function isOfFirst(operation: Operation): boolean {
  return OF_FIRST.some((name) => name === operation);
}

/** The result, empty if all sources are; null after a WRONGTYPE reply. */
function resultOrReply(
  db: Database,
  args: Args,
  operation: Operation,
  reply: Reply,
): Uint8Array | null {
  let longest = 0;
  for (let i = FIRST_SOURCE; i < args.count; i++) {
    const p = db.findRead(args, i);
    if (p === 0) continue;
    if (!isString(db, p)) {
      reply.error(WRONGTYPE);
      return null;
    }
    readString(db, p);
    longest = Math.max(longest, found.end - found.start);
  }
  if (longest <= PIECE_BYTES) {
    combine(db, args, operation, 0, longest);
    return workspace().u8.subarray(SUM, SUM + longest);
  }
  claim(longest);
  const result = new Uint8Array(longest);
  for (let at = 0; at < longest; at += PIECE_BYTES) {
    const bytes = Math.min(PIECE_BYTES, longest - at);
    combine(db, args, operation, at, bytes);
    copyLong(result, at, workspace().u8, SUM, bytes);
  }
  return result;
}

/**
 * Propagates a short result as a SET. A long one could fill a replica's output buffer, so older
 * operations compute it again, unless they would need a temporary key.
 */
function propagateNewer(db: Database, args: Args, operation: Operation, result: Uint8Array): void {
  const { effects } = db.store;
  if (effects === null) return;
  if (result.length <= PIECE_BYTES || !isOfFirst(operation) || args.isSame(2, FIRST_SOURCE)) {
    propagateBytes(db, args, 2, result);
    return;
  }
  const step = (older: Operation, start: number, end: number): void => {
    const words = effects.command("BITOP", FIRST_SOURCE + end - start);
    words.text(older);
    put(words, args, 2);
    for (let i = start; i < end; i++) put(words, args, i);
  };
  // For a first source x and the union u of the others, ANDOR is u & x, DIFF is (u & x) ^ x, and
  // DIFF1 is (u | x) ^ x.
  step("OR", operation === "DIFF1" ? FIRST_SOURCE : FIRST_SOURCE + 1, args.count);
  if (operation !== "DIFF1") step("AND", 2, FIRST_SOURCE + 1);
  if (operation !== "ANDOR") step("XOR", 2, FIRST_SOURCE + 1);
}

export const BITOP: CommandSpec = {
  name: "BITOP",
  since: "2.6.0",
  complexity: "O(N) for N bytes of input.",
  summary: "Combines strings bit by bit and writes the result to a key.",
  flags: ["write", "denyoom"],
  args: [
    oneOf(
      "operation",
      ...OPERATIONS.map((name) =>
        available(NEWER.includes(name) ? { redis: "8.2" } : {}, token(name)),
      ),
    ),
    key(["OW", "update"], { name: "destkey" }),
    multiple(key(["RO", "access"])),
  ],
  locks: "keys",
  run(db, args, reply) {
    const operation = OPERATIONS.find((name) => args.is(1, name));
    if (operation === undefined) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    if (operation === "NOT" && args.count > FIRST_SOURCE + 1) {
      reply.error("ERR BITOP NOT must be called with a single source key.");
      return;
    }
    if (isOfFirst(operation) && args.count === FIRST_SOURCE + 1) {
      reply.error(`ERR BITOP ${operation} must be called with at least two source keys.`);
      return;
    }
    const result = resultOrReply(db, args, operation, reply);
    if (result === null) return;
    const old = db.findWrite(args, 2);
    if (result.length > 0) {
      if (!setBytes(db, args, 2, old, result, NO_EXPIRY_MS, STRING_RAW)) {
        reply.error(OOM);
        return;
      }
      if (NEWER.includes(operation)) propagateNewer(db, args, operation, result);
      db.changes.key("set", args, 2);
    } else if (old !== 0) {
      db.remove(args, 2, old);
      if (NEWER.includes(operation)) propagateDeletion(db, args, 2);
      db.changes.key("del", args, 2);
    }
    reply.integer(result.length);
  },
};

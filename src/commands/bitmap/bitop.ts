/** BITOP. */

import type { Args } from "../../base/args.ts";
import { copyLong } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-storage.ts";
import { OOM, SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { STRING_RAW } from "../../structures/record.ts";
import { key, multiple, oneOf, token } from "../grammar.ts";
import type { CommandSpec } from "../spec.ts";
import { found, isString, readString, setBytes } from "../string/value.ts";
import { tellBytes, tellDeletion } from "../tell.ts";

/** These compare the first source with the union of the others. */
const OF_FIRST = ["DIFF", "DIFF1", "ANDOR"] as const;
/** Since Redis 8.2. Replicas get their result, since older ones do not know them. */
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

/** Sources are combined by words, a block at a time, in buffers that are aligned for that. */
const BLOCK_BYTES = 65536;
const sum = new Int32Array(BLOCK_BYTES / 4);
const next = new Int32Array(BLOCK_BYTES / 4);
const repeated = new Int32Array(BLOCK_BYTES / 4);
const sumBytes = new Uint8Array(sum.buffer);
const nextBytes = new Uint8Array(next.buffer);

/** Copies `bytes` bytes of the source in argument `i` from `at` on, with zeros after its end. */
function load(
  db: Database,
  args: Args,
  i: number,
  at: number,
  bytes: number,
  to: Uint8Array,
): void {
  readSource(db, args, i);
  const there = Math.max(0, Math.min(bytes, found.end - found.start - at));
  copyLong(to, 0, found.source, found.start + at, there);
  if (there < bytes) to.fill(0, there, bytes);
}

/** Puts `bytes` bytes of the result from `at` on into `sum`. */
function combine(db: Database, args: Args, operation: Operation, at: number, bytes: number): void {
  const words = ((bytes + 7) >> 3) * 2;
  const first = isOfFirst(operation) ? FIRST_SOURCE + 1 : FIRST_SOURCE;
  if (operation === "ONE") repeated.fill(0, 0, words);
  load(db, args, first, at, bytes, sumBytes);
  for (let n = first + 1; n < args.count; n++) {
    load(db, args, n, at, bytes, nextBytes);
    if (operation === "AND") and(sum, next, words, 0, 0);
    else if (operation === "XOR") xor(words);
    else if (operation === "ONE") addOnce(words);
    else or(words);
  }
  if (operation === "ONE") and(sum, repeated, words, 0, -1);
  if (operation === "NOT") and(sum, sum, words, -1, -1);
  if (first === FIRST_SOURCE) return;
  load(db, args, FIRST_SOURCE, at, bytes, nextBytes);
  and(sum, next, words, operation === "DIFF" ? -1 : 0, operation === "DIFF1" ? -1 : 0);
}

/** `to &= from`, each inverted first if its flip is -1. */
function and(
  to: Int32Array,
  from: Int32Array,
  words: number,
  flipTo: number,
  flipFrom: number,
): void {
  for (let i = 0; i < words; i += 2) {
    to[i] = (to[i]! ^ flipTo) & (from[i]! ^ flipFrom);
    to[i + 1] = (to[i + 1]! ^ flipTo) & (from[i + 1]! ^ flipFrom);
  }
}

function or(words: number): void {
  for (let i = 0; i < words; i += 2) {
    sum[i]! |= next[i]!;
    sum[i + 1]! |= next[i + 1]!;
  }
}

function xor(words: number): void {
  for (let i = 0; i < words; i += 2) {
    sum[i]! ^= next[i]!;
    sum[i + 1]! ^= next[i + 1]!;
  }
}

/** As `or`, and notes the bits that were set already. */
function addOnce(words: number): void {
  for (let i = 0; i < words; i++) {
    repeated[i]! |= sum[i]! & next[i]!;
    sum[i]! |= next[i]!;
  }
}

function isOfFirst(operation: Operation): boolean {
  return OF_FIRST.some((name) => name === operation);
}

/** The result, empty if no source has a byte; null if one is no string, which is answered. */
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
  if (longest <= BLOCK_BYTES) {
    combine(db, args, operation, 0, longest);
    return sumBytes.subarray(0, longest);
  }
  const result = new Uint8Array(longest);
  for (let at = 0; at < longest; at += BLOCK_BYTES) {
    const bytes = Math.min(BLOCK_BYTES, longest - at);
    combine(db, args, operation, at, bytes);
    copyLong(result, at, sumBytes, 0, bytes);
  }
  return result;
}

export const BITOP: CommandSpec = {
  name: "BITOP",
  since: "2.6.0",
  complexity: "O(N) for N bytes of input.",
  summary: "Combines strings bit by bit and writes the result to a key.",
  flags: ["write", "denyoom"],
  args: [
    oneOf("operation", ...OPERATIONS.map((name) => token(name))),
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
      if (NEWER.includes(operation)) tellBytes(db, args, 2, result);
      db.changed("set", args, 2);
    } else if (old !== 0) {
      db.remove(args, 2, old);
      if (NEWER.includes(operation)) tellDeletion(db, args, 2);
      db.changed("del", args, 2);
    }
    reply.integer(result.length);
  },
};

/** BITOP. */
import type { Args } from "../../base/args.ts";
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

/** Combines the sources from argument `first` on into `to`, which is all zeros. */
function combine(
  db: Database,
  args: Args,
  first: number,
  to: Uint8Array,
  operation: Operation,
): void {
  const repeated = new Uint8Array(operation === "ONE" ? to.length : 0);
  for (let n = first; n < args.count; n++) {
    readSource(db, args, n);
    const { source, start, end } = found;
    const length = end - start;
    if (n === first) {
      to.set(source.subarray(start, end));
    } else if (operation === "AND") {
      for (let i = 0; i < length; i++) to[i]! &= source[start + i]!;
      to.fill(0, length);
    } else if (operation === "XOR") {
      for (let i = 0; i < length; i++) to[i]! ^= source[start + i]!;
    } else {
      if (operation === "ONE")
        for (let i = 0; i < length; i++) repeated[i]! |= to[i]! & source[start + i]!;
      for (let i = 0; i < length; i++) to[i]! |= source[start + i]!;
    }
  }
  for (let i = 0; i < repeated.length; i++) to[i]! &= ~repeated[i]!;
}

function isOfFirst(operation: Operation): boolean {
  return OF_FIRST.some((name) => name === operation);
}

/** `others` is the union of all sources but the first, and becomes the result. */
function compareFirst(db: Database, args: Args, others: Uint8Array, operation: Operation): void {
  readSource(db, args, FIRST_SOURCE);
  const { source, start, end } = found;
  const flipFirst = operation === "DIFF1" ? 0xff : 0;
  const flipOthers = operation === "DIFF" ? 0xff : 0;
  for (let i = 0; i < others.length; i++) {
    const first = start + i < end ? source[start + i]! : 0;
    others[i] = (first ^ flipFirst) & (others[i]! ^ flipOthers);
  }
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
  const result = new Uint8Array(longest);
  if (isOfFirst(operation)) {
    combine(db, args, FIRST_SOURCE + 1, result, "OR");
    compareFirst(db, args, result, operation);
  } else {
    combine(db, args, FIRST_SOURCE, result, operation);
  }
  if (operation === "NOT") for (let i = 0; i < longest; i++) result[i]! ^= 0xff;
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

/** Conditions on a string's value or digest, and the commands DIGEST, DELEX and DELIFEQ. */

import type { Args } from "../../base/args.ts";
import { equalBytes } from "../../base/bytes.ts";
import { xxh3Hex } from "../../kernels/xxh3.ts";
import type { Database } from "../../keyspace/database.ts";
import { WRONGTYPE, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { valkeyOnly } from "../core/availability.ts";
import { type Argument, available, key, oneOf, opt, str, token } from "../core/grammar.ts";
import { propagateDeletion } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { comparisonAt, IF_DIFFERENT, IF_DIGEST, IF_EQ } from "./options.ts";
import { found, isString, readString } from "./value.ts";

const DIGEST_CHARS = 16;
const BAD_DIGEST = "ERR must be exactly 16 hexadecimal characters";
const BAD_CONDITION = "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE";
const NOT_A_STRING = "ERR Key should be of string type if conditions are specified";

export const COMPARISONS: readonly Argument[] = [
  available({ valkey: "8.1" }, token("IFEQ", str("ifeq-value"))),
  token("IFNE", str("ifne-value")),
  token("IFDEQ", str("ifdeq-digest")),
  token("IFDNE", str("ifdne-digest")),
];

function digestOf(db: Database, p: number): string {
  readString(db, p);
  return xxh3Hex(found.source, found.start, found.end);
}

/**
 * Compares record `p` (0 if missing) with argument `i`, as `flags` specify. Returns the result, or
 * an error message.
 */
export function passes(
  db: Database,
  p: number,
  flags: number,
  args: Args,
  i: number,
): boolean | string {
  const wantsEqual = (flags & IF_DIFFERENT) === 0;
  if (p === 0) return !wantsEqual;
  if (!isString(db, p)) return WRONGTYPE;
  if ((flags & IF_DIGEST) !== 0) {
    if (args.length(i) !== DIGEST_CHARS) return BAD_DIGEST;
    return (digestOf(db, p) === args.lower(i)) === wantsEqual;
  }
  readString(db, p);
  const { source, start, end } = found;
  return (
    equalBytes(source, start, end, args.source(i), args.start[i]!, args.end[i]!) === wantsEqual
  );
}

function deleteIf(
  db: Database,
  args: Args,
  p: number,
  verdict: boolean | string,
  reply: Reply,
): void {
  if (typeof verdict === "string") {
    reply.error(verdict);
    return;
  }
  if (verdict) {
    db.remove(args, 1, p);
    propagateDeletion(db, args, 1);
    db.changes.key("del", args, 1);
  }
  reply.integer(verdict ? 1 : 0);
}

export const DIGEST: CommandSpec = {
  name: "DIGEST",
  since: "8.4.0",
  complexity: "O(N) for N bytes.",
  summary: "Hashes a string with XXH3, for the conditions IFDEQ and IFDNE.",
  flags: ["readonly", "fast"],
  boundedWords: 0,
  args: [key(["RO", "access"])],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (p === 0) reply.nil();
    else if (isString(db, p)) reply.text(digestOf(db, p));
    else reply.error(WRONGTYPE);
  },
};

export const DELEX: CommandSpec = {
  name: "DELEX",
  since: "8.4.0",
  complexity: "O(N) for N bytes compared.",
  summary: "Removes a key, optionally only if its string passes a comparison.",
  flags: ["write", "fast"],
  boundedWords: 2,
  args: [key(["RW", "access", "delete"]), opt(oneOf("condition", ...COMPARISONS))],
  locks: "keys",
  run(db, args, reply) {
    if (args.count !== 2 && args.count !== 4) {
      reply.error(wrongArity("delex"));
      return;
    }
    const p = db.findWrite(args, 1);
    let verdict: boolean | string = p !== 0;
    if (p !== 0 && args.count === 4) {
      const flag = comparisonAt(args, 2);
      if (!isString(db, p)) verdict = NOT_A_STRING;
      else verdict = flag === 0 ? BAD_CONDITION : passes(db, p, flag, args, 3);
    }
    deleteIf(db, args, p, verdict, reply);
  },
};

export const DELIFEQ: CommandSpec = {
  name: "DELIFEQ",
  since: "9.0.0",
  availability: valkeyOnly("9.0"),
  complexity: "O(N) for N bytes compared.",
  summary: "Removes a key if its string equals the given one. Valkey's form of DELEX with IFEQ.",
  flags: ["write", "fast"],
  args: [key(["RW", "access", "delete"]), str("value")],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findWrite(args, 1);
    deleteIf(db, args, p, passes(db, p, IF_EQ, args, 2), reply);
  },
};

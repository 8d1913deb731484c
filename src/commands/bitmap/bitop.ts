/** BITOP. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { OOM, SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { STRING_RAW } from "../../structures/record.ts";
import { key, multiple, oneOf, token } from "../grammar.ts";
import type { CommandSpec } from "../spec.ts";
import { found, isString, readString, setBytes } from "../string/value.ts";

const OPERATIONS = ["AND", "OR", "XOR", "NOT"] as const;
type Operation = (typeof OPERATIONS)[number];
const FIRST_SOURCE = 3;

/** Brings the string in `found` into what the ones before it came to. */
function combine(to: Uint8Array, operation: Operation): void {
  const { source, start } = found;
  const length = found.end - start;
  if (operation === "AND") {
    for (let i = 0; i < length; i++) to[i]! &= source[start + i]!;
    to.fill(0, length);
  } else if (operation === "OR") {
    for (let i = 0; i < length; i++) to[i]! |= source[start + i]!;
  } else {
    for (let i = 0; i < length; i++) to[i]! ^= source[start + i]!;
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
  for (let i = FIRST_SOURCE; i < args.count; i++) {
    const p = db.find(args, i);
    found.start = 0;
    found.end = 0;
    if (p !== 0) readString(db, p);
    if (i === FIRST_SOURCE) result.set(found.source.subarray(found.start, found.end));
    else combine(result, operation);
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
    oneOf("operation", token("AND"), token("OR"), token("XOR"), token("NOT")),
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
    const result = resultOrReply(db, args, operation, reply);
    if (result === null) return;
    const old = db.findWrite(args, 2);
    if (result.length > 0) {
      if (!setBytes(db, args, 2, old, result, NO_EXPIRY_MS, STRING_RAW)) {
        reply.error(OOM);
        return;
      }
      db.changed("set", args, 2);
    } else if (old !== 0) {
      db.remove(args, 2, old);
      db.changed("del", args, 2);
    }
    reply.integer(result.length);
  },
};

/** BITFIELD and BITFIELD_RO: integers of any width in a string. */
import type { Args } from "../../base/args.ts";
import {
  block,
  int,
  key,
  multiple,
  multipleToken,
  oneOf,
  opt,
  str,
  token,
} from "../core/grammar.ts";
import type { KeyList } from "../core/key-specs.ts";
import { KEY_ACCESS, KEY_RO, KEY_RW, KEY_UPDATE } from "../core/key-specs.ts";
import type { CommandSpec } from "../core/spec.ts";
import { runBitfield } from "./fields.ts";

/** The key is read-only if all operations are GET. An unknown operation counts as a write. */
function findKeyOfBitfield(args: Args, base: number, out: KeyList): void {
  let i = base + 2;
  while (i < args.count) {
    const left = args.count - i - 1;
    if (args.is(i, "GET") && left >= 2) i += 3;
    else if (args.is(i, "OVERFLOW") && left >= 1) i += 2;
    else break;
  }
  const isRead = i >= args.count;
  out.push(base + 1, isRead ? KEY_RO | KEY_ACCESS : KEY_RW | KEY_ACCESS | KEY_UPDATE);
}

export const BITFIELD: CommandSpec = {
  name: "BITFIELD",
  mayFailOnCopy: true,
  since: "3.2.0",
  complexity: "O(1) for each operation.",
  needsWorkingMemory: false,
  summary: "Reads, writes and increments integers of any width within a string.",
  flags: ["write", "denyoom"],
  args: [
    key(["RW", "access", "update", "variable_flags"], {
      notes: "Read or written, depending on the operations",
    }),
    opt(
      multiple(
        oneOf(
          "operation",
          token("GET", block("get-block", str("encoding"), int("offset"))),
          block(
            "write",
            opt(
              token(
                "OVERFLOW",
                oneOf("overflow-block", token("WRAP"), token("SAT"), token("FAIL")),
              ),
            ),
            oneOf(
              "write-operation",
              token("SET", block("set-block", str("encoding"), int("offset"), int("value"))),
              token(
                "INCRBY",
                block("incrby-block", str("encoding"), int("offset"), int("increment")),
              ),
            ),
          ),
        ),
      ),
    ),
  ],
  findKeys: findKeyOfBitfield,
  locks: "keys",
  run: (db, args, reply) => runBitfield(db, args, false, reply),
};

export const BITFIELD_RO: CommandSpec = {
  name: "BITFIELD_RO",
  since: "6.0.0",
  complexity: "O(1) for each operation.",
  needsWorkingMemory: false,
  summary: "Like BITFIELD with only GET, so that replicas can run it.",
  flags: ["readonly", "fast"],
  args: [
    key(["RO", "access"]),
    opt(multipleToken(token("GET", block("get-block", str("encoding"), int("offset"))))),
  ],
  locks: "keys",
  run: (db, args, reply) => runBitfield(db, args, true, reply),
};

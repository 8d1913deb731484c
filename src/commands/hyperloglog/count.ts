/** PFADD, PFCOUNT and PFMERGE. */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { STRING_BIG } from "../../structures/record.ts";
import { key, multiple, opt, str } from "../core/grammar.ts";
import { KEY_ACCESS, KEY_INSERT, KEY_RO, KEY_RW, type KeyList } from "../core/key-specs.ts";
import type { CommandSpec } from "../core/spec.ts";
import { found, isString, readString } from "../string/value.ts";
import { place, placed, REGISTERS } from "./hash.ts";
import {
  denseRegister,
  emptyUnion,
  estimate,
  isSketch,
  isSparse,
  keepCount,
  keptCount,
  makeStale,
  mergeDense,
  type Registers,
  readRegisters,
  setDenseRegister,
} from "./sketch.ts";
import { INVALID, isSketchOrReply, SketchChange } from "./value.ts";

const change = new SketchChange();

/** The union of the sketches in all arguments; null after an error reply. */
function unionOrReply(db: Database, args: Args, reply: Reply): Registers | null {
  const registers = emptyUnion();
  for (let i = 1; i < args.count; i++) {
    const p = db.findRead(args, i);
    if (p === 0) continue;
    if (!isSketchOrReply(db, p, reply)) return null;
    if (readRegisters(found, registers)) continue;
    reply.error(INVALID);
    return null;
  }
  return registers;
}

function countUnion(db: Database, args: Args, reply: Reply): void {
  const registers = unionOrReply(db, args, reply);
  if (registers !== null) reply.integer(estimate(registers));
}

/** Counts one key, and caches the result in its header. */
function countOne(db: Database, args: Args, reply: Reply): void {
  const p = db.findRead(args, 1);
  if (p === 0) {
    reply.integer(0);
    return;
  }
  if (!isSketchOrReply(db, p, reply)) return;
  const kept = keptCount(found);
  if (kept >= 0) {
    reply.integer(kept);
    return;
  }
  const registers = emptyUnion();
  if (!readRegisters(found, registers)) {
    reply.error(INVALID);
    return;
  }
  const count = estimate(registers);
  // The sketch is short enough to be stored inline in the record.
  keepCount(found.source, found.start, count);
  db.changes.key("", args, 1);
  reply.integer(count);
}

/** PFADD for the dense sketch at `found`, which changes in place. */
function addToDense(db: Database, args: Args, reply: Reply): void {
  const { source, start } = found;
  let changes = 0;
  for (let i = 2; i < args.count; i++) {
    place(args.viewOf(i), args.start[i]!, args.end[i]!);
    if (denseRegister(source, start, placed.register) >= placed.value) continue;
    setDenseRegister(source, start, placed.register, placed.value);
    changes++;
  }
  if (changes > 0) {
    makeStale(source, start);
    db.changes.key("pfadd", args, 1);
    db.changes.addCount(changes - 1);
  }
  reply.integer(changes > 0 ? 1 : 0);
}

/** Whether the destination exists, and every key that exists holds a dense sketch. */
function areAllDense(db: Database, args: Args): boolean {
  for (let i = 1; i < args.count; i++) {
    const p = db.find(args, i);
    if (p === 0 && i > 1) continue;
    if (p === 0 || !isString(db, p)) return false;
    readString(db, p);
    if (!isSketch(found) || isSparse(found)) return false;
  }
  return true;
}

/** PFMERGE of dense sketches, in place. That is safe because replies pin only longer strings. */
function mergeInPlace(db: Database, args: Args, reply: Reply): void {
  const target = db.findRead(args, 1);
  readString(db, target);
  const { source, start } = found;
  for (let i = 2; i < args.count; i++) {
    const p = db.findRead(args, i);
    if (p === 0) continue;
    readString(db, p);
    mergeDense(source, start, found);
  }
  makeStale(source, start);
  db.noteWrite(1, target);
  db.changes.key("pfadd", args, 1);
  reply.ok();
}

function raiseEach(registers: Registers): void {
  for (let i = 0; i < REGISTERS; i++) if (registers[i]! > 0) change.raise(i, registers[i]!);
}

/** The key specs do not cover a call without sources. */
function findMerged(args: Args, base: number, out: KeyList): void {
  out.push(base + 1, KEY_RW | KEY_ACCESS | KEY_INSERT);
  for (let i = base + 2; i < args.count; i++) out.push(i, KEY_RO | KEY_ACCESS);
}

export const PFADD: CommandSpec = {
  name: "PFADD",
  since: "2.8.9",
  complexity: "O(1) per element.",
  summary: "Records elements in a HyperLogLog, which is created if needed.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "insert"]), opt(multiple(str("element")))],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findWrite(args, 1);
    if (p !== 0 && !isSketchOrReply(db, p, reply)) return;
    // A big string may be pinned by a reply.
    if (p !== 0 && !isSparse(found) && db.kindOf(p) !== STRING_BIG) {
      addToDense(db, args, reply);
      return;
    }
    if (!change.beginOrReply(db, p, reply)) return;
    let changes = p === 0 ? 1 : 0;
    for (let i = 2; i < args.count; i++) {
      place(args.viewOf(i), args.start[i]!, args.end[i]!);
      const isRaised = change.raise(placed.register, placed.value);
      if (isRaised === null) {
        reply.error(INVALID);
        return;
      }
      if (isRaised) changes++;
    }
    if (changes > 0) {
      if (!change.write(db, args, 1, p)) {
        reply.error(OOM);
        return;
      }
      db.changes.key("pfadd", args, 1);
      db.changes.addCount(changes - 1);
    }
    reply.integer(changes > 0 ? 1 : 0);
  },
};

export const PFCOUNT: CommandSpec = {
  name: "PFCOUNT",
  since: "2.8.9",
  complexity: "O(1) with one key. With several, every register of each is read.",
  summary: "Estimates how many distinct elements one or more HyperLogLogs have seen.",
  flags: ["readonly", "may_replicate"],
  args: [
    multiple(
      key(["RW", "access"], {
        notes: "The cached estimate may be written, and replicated",
      }),
    ),
  ],
  locks: "keys",
  run(db, args, reply) {
    if (args.count === 2) countOne(db, args, reply);
    else countUnion(db, args, reply);
  },
};

export const PFMERGE: CommandSpec = {
  name: "PFMERGE",
  since: "2.8.9",
  complexity: "O(N) for N keys; every register of each is read.",
  summary: "Writes the union of HyperLogLogs to a key.",
  flags: ["write", "denyoom"],
  args: [
    key(["RW", "access", "insert"], { name: "destkey" }),
    opt(multiple(key(["RO", "access"], { name: "sourcekey" }))),
  ],
  findKeys: findMerged,
  locks: "keys",
  run(db, args, reply) {
    if (areAllDense(db, args)) {
      mergeInPlace(db, args, reply);
      return;
    }
    const registers = unionOrReply(db, args, reply);
    if (registers === null) return;
    let isDense = false;
    for (let i = 1; i < args.count; i++) {
      const source = db.find(args, i);
      if (source !== 0 && isSketchOrReply(db, source, reply) && !isSparse(found)) isDense = true;
    }
    const p = db.findWrite(args, 1);
    if (!change.beginOrReply(db, p, reply)) return;
    if (isDense) change.setDense(registers);
    else raiseEach(registers);
    if (!change.write(db, args, 1, p)) {
      reply.error(OOM);
      return;
    }
    db.changes.key("pfadd", args, 1);
    reply.ok();
  },
};

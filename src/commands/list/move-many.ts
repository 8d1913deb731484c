/** LMOVEM and BLMOVEM. They are logged as a push and a pop, which older servers know too. */
import { Args } from "../../base/args.ts";
import { claim, claimObjects } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import { entryCopy } from "../../keyspace/values/big-entry.ts";
import { TEXT_BYTES_MAX } from "../../limits.ts";
import { OOM, SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { entryTextLength } from "../../structures/entry.ts";
import { type Argument, block, double, int, key, oneOf, opt, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { secondsOrReply, waitingCommand } from "../core/waiting.ts";
import { AFTER_ALL, addElements } from "./add.ts";
import { run } from "./blocks.ts";
import { COUNT_NOT_POSITIVE, positiveOrReply, sideOrReply } from "./pop.ts";
import { removeEnds } from "./remove.ts";
import { isList, listLength, seek } from "./value.ts";

type Move = {
  readonly fromLeft: boolean;
  readonly toLeft: boolean;
  readonly least: number;
  readonly most: number;
  /** BULK. Otherwise each element is pushed as it is popped. */
  readonly keepsOrder: boolean;
};

/** Memory overhead per element, for its copy and for its argument. */
const COPY_BYTES = 200;
const ARGUMENT_BYTES = 32;

const TOO_LARGE = "ERR the elements are too large to be moved at once";

/** The options begin at argument `i`. */
function moveOrReply(args: Args, i: number, reply: Reply): Move | null {
  const fromLeft = sideOrReply(args, 3, reply);
  const toLeft = fromLeft === null ? null : sideOrReply(args, 4, reply);
  if (fromLeft === null || toLeft === null) return null;
  if (args.count === i) return { fromLeft, toLeft, least: 1, most: 1, keepsOrder: true };
  if (args.count !== i + 3 || !(args.is(i, "COUNT") || args.is(i, "EXACTLY"))) {
    reply.error(SYNTAX_ERROR);
    return null;
  }
  const most = positiveOrReply(args, i + 1, reply, COUNT_NOT_POSITIVE);
  const keepsOrder = most === 0 ? null : sideOrReply(args, i + 2, reply, "BULK", "OBO");
  if (keepsOrder === null) return null;
  return { fromLeft, toLeft, least: args.is(i, "COUNT") ? 1 : most, most, keepsOrder };
}

/** Copies of `count` elements from `first` on; null if they are too large for one command. */
function copiesOf(db: Database, p: number, first: number, count: number): Uint8Array[] | null {
  const copies: Uint8Array[] = [];
  for (let n = 0, bytes = 0; n < count; n++) {
    const at = seek(db, p, first + n);
    bytes += entryTextLength(run.source, at);
    if (bytes > TEXT_BYTES_MAX) return null;
    claimObjects(COPY_BYTES + entryTextLength(run.source, at));
    copies.push(entryCopy(db.store.heap, run.source, run.view, at));
  }
  return copies;
}

/** The arguments of a push to the destination. */
function pushOf(args: Args, elements: readonly Uint8Array[]): Args {
  const words = [args.take(2), ...elements];
  const bytes = words.reduce((sum, { length }) => sum + length, 0);
  // The request, and its copy for the reply or the journal.
  claim(2 * bytes + ARGUMENT_BYTES * words.length);
  const push = new Args(words.length + 1);
  push.count = words.length + 1;
  push.buffer = new Uint8Array(bytes);
  push.view = new DataView(push.buffer.buffer);
  for (const [n, word] of words.entries()) {
    push.start[n + 1] = push.end[n]!;
    push.end[n + 1] = push.end[n]! + word.length;
    push.buffer.set(word, push.end[n]!);
  }
  push.slot[1] = args.slot[2]!;
  push.hash[1] = args.hash[2]!;
  return push;
}

function propagate(db: Database, args: Args, push: Args, { fromLeft, toLeft }: Move): void {
  const { effects } = db.store;
  if (effects === null) return;
  const pushed = effects.command(toLeft ? "LPUSH" : "RPUSH", push.count);
  for (let i = 1; i < push.count; i++) pushed.word(push.buffer, push.start[i]!, push.end[i]!);
  const popped = effects.command(fromLeft ? "LPOP" : "RPOP", 3);
  popped.word(args.source(1), args.start[1]!, args.end[1]!);
  popped.integer(push.count - 2);
}

/** `moved` is in the destination's order. False if out of memory, and nothing has changed. */
function transfer(db: Database, args: Args, moved: Uint8Array[], move: Move): boolean {
  const { fromLeft, toLeft } = move;
  const push = pushOf(args, toLeft ? moved.toReversed() : moved);
  if (addElements(db, push, 1, db.find(args, 2), toLeft ? 0 : AFTER_ALL, 2, push.count) === 0)
    return false;
  db.changes.key(toLeft ? "lpush" : "rpush", args, 2);
  db.changes.addCount(moved.length - 1);
  const left = fromLeft ? moved.length : 0;
  const also = removeEnds(db, args, 1, db.find(args, 1), left, moved.length - left);
  db.changes.secondKey(fromLeft ? "lpop" : "rpop", args, 1, also);
  propagate(db, args, push, move);
  return true;
}

/** False, without a reply, if the source has too few elements. */
function take(db: Database, args: Args, move: Move, reply: Reply): boolean {
  const { fromLeft, keepsOrder, least, most, toLeft } = move;
  const refuse = (error: string): true => {
    reply.error(error);
    return true;
  };
  const p = db.findWrite(args, 1);
  if (p === 0) return false;
  if (!isList(db, p)) return refuse(WRONGTYPE);
  const length = listLength(db, p);
  if (length < least) return false;
  const count = Math.min(most, length);
  const moved = copiesOf(db, p, fromLeft ? 0 : length - count, count);
  if (moved === null) return refuse(TOO_LARGE);
  const to = db.findWrite(args, 2);
  if (to !== 0 && !isList(db, to)) return refuse(WRONGTYPE);
  // Popping and pushing at the same end of one list changes nothing.
  if (fromLeft !== toLeft || !args.isSame(1, 2)) {
    if (fromLeft === toLeft && !keepsOrder) moved.reverse();
    if (!transfer(db, args, moved, move)) return refuse(OOM);
  }
  reply.array(count);
  for (const element of moved) reply.bulk(element, 0, element.length);
  return true;
}

const ENDS: readonly Argument[] = [
  key(["RW", "access", "delete"], { name: "source" }),
  key(["RW", "insert"], { name: "destination" }),
  oneOf("wherefrom", token("LEFT"), token("RIGHT")),
  oneOf("whereto", token("LEFT"), token("RIGHT")),
];
const HOW_MANY: Argument = opt(
  block(
    "how-many",
    oneOf("selector", token("COUNT", int("count")), token("EXACTLY", int("exactly"))),
    oneOf("ordering", token("OBO"), token("BULK")),
  ),
);

export const LMOVEM: CommandSpec = {
  name: "LMOVEM",
  since: "8.10.0",
  complexity: "O(N) for N elements moved.",
  summary: "Moves several elements from one end of a list to one end of another.",
  flags: ["write", "denyoom"],
  traits: { pops: true },
  args: [...ENDS, HOW_MANY],
  locks: "keys",
  run(db, args, reply) {
    const move = moveOrReply(args, 5, reply);
    if (move !== null && !take(db, args, move, reply)) reply.nilArray();
  },
};

export const BLMOVEM: CommandSpec = waitingCommand(
  {
    name: "BLMOVEM",
    since: "8.10.0",
    complexity: "O(N) for N elements moved.",
    summary: "Like LMOVEM, but waits while the source has too few elements.",
    flags: ["write", "denyoom", "blocking"],
    args: [...ENDS, double("timeout"), HOW_MANY],
  },
  {
    read(_db, args, reply) {
      if (moveOrReply(args, 6, reply) === null) return null;
      const forMs = secondsOrReply(args, 5, reply);
      return Number.isNaN(forMs) ? null : { firstKey: 1, keys: 1, forMs };
    },
    take: (db, args, _firstKey, _keys, reply) =>
      take(db, args, moveOrReply(args, 6, reply)!, reply),
    isReady: (db, p) => p !== 0 && isList(db, p),
    destination: 2,
  },
);

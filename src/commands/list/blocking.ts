/** The blocking list commands. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { double, int, key, multiple, oneOf, opt, token } from "../core/grammar.ts";
import { type CommandMeta, type CommandSpec, SHORT_CALL_WORDS } from "../core/spec.ts";
import { secondsOrReply, type WaitingSpec, waitingCommand } from "../core/waiting.ts";
import { moveOrReply, popAnyOrReply, popOptionsOrReply, sideOrReply } from "./pop.ts";
import { isList } from "./value.ts";

const SECONDS = "The timeout can have a fractional part.";

function hasList(db: Database, p: number): boolean {
  return p !== 0 && isList(db, p);
}

function blockingPop(name: string, end: string, isLeft: boolean): CommandSpec {
  const meta: CommandMeta = {
    name,
    since: "2.0.0",
    inScripts: { redis: "7.2" },
    complexity: "O(N) for N keys.",
    summary: `Takes the ${end} element of the first list that has one, waiting while all are empty.`,
    flags: ["write", "blocking"],
    boundedWords: SHORT_CALL_WORDS,
    args: [multiple(key(["RW", "access", "delete"])), double("timeout")],
    history: [["6.0.0", SECONDS]],
  };
  return waitingCommand(meta, {
    read(_db, args, reply) {
      const forMs = secondsOrReply(args, args.count - 1, reply);
      if (Number.isNaN(forMs)) return null;
      return { firstKey: 1, keys: args.count - 2, forMs };
    },
    take: (db, args, firstKey, keys, reply) =>
      popAnyOrReply(db, args, firstKey, keys, isLeft, 0, reply),
    putBack: () => (isLeft ? "LPUSH" : "RPUSH"),
    isReady: hasList,
  });
}

export const BLPOP: CommandSpec = blockingPop("BLPOP", "first", true);
export const BRPOP: CommandSpec = blockingPop("BRPOP", "last", false);

export const BLMPOP: CommandSpec = waitingCommand(
  {
    name: "BLMPOP",
    since: "7.0.0",
    complexity: "O(K+N) for K keys and N elements taken.",
    summary: "Like LMPOP, but waits while all the lists are empty.",
    flags: ["write", "blocking"],
    args: [
      double("timeout"),
      int("numkeys"),
      multiple(key(["RW", "access", "delete"])),
      oneOf("where", token("LEFT"), token("RIGHT")),
      opt(token("COUNT", int("count"))),
    ],
  },
  {
    read(_db, args, reply) {
      const options = popOptionsOrReply(args, 2, reply);
      if (options === null) return null;
      const forMs = secondsOrReply(args, 1, reply);
      if (Number.isNaN(forMs)) return null;
      const { firstKey, keys } = options;
      return { firstKey, keys, forMs };
    },
    take(db, args, firstKey, keys, reply) {
      const { count, isLeft } = popOptionsOrReply(args, 2, reply)!;
      return popAnyOrReply(db, args, firstKey, keys, isLeft, count, reply);
    },
    putBack: (args, reply) => (popOptionsOrReply(args, 2, reply)!.isLeft ? "LPUSH" : "RPUSH"),
    isReady: hasList,
  },
);

/** Runs and propagates as LMOVE or RPOPLPUSH. */
function move(db: Database, args: Args, fromLeft: boolean, toLeft: boolean, reply: Reply): boolean {
  const before = reply.errors;
  if (!moveOrReply(db, args, fromLeft, toLeft, reply)) return false;
  const { effects } = db.store;
  if (effects === null || reply.errors !== before) return true;
  const hasSides = args.is(0, "BLMOVE");
  const words = effects.command(hasSides ? "LMOVE" : "RPOPLPUSH", args.count - 1);
  for (let i = 1; i <= 2; i++) words.word(args.source(i), args.start[i]!, args.end[i]!);
  if (!hasSides) return true;
  words.text(fromLeft ? "left" : "right");
  words.text(toLeft ? "left" : "right");
  return true;
}

function moving(
  timeoutAt: number,
  sideFrom: (args: Args, reply: Reply) => boolean | null,
  sideTo: (args: Args, reply: Reply) => boolean | null,
): WaitingSpec {
  return {
    read(_db, args, reply) {
      if (sideFrom(args, reply) === null || sideTo(args, reply) === null) return null;
      const forMs = secondsOrReply(args, timeoutAt, reply);
      if (Number.isNaN(forMs)) return null;
      return { firstKey: 1, keys: 1, forMs };
    },
    take: (db, args, _firstKey, _keys, reply) =>
      move(db, args, sideFrom(args, reply)!, sideTo(args, reply)!, reply),
    isReady: hasList,
    destination: 2,
    isNilThere: true,
  };
}

export const BLMOVE: CommandSpec = waitingCommand(
  {
    name: "BLMOVE",
    boundedWords: 6,
    since: "6.2.0",
    inScripts: { redis: "7.2" },
    complexity: "O(1)",
    summary: "Like LMOVE, but waits while the source is empty.",
    flags: ["write", "denyoom", "blocking"],
    args: [
      key(["RW", "access", "delete"], { name: "source" }),
      key(["RW", "insert"], { name: "destination" }),
      oneOf("wherefrom", token("LEFT"), token("RIGHT")),
      oneOf("whereto", token("LEFT"), token("RIGHT")),
      double("timeout"),
    ],
  },
  moving(
    5,
    (args, reply) => sideOrReply(args, 3, reply),
    (args, reply) => sideOrReply(args, 4, reply),
  ),
);

export const BRPOPLPUSH: CommandSpec = waitingCommand(
  {
    name: "BRPOPLPUSH",
    boundedWords: 4,
    since: "2.2.0",
    inScripts: { redis: "7.2" },
    complexity: "O(1)",
    summary: "Like RPOPLPUSH, but waits while the source is empty.",
    flags: ["write", "denyoom", "blocking"],
    args: [
      key(["RW", "access", "delete"], { name: "source" }),
      key(["RW", "insert"], { name: "destination" }),
      double("timeout"),
    ],
    history: [["6.0.0", SECONDS]],
    deprecated: { since: "6.2.0", replacedBy: "`BLMOVE RIGHT LEFT`" },
  },
  moving(
    3,
    () => false,
    () => true,
  ),
);

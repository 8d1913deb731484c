/** SLOWLOG and COMMANDLOG: the logs of slow or large calls. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { SlowEntry, SlowLog } from "../../observe/slow-log.ts";
import { unknownSubcommandOrArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { valkeyOnly } from "../core/availability.ts";
import { int, oneOf, opt, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { Session } from "../core/session.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";

const COUNT_ARGUMENT = 2;
const COUNT_DEFAULT = 10;
const ALL = -1;
const COUNT_ERROR = "ERR count should be greater than or equal to -1";

const HELP: readonly string[] = [
  "GET [<count>]",
  "    Reads the newest <count> entries: 10 by default, all for -1. Each has an ID, a Unix",
  "    time, microseconds, the arguments, and the address and name of the client.",
  "LEN",
  "    Counts the entries of the slow log.",
  "RESET",
  "    Empties the slow log.",
];

const FLAGS: CommandMeta["flags"] = ["admin", "loading", "stale"];

const SLOWLOG: CommandSpec = {
  name: "SLOWLOG",
  since: "2.2.12",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands of the log of slow commands.",
  flags: [],
  locks: "container",
};

/** The requested number of entries; NaN after an error reply. */
export function countOrReply(args: Args, reply: Reply): number {
  if (args.count === COUNT_ARGUMENT) return COUNT_DEFAULT;
  if (!int64OrReply(args, COUNT_ARGUMENT, reply, COUNT_ERROR)) return Number.NaN;
  const count = int64ToNumber(int64.hi, int64.lo);
  if (count >= ALL) return count === ALL ? Number.POSITIVE_INFINITY : count;
  reply.error(COUNT_ERROR);
  return Number.NaN;
}

/** A shard owner's port has only that owner's entries, since cluster clients add them up. */
function entriesOf({ ownerPort }: Session, log: SlowLog, count: number): SlowEntry[] {
  if (ownerPort < 0) return log.newest(count);
  return log
    .newest(Number.POSITIVE_INFINITY)
    .filter(({ owner }) => owner === ownerPort)
    .slice(0, count);
}

function lengthOf(session: Session, log: SlowLog): number {
  return session.ownerPort < 0 ? log.length : entriesOf(session, log, log.length).length;
}

function replyEntry(entry: SlowEntry, reply: Reply): void {
  reply.array(6);
  reply.integer(entry.id);
  reply.integer(entry.unixSeconds);
  reply.integer(entry.usec);
  reply.array(entry.words.length);
  for (const word of entry.words) reply.text(word);
  reply.text(entry.address);
  reply.text(entry.clientName);
}

const SLOWLOG_GET: CommandSpec = {
  name: "SLOWLOG GET",
  since: "2.2.12",
  complexity: "O(N) for N entries returned.",
  summary: "Reads the newest entries of the slow log.",
  flags: FLAGS,
  args: [opt(int("count"))],
  tips: ["request_policy:all_nodes", "nondeterministic_output"],
  history: [["4.0.0", "Each entry has the client`s address, port and name."]],
  differs:
    "Short calls that take constant or logarithmic time, such as GET, are timed only once in 64, " +
    "unless slowlog-log-slower-than is below 1000.",
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    if (args.count > COUNT_ARGUMENT + 1) {
      reply.error(unknownSubcommandOrArity(args));
      return;
    }
    const count = countOrReply(args, reply);
    if (Number.isNaN(count)) return;
    const entries = entriesOf(session, session.server.slowLog, count);
    reply.array(entries.length);
    for (const entry of entries) replyEntry(entry, reply);
  },
};

const SLOWLOG_HELP: CommandSpec = helpCommand("SLOWLOG", { since: "6.2.0" }, HELP);

const SLOWLOG_LEN: CommandSpec = {
  name: "SLOWLOG LEN",
  since: "2.2.12",
  complexity: "O(1)",
  summary: "Counts the entries of the slow log.",
  flags: FLAGS,
  tips: ["request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"],
  locks: "none",
  run: (session, _args, reply) => reply.integer(lengthOf(session, session.server.slowLog)),
};

const SLOWLOG_RESET: CommandSpec = {
  name: "SLOWLOG RESET",
  since: "2.2.12",
  complexity: "O(N) for N entries.",
  summary: "Empties the slow log.",
  flags: FLAGS,
  tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    session.server.slowLog.reset();
    reply.ok();
  },
};

const TYPE = oneOf("type", token("SLOW"), token("LARGE-REQUEST"), token("LARGE-REPLY"));

/** The log that the last argument names; null after an error reply. */
function logOrReply({ server }: Session, args: Args, reply: Reply): SlowLog | null {
  const i = args.count - 1;
  if (args.is(i, "SLOW")) return server.slowLog;
  if (args.is(i, "LARGE-REQUEST")) return server.largeRequests;
  if (args.is(i, "LARGE-REPLY")) return server.largeReplies;
  reply.error("ERR type should be one of the following: slow, large-request, large-reply");
  return null;
}

const COMMANDLOG_COMMANDS: readonly CommandSpec[] = [
  {
    name: "COMMANDLOG",
    since: "8.1.0",
    availability: valkeyOnly("8.1"),
    complexity: "That of the subcommand.",
    summary: "Groups the subcommands of the logs of slow calls, large requests and large replies.",
    flags: [],
    locks: "container",
  },
  {
    name: "COMMANDLOG GET",
    since: "8.1.0",
    complexity: "O(N) for N entries returned.",
    summary: "Reads the newest entries of a log, with their microseconds or bytes.",
    flags: FLAGS,
    args: [int("count"), TYPE],
    tips: ["request_policy:all_nodes", "nondeterministic_output"],
    differs: "The reply of a call that has blocked is not measured.",
    locks: "none",
    run(session, args, reply) {
      const count = countOrReply(args, reply);
      const log = Number.isNaN(count) ? null : logOrReply(session, args, reply);
      if (log === null) return;
      const entries = entriesOf(session, log, count);
      reply.array(entries.length);
      for (const entry of entries) replyEntry(entry, reply);
    },
  },
  helpCommand("COMMANDLOG", { since: "8.1.0" }, [
    "GET <count> <type>",
    "    Reads the newest <count> entries, all for -1, of SLOW, LARGE-REQUEST or LARGE-REPLY.",
    "LEN <type>",
    "    Counts the entries of a log.",
    "RESET <type>",
    "    Empties a log.",
  ]),
  {
    name: "COMMANDLOG LEN",
    since: "8.1.0",
    complexity: "O(1)",
    summary: "Counts the entries of a log.",
    flags: FLAGS,
    args: [TYPE],
    tips: ["request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"],
    locks: "none",
    run(session, args, reply) {
      const log = logOrReply(session, args, reply);
      if (log !== null) reply.integer(lengthOf(session, log));
    },
  },
  {
    name: "COMMANDLOG RESET",
    since: "8.1.0",
    complexity: "O(N) for N entries.",
    summary: "Empties a log.",
    flags: FLAGS,
    args: [TYPE],
    tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
    locks: "none",
    run(session, args, reply) {
      const log = logOrReply(session, args, reply);
      log?.reset();
      if (log !== null) reply.ok();
    },
  },
];

export const SLOWLOG_COMMANDS: readonly CommandSpec[] = [
  ...COMMANDLOG_COMMANDS,
  SLOWLOG,
  SLOWLOG_GET,
  SLOWLOG_HELP,
  SLOWLOG_LEN,
  SLOWLOG_RESET,
];

/** CLIENT PAUSE, UNPAUSE and UNBLOCK: suspending and resuming other clients. */
import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import { INT64_MAX } from "../../config/value-types.ts";
import { UNBLOCK_BY_ERROR, UNBLOCK_BY_TIMEOUT } from "../../observe/client-table.ts";
import {
  NOT_AN_INTEGER,
  TIMEOUT_NEGATIVE,
  TIMEOUT_NOT_AN_INTEGER,
  unknownSubcommandOrArity,
} from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int, oneOf, opt, since, token } from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

/** Index of the first argument after the subcommand. */
const REST = 2;

/** Parses argument `i` as milliseconds (0 for none, as in Redis), or returns an error message. */
function timeOf(args: Args, i: number, nowMs: number): number | string {
  if (!args.int64(i)) {
    return TIMEOUT_NOT_AN_INTEGER;
  }
  const { hi, lo } = int64;
  if (hi < 0) return TIMEOUT_NEGATIVE;
  const exact = (BigInt(hi) << 32n) + BigInt(lo);
  if (exact > INT64_MAX - BigInt(nowMs)) return "ERR timeout is out of range";
  return int64ToNumber(hi, lo);
}

/** Tells every thread to pause its clients. Returns an error message, or null. */
function pause(session: Session, args: Args): string | null {
  const at = REST + 1;
  if (args.count > at + 1) return unknownSubcommandOrArity(args);
  const isWrite = args.count > at && args.is(at, "WRITE");
  if (args.count > at && !isWrite && !args.is(at, "ALL")) {
    return "ERR CLIENT PAUSE mode must be WRITE or ALL";
  }
  const { server } = session;
  const ms = timeOf(args, REST, server.store.clock.unixMs);
  if (typeof ms === "string") return ms;
  server.services.clients.pauseClients(ms, !isWrite);
  return null;
}

/**
 * Notified threads start no new writes. Wait for the writes in progress before replying and before
 * starting the pause's timeout.
 */
export const CLIENT_PAUSE: CommandSpec = {
  name: "CLIENT PAUSE",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Holds back all commands, or only writes, for a time.",
  flags: ["admin", "noscript", "loading", "stale"],
  args: [int("timeout"), opt(since("6.2.0", oneOf("mode", token("WRITE"), token("ALL"))))],
  history: [["6.2.0", "Takes a mode: `WRITE` pauses only writes."]],
  locks: "each",
  awaitsQuiet: (error) => error === null,
  begin: (_db, args, session) => pause(session, args),
  part: () => "stop",
  finish(_db, error, _args, reply) {
    if (error === null) reply.ok();
    else reply.error(error as string);
  },
};

export const CLIENT_UNPAUSE: CommandSpec = {
  name: "CLIENT UNPAUSE",
  since: "6.2.0",
  complexity: "O(N) for N paused clients.",
  summary: "Ends a CLIENT PAUSE early.",
  flags: ["admin", "noscript", "loading", "stale"],
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    session.server.services.clients.unpauseClients();
    reply.ok();
  },
};

/** Does not unblock clients that are waiting for a pause to end. */
export const CLIENT_UNBLOCK: CommandSpec = {
  name: "CLIENT UNBLOCK",
  since: "5.0.0",
  complexity: "O(N) for N connections.",
  summary: "Ends another connection's blocking command with a timeout or an error.",
  flags: ["admin", "noscript", "loading", "stale"],
  args: [int("client-id"), opt(oneOf("unblock-type", token("TIMEOUT"), token("ERROR")))],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const at = REST + 1;
    const id = args.integer(REST);
    if (args.count > at + 1) {
      reply.error(unknownSubcommandOrArity(args));
    } else if (args.count > at && !args.is(at, "TIMEOUT") && !args.is(at, "ERROR")) {
      reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    } else if (id === null) {
      reply.error(NOT_AN_INTEGER);
    } else {
      const { server } = session;
      const isError = args.count > at && args.is(at, "ERROR");
      const how = isError ? UNBLOCK_BY_ERROR : UNBLOCK_BY_TIMEOUT;
      const thread = server.clients.unblock(id, how);
      if (thread >= 0) server.services.clients.endBlock({ thread, id });
      reply.integer(thread >= 0 ? 1 : 0);
    }
  },
};

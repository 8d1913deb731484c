/**
 * MULTI, EXEC, DISCARD, WATCH, UNWATCH. Between MULTI and EXEC the dispatcher queues requests; it
 * also runs EXEC, which has the locks of all of them.
 */
import { OOM } from "../../protocol/errors.ts";
import { key, multiple } from "../core/grammar.ts";
import { type CommandSpec, type GroupedCommand, group } from "../core/spec.ts";
import { addWatch, endTransaction, unwatch } from "./watch.ts";

const MULTI: CommandSpec = {
  name: "MULTI",
  since: "1.2.0",
  complexity: "O(1)",
  summary: "Begins to queue commands for EXEC.",
  flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
  traits: { isNeverQueued: true },
  locks: "none",
  run(session, _args, reply) {
    if (session.transaction.isOpen) {
      reply.error("ERR MULTI calls can not be nested");
      return;
    }
    session.transaction.begin();
    session.updateSlowPath();
    reply.ok();
  },
};

const EXEC: CommandSpec = {
  name: "EXEC",
  since: "1.2.0",
  complexity: "The sum of the queued commands.",
  summary: "Runs the queued commands in one atomic step, unless a watched key has changed.",
  flags: ["noscript", "loading", "stale", "skip_slowlog"],
  traits: { isNeverQueued: true },
  locks: "queued",
};

const DISCARD: CommandSpec = {
  name: "DISCARD",
  since: "2.0.0",
  complexity: "O(N) for N queued commands.",
  summary: "Drops the queued commands and ends the transaction.",
  flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
  traits: { isNeverQueued: true },
  locks: "none",
  run(session, _args, reply) {
    if (!session.transaction.isOpen) {
      reply.error("ERR DISCARD without MULTI");
      return;
    }
    endTransaction(session);
    reply.ok();
  },
};

const WATCH: CommandSpec = {
  name: "WATCH",
  since: "2.2.0",
  complexity: "O(1) per key.",
  summary: "Makes the next EXEC fail if any of these keys changes first.",
  flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
  traits: { isNeverQueued: true },
  args: [multiple(key(["RO"]))],
  locks: "keys",
  run(db, args, reply, session) {
    if (session.transaction.isOpen) {
      reply.error("ERR WATCH inside MULTI is not allowed");
      return;
    }
    for (let i = 1; i < args.count; i++) {
      if (addWatch(db, args, i, session.transaction)) continue;
      reply.error(OOM);
      return;
    }
    session.updateSlowPath();
    reply.ok();
  },
};

const UNWATCH: CommandSpec = {
  name: "UNWATCH",
  since: "2.2.0",
  complexity: "O(1)",
  summary: "Stops watching all keys.",
  flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
  locks: "none",
  run(session, _args, reply) {
    unwatch(session);
    reply.ok();
  },
};

export const TRANSACTIONS_COMMANDS: readonly GroupedCommand[] = group("transactions", [
  MULTI,
  EXEC,
  DISCARD,
  WATCH,
  UNWATCH,
]);

/** CLIENT REPLY, NO-EVICT and NO-TOUCH: what a connection switches on and off for itself. */
import type { Args } from "../../base/args.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { oneOf, token } from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

/** Index of the first argument after the subcommand. */
const REST = 2;

/** Passes ON or OFF to `set` and replies OK. Anything else is a syntax error. */
function switchOrReply(args: Args, reply: Reply, set: (on: boolean) => void): void {
  const on = args.is(REST, "ON");
  if (!on && !args.is(REST, "OFF")) {
    reply.error(SYNTAX_ERROR);
    return;
  }
  set(on);
  reply.ok();
}

export const CLIENT_NO_EVICT: CommandSpec = {
  name: "CLIENT NO-EVICT",
  since: "7.0.0",
  complexity: "O(1)",
  summary: "Exempts this connection from maxmemory-clients, or ends that.",
  flags: ["admin", "noscript", "loading", "stale"],
  args: [oneOf("enabled", token("ON"), token("OFF"))],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    switchOrReply(args, reply, (on) => {
      session.noEvict = on;
      session.publish();
    });
  },
};

export const CLIENT_NO_TOUCH: CommandSpec = {
  name: "CLIENT NO-TOUCH",
  since: "7.2.0",
  complexity: "O(1)",
  summary: "Keeps this connection's commands from marking keys as used, or ends that.",
  flags: ["noscript", "loading", "stale"],
  args: [oneOf("enabled", token("ON"), token("OFF"))],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    switchOrReply(args, reply, (on) => {
      session.noTouch = on;
      session.server.store.touches = !on;
      session.publish();
    });
  },
};

/** As in Redis, only ON gets a reply. */
export const CLIENT_REPLY: CommandSpec = {
  name: "CLIENT REPLY",
  since: "3.2.0",
  complexity: "O(1)",
  summary: "Turns replies on this connection on or off, or skips the next one.",
  flags: ["noscript", "loading", "stale", "no_multi"],
  args: [oneOf("action", token("ON"), token("OFF"), token("SKIP"))],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    if (args.is(REST, "ON")) {
      session.setReply("on");
      reply.ok();
    } else if (args.is(REST, "OFF")) {
      session.setReply("off");
    } else if (args.is(REST, "SKIP")) {
      session.setReply("skip");
    } else {
      reply.error(SYNTAX_ERROR);
    }
  },
};

/** MONITOR: the session is sent every command that is run. */
import type { Args } from "../../base/args.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

/** As in Redis, a repeated MONITOR gets no reply. */
export const MONITOR: CommandSpec = {
  name: "MONITOR",
  since: "1.0.0",
  complexity: "",
  summary: "Streams every command that the server runs to this connection.",
  flags: ["admin", "noscript", "loading", "stale"],
  traits: { tiesToThread: true },
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    if (session.monitor()) reply.ok();
  },
};

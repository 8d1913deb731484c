/** SHUTDOWN. */

import type { Args } from "../../base/args.ts";
import type { Config } from "../../config/config.ts";
import { savesSnapshots } from "../../config/keeping.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { hasToken, valkeyOnly } from "../core/availability.ts";
import { oneOf, opt, since, token } from "../core/grammar.ts";
import type { EndOptions } from "../core/hosts/server.ts";
import type { Server, Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

const FAILED = "ERR Errors trying to SHUTDOWN. Check logs.";
const EMBEDDED_MEMBER =
  "ERR This embedded store is a member of a quorum: only its application can close it.";
const SHUTDOWN_WORDS = ["NOSAVE", "SAVE", "NOW", "FORCE", "ABORT", "FAILOVER", "SAFE"] as const;

type Shutdown = EndOptions & {
  readonly aborts: boolean;
  readonly handsOver: boolean;
};

/** Parses SHUTDOWN's arguments; null after an error reply. */
function parseShutdownOrReply(args: Args, reply: Reply): Shutdown | null {
  const said = new Set<string>();
  for (let i = 1; i < args.count; i++) {
    const word = SHUTDOWN_WORDS.find((name) => args.is(i, name));
    if (word === undefined) {
      reply.error(SYNTAX_ERROR);
      return null;
    }
    said.add(word);
  }
  const aborts = said.has("ABORT");
  if ((aborts && said.size > 1) || (said.has("SAVE") && said.has("NOSAVE"))) {
    reply.error(SYNTAX_ERROR);
    return null;
  }
  const saves = said.has("SAVE") ? "save" : said.has("NOSAVE") ? "nosave" : "as-configured";
  return {
    saves,
    forces: said.has("FORCE"),
    isNow: said.has("NOW"),
    aborts,
    handsOver: said.has("FAILOVER"),
    isSafe: said.has("SAFE"),
  };
}

/** Whether SAFE forbids the shutdown; the log says why. */
export function isUnsafe({ cluster, log }: Server, { forces, isSafe }: EndOptions): boolean {
  if (!isSafe || cluster === null || cluster.ownSlots().length === 0) return false;
  const outcome = forces ? "FORCE overrides SAFE" : "SAFE refuses the shutdown";
  log("warning", `This primary has slots, so the cluster may go down without it: ${outcome}`);
  return !forces;
}

/** Whether a restart finds the data, if the server has shut down as configured. */
export function isPersistent(config: Config): boolean {
  return config.appendOnly || savesSnapshots(config);
}

/** Whether a stop that has not begun yet may keep the data, as a signal with `save` does. */
export function mayKeepData(config: Config): boolean {
  const saves = (words: string): boolean => words.split(" ").includes("save");
  return (
    isPersistent(config) ||
    saves(config.text("shutdown-on-sigterm")) ||
    saves(config.text("shutdown-on-sigint"))
  );
}

/** Whether this is a planned stop, after which the other nodes wait rather than lose writes. */
export function keepsData({ forces, isNow, saves }: EndOptions, config: Config): boolean {
  if (forces || isNow || saves === "nosave") return false;
  return saves === "save" || isPersistent(config);
}

/** A shutdown has no reply: the connection closes. */
export const SHUTDOWN: CommandSpec = {
  name: "SHUTDOWN",
  since: "1.0.0",
  forms: [{ ...valkeyOnly("9.0"), isUsed: (args) => hasToken(args, 1, 1, ["SAFE", "FAILOVER"]) }],
  complexity: "O(N) if N keys are saved; otherwise O(1).",
  summary: "Ends the server, after a snapshot if one is configured or asked for.",
  flags: ["admin", "noscript", "loading", "stale", "no_multi", "allow_busy"],
  args: [
    opt(oneOf("save-selector", token("NOSAVE"), token("SAVE"))),
    opt(since("7.0.0", token("NOW"))),
    opt(since("7.0.0", token("FORCE"))),
    opt(since("7.0.0", token("ABORT"))),
  ],
  history: [["7.0.0", "Takes `NOW`, `FORCE` and `ABORT`."]],
  differs:
    "Takes two words of Valkey. With `FAILOVER`, a primary of a cluster or quorum hands over " +
    "first. With `SAFE`, a cluster node that has slots refuses, unless `FORCE` is given too.",
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const shutdown = parseShutdownOrReply(args, reply);
    if (shutdown === null) return;
    if (shutdown.aborts) {
      if (session.server.isFrozen) {
        session.server.services.replication.unsettle();
        reply.ok();
      } else reply.error("ERR No shutdown in progress.");
      return;
    }
    const { cluster, groups, services } = session.server;
    const { persistence, process, running, settings } = services;
    // An embedded member would keep its lease after closing its ports, so no replica could follow
    // it.
    if (settings.isEmbedded && groups !== null) {
      reply.error(EMBEDDED_MEMBER);
      return;
    }
    if (shutdown.handsOver && cluster === null && groups === null) {
      reply.error("ERR SHUTDOWN FAILOVER is only supported in cluster mode.");
      return;
    }
    if (isUnsafe(session.server, shutdown)) {
      reply.error(FAILED);
      return;
    }
    // A script's partial writes must not be saved.
    const busy = running.refusal();
    if (busy !== null) {
      if (shutdown.saves === "nosave") process.shutdown();
      else reply.error(busy);
      return;
    }
    const answer = session.hold();
    const end = (isEnding: boolean): void =>
      answer((late) => {
        if (isEnding) session.closeAfterReply();
        else late.error(FAILED);
        if (isEnding && settings.isEmbedded) process.shutdown();
      });
    const { forces, handsOver, isNow = false, saves } = shutdown;
    if (settings.isEmbedded)
      persistence.prepareEnd({ saves, forces, keepsRunning: true }, (error) => end(error === null));
    else process.requestShutdown({ saves, forces, isNow }, handsOver, end);
  },
};

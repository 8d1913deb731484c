/** CONFIG: reading and changing directives. What a value may be is decided in `config/`. */

import type { Args } from "../../base/args.ts";
import { type Change, setError, splitAtBlanks } from "../../config/config.ts";
import { concernsFiles } from "../../config/keeping.ts";
import { concernsOomScore } from "../../config/oom-score.ts";
import { rewriteConfig } from "../../config/rewrite.ts";
import { findDirective } from "../../config/table.ts";
import { tlsProblem } from "../../config/tls.ts";
import { oldSubcommandError } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, multiple, str } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { FileClaim, ListenEndpoint, ListenError } from "../core/hosts/server.ts";
import type { Server, Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

/** Index of the first argument after the subcommand. */
const FIRST = 2;

function words(args: Args): string[] {
  const list: string[] = [];
  for (let i = FIRST; i < args.count; i++) list.push(args.text(i));
  return list;
}

const CONFIG: CommandSpec = {
  name: "CONFIG",
  since: "2.0.0",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands that read and change directives.",
  flags: [],
  locks: "container",
};

const CONFIG_GET: CommandSpec = {
  name: "CONFIG GET",
  since: "2.0.0",
  forms: [{ redis: "7.0", isUsed: (args) => args.count > 3 }],
  optionError: oldSubcommandError("CONFIG", "GET"),
  complexity: "O(N) for N patterns.",
  summary: "Reads the directives that match glob patterns.",
  flags: ["admin", "noscript", "loading", "stale"],
  args: [multiple(str("parameter"))],
  history: [["7.0.0", "Takes several patterns."]],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const pairs = session.server.config.get(words(args));
    reply.map(pairs.length / 2);
    for (const text of pairs) reply.text(text);
  },
};

function textOf(changes: readonly Change[], directive: string): string | undefined {
  return changes.find(({ name }) => name === directive)?.text;
}

function syncRefusal(
  { config, groups, services }: Server,
  text: string | undefined,
): string | null {
  if (text === undefined || text === config.text("min-sync-replicas")) return null;
  if (services.settings.isEmbedded)
    return "the calls of an embedded store cannot wait for replicas";
  return groups === null ? null : "the members of a quorum take it at their start";
}

/** Why the changes cannot be made to this server, or null. */
function refusalOf(server: Server, changes: readonly Change[]): string | null {
  if (textOf(changes, "port") === "auto") {
    return setError("port", "argument couldn't be parsed into an integer");
  }
  const sync = syncRefusal(server, textOf(changes, "min-sync-replicas"));
  if (sync !== null) return setError("min-sync-replicas", sync);
  if (textOf(changes, "appendonly") === "yes" && !server.services.settings.canLog()) {
    return setError("appendonly", "only the handle that made this store can log, and it is closed");
  }
  const tls = changes.find(({ name }) => name.startsWith("tls-"));
  const problem = tls === undefined ? null : tlsProblem(server.config, changes);
  if (problem !== null) {
    server.log("warning", problem);
    return setError(tls!.name, "Unable to update TLS configuration. Check server logs.");
  }
  if (textOf(changes, "bind") === undefined || server.topology === null) return null;
  return setError("bind", "the owners' ports keep their addresses until a restart");
}

/** The new listening endpoint, or null if it is unchanged. */
function placeOf({ config, tcpPort }: Server, changes: readonly Change[]): ListenEndpoint | null {
  const port = Number(textOf(changes, "port") ?? tcpPort);
  const tlsPort = Number(textOf(changes, "tls-port") ?? config.text("tls-port"));
  const bind = textOf(changes, "bind");
  if (bind !== undefined) return { port, tlsPort, bind: splitAtBlanks(bind) };
  return port === tcpPort && tlsPort === config.number("tls-port")
    ? null
    : { port, tlsPort, bind: null };
}

/**
 * Replies once the server has the locks of its files. If it is to listen elsewhere, the changes are
 * applied only when it does.
 */
function applyAndWait(
  session: Session,
  changes: Change[],
  place: ListenEndpoint | null,
  claim: FileClaim | null,
): void {
  const { server } = session;
  const answer = session.hold();
  const moved = (error: ListenError | null): void => {
    if (error === null) publish(server, changes);
    else if (concernsOomScore(changes)) server.services.settings.setOomScore([]);
    const end = (): void =>
      answer((reply) =>
        error === null ? reply.ok() : reply.error(setError(error.directive, error.reason)),
      );
    if (claim === null) end();
    else claim.end(end);
  };
  if (place === null) moved(null);
  else server.services.process.listenOn(place, moved);
}

function publish(server: Server, changes: Change[]): void {
  server.services.settings.publishConfig(changes);
  if (textOf(changes, "maxmemory") !== undefined) warnIfFull(server);
}

/** Applies the new OOM score at once. Returns an error message, or null. */
function oomScoreError(session: Session, changes: readonly Change[]): string | null {
  if (!concernsOomScore(changes)) return null;
  const { server } = session;
  const error = server.services.settings.setOomScore(changes);
  if (error === null) return null;
  // Restore the old score, since one of several changes may have been written.
  server.services.settings.setOomScore([]);
  server.log("warning", `Unable to write oom_score_adj: ${error}`);
  const named = changes.some(({ name }) => name === "oom-score-adj");
  return setError(
    named ? "oom-score-adj" : "oom-score-adj-values",
    "Failed to set current oom_score_adj. Check server logs.",
  );
}

/** The values of directives that are secrets, even if a word is missing before them. */
function secretValues(args: Args): number[] {
  const found: number[] = [];
  for (let i = FIRST; i + 1 < args.count; i++) {
    if (findDirective(args.text(i))?.row.sensitive === true) found.push(i + 1);
  }
  return found;
}

const CONFIG_SET: CommandSpec = {
  name: "CONFIG SET",
  since: "2.0.0",
  forms: [{ redis: "7.0", isUsed: (args) => args.count > 4 }],
  optionError: oldSubcommandError("CONFIG", "SET"),
  complexity: "O(N) for N directives.",
  summary: "Changes directives while the server runs: all of them, or none.",
  flags: ["admin", "noscript", "loading", "stale"],
  args: [multiple(block("data", str("parameter"), str("value")))],
  tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
  history: [["7.0.0", "Sets several directives at once."]],
  hidden: secretValues,
  differs:
    "With shard owners, bind needs a restart. A change to files that another server writes is refused.",
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const { server } = session;
    const { protectedConfigs } = server.config;
    const mayProtected =
      protectedConfigs === "yes" || (protectedConfigs === "local" && session.isLocal);
    const result = server.config.set(words(args), mayProtected);
    if (!result.ok) {
      reply.error(result.error);
      return;
    }
    const { changes } = result;
    const error = refusalOf(server, changes) ?? oomScoreError(session, changes);
    if (error !== null) {
      reply.error(error);
      return;
    }
    const ofFiles = changes.find(concernsFiles);
    const claim = ofFiles === undefined ? null : server.services.settings.claimFiles(changes);
    if (typeof claim === "string") {
      if (concernsOomScore(changes)) server.services.settings.setOomScore([]);
      reply.error(setError(ofFiles!.name, claim));
      return;
    }
    const place = placeOf(server, changes);
    if (place !== null || claim !== null) {
      applyAndWait(session, changes, place, claim);
      return;
    }
    if (changes.length > 0) publish(server, changes);
    reply.ok();
  },
};

/** Logs Redis's warning if the new `maxmemory` is below current usage. */
function warnIfFull(server: Server): void {
  const { maxmemory } = server.config;
  const used = server.services.memory.used();
  if (maxmemory === 0 || used <= maxmemory) return;
  server.log(
    "warning",
    `WARNING: the new maxmemory value set via CONFIG SET (${maxmemory}) is smaller than the ` +
      `current memory usage (${used}). This will result in key eviction and/or the inability to ` +
      "accept new write commands depending on the maxmemory-policy.",
  );
}

const CONFIG_RESETSTAT: CommandSpec = {
  name: "CONFIG RESETSTAT",
  since: "2.0.0",
  complexity: "O(1)",
  summary: "Sets the counters of INFO back to zero.",
  flags: ["admin", "noscript", "loading", "stale"],
  tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    session.server.services.settings.resetStats();
    reply.ok();
  },
};

const CONFIG_REWRITE: CommandSpec = {
  name: "CONFIG REWRITE",
  since: "2.8.0",
  complexity: "O(1)",
  summary: "Updates the configuration file with the current values.",
  flags: ["admin", "noscript", "loading", "stale"],
  tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const { config, services } = session.server;
    config.apply([{ name: "user", text: services.users.directive() }]);
    const error = rewriteConfig(config);
    if (error === null) reply.ok();
    else reply.error(error);
  },
};

const CONFIG_HELP: CommandSpec = helpCommand("CONFIG", { since: "5.0.0" }, [
  "GET <pattern>",
  "    Reads the directives that match glob patterns.",
  "SET <directive> <value>",
  "    Changes directives while the server runs: all of them, or none.",
  "RESETSTAT",
  "    Sets the counters of INFO back to zero.",
  "REWRITE",
  "    Updates the configuration file with the current values.",
]);

export const CONFIG_COMMANDS: readonly CommandSpec[] = [
  CONFIG,
  CONFIG_GET,
  CONFIG_SET,
  CONFIG_RESETSTAT,
  CONFIG_REWRITE,
  CONFIG_HELP,
];

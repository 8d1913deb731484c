/** CLIENT TRACKING and related subcommands, for client-side caching. */
import type { Args } from "../../base/args.ts";
import { NOT_AN_INTEGER, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int, multipleToken, oneOf, opt, str, token } from "../core/grammar.ts";
import type { ClientPlace, TrackingOptions } from "../core/hosts/connection.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

/** Index of the first argument after the subcommand. */
const REST = 2;

type Options = {
  bcast: boolean;
  optIn: boolean;
  optOut: boolean;
  noLoop: boolean;
  prefixes: string[];
  redirect: (ClientPlace & { row: number }) | null;
};

/** Reads the options from `first` on. Returns an error message, or null. */
function readOptions(session: Session, args: Args, first: number, options: Options): string | null {
  for (let i = first; i < args.count; i++) {
    const hasMore = i + 1 < args.count;
    if (args.is(i, "REDIRECT") && hasMore) {
      i++;
      const error = readRedirect(session, args, i, options);
      if (error !== null) return error;
    } else if (args.is(i, "BCAST")) {
      options.bcast = true;
    } else if (args.is(i, "OPTIN")) {
      options.optIn = true;
    } else if (args.is(i, "OPTOUT")) {
      options.optOut = true;
    } else if (args.is(i, "PREFIX") && hasMore) {
      i++;
      options.prefixes.push(args.text(i));
    } else if (args.is(i, "NOLOOP")) {
      options.noLoop = true;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return null;
}

function readRedirect(session: Session, args: Args, i: number, options: Options): string | null {
  if (options.redirect !== null) return "ERR A client can only redirect to a single other client";
  const id = args.integer(i);
  if (id === null) return NOT_AN_INTEGER;
  const [client] = session.server.clients.list([id]);
  if (client === undefined) return "ERR The client ID you want redirect to does not exist";
  // Invalidations are queued for the target's thread.
  session.server.clients.moves.pin(client.row);
  options.redirect = { id, thread: client.thread, row: client.row };
  return null;
}

const SWITCH_BEFORE =
  "mode before disabling tracking for this client, and then re-enabling it with a different mode.";

/** Redis's error for conflicting tracking options, or null. */
function conflict(options: Options, now: TrackingOptions | null): string | null {
  const { bcast, optIn, optOut, prefixes } = options;
  if (!bcast && prefixes.length > 0) return "ERR PREFIX option requires BCAST mode to be enabled";
  if (now !== null && (now.mode === "broadcast") !== bcast) {
    return `ERR You can't switch BCAST ${SWITCH_BEFORE.replace("mode", "mode on/off")}`;
  }
  if (bcast && (optIn || optOut)) return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (optIn && optOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if (now !== null && ((optIn && now.mode === "optout") || (optOut && now.mode === "optin"))) {
    return `ERR You can't switch OPTIN/OPTOUT ${SWITCH_BEFORE}`;
  }
  return overlap(prefixes, now?.prefixes ?? []);
}

function overlap(prefixes: readonly string[], before: readonly string[]): string | null {
  const meets = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a);
  const end = "Prefixes for a single client must not overlap.";
  for (const [i, prefix] of prefixes.entries()) {
    const old = before.find((other) => other !== prefix && meets(prefix, other));
    if (old !== undefined) {
      return `ERR Prefix '${prefix}' overlaps with an existing prefix '${old}'. ${end}`;
    }
    const other = prefixes.slice(i + 1).find((next) => meets(prefix, next));
    if (other !== undefined) {
      return `ERR Prefix '${prefix}' overlaps with another provided prefix '${other}'. ${end}`;
    }
  }
  return null;
}

function modeOf({ bcast, optIn, optOut }: Options): TrackingOptions["mode"] {
  if (bcast) return "broadcast";
  if (optIn) return "optin";
  return optOut ? "optout" : "all";
}

export const CLIENT_TRACKING: CommandSpec = {
  name: "CLIENT TRACKING",
  since: "6.0.0",
  complexity: "O(1), plus a check of the prefixes against each other.",
  summary: "Turns invalidation messages for client-side caching on or off.",
  flags: ["noscript", "loading", "stale"],
  traits: { tiesToThread: true },
  args: [
    oneOf("status", token("ON"), token("OFF")),
    opt(token("REDIRECT", int("client-id"))),
    opt(multipleToken(token("PREFIX", str("prefix")))),
    opt(token("BCAST")),
    opt(token("OPTIN")),
    opt(token("OPTOUT")),
    opt(token("NOLOOP")),
  ],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const options: Options = {
      bcast: false,
      optIn: false,
      optOut: false,
      noLoop: false,
      prefixes: [],
      redirect: null,
    };
    const error = readOptions(session, args, REST + 1, options);
    if (error !== null) {
      reply.error(error);
    } else if (args.is(REST, "ON")) {
      const problem = conflict(options, session.tracking);
      if (problem !== null) {
        reply.error(problem);
        return;
      }
      const { noLoop: isSilentOnOwn, redirect } = options;
      if (options.bcast && options.prefixes.length === 0) options.prefixes.push("");
      const prefixes = [...new Set([...(session.tracking?.prefixes ?? []), ...options.prefixes])];
      session.track({ mode: modeOf(options), isSilentOnOwn, redirect, prefixes });
      reply.ok();
    } else if (args.is(REST, "OFF")) {
      session.track(null);
      reply.ok();
    } else {
      reply.error(SYNTAX_ERROR);
    }
  },
};

export const CLIENT_CACHING: CommandSpec = {
  name: "CLIENT CACHING",
  since: "6.0.0",
  complexity: "O(1)",
  summary: "Opts the keys of the next command in to tracking, or out of it.",
  flags: ["noscript", "loading", "stale"],
  traits: { setsCaching: true },
  args: [oneOf("mode", token("YES"), token("NO"))],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const mode = session.tracking?.mode;
    const isYes = args.is(REST, "YES");
    if (mode === undefined) {
      reply.error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or " +
          "OPTOUT mode enabled",
      );
    } else if (!isYes && !args.is(REST, "NO")) {
      reply.error(SYNTAX_ERROR);
    } else if (mode !== (isYes ? "optin" : "optout")) {
      reply.error(
        `ERR CLIENT CACHING ${isYes ? "YES" : "NO"} is only valid when tracking is enabled in ` +
          `${isYes ? "OPTIN" : "OPTOUT"} mode.`,
      );
    } else {
      session.caching = isYes;
      reply.ok();
    }
  },
};

export const CLIENT_GETREDIR: CommandSpec = {
  name: "CLIENT GETREDIR",
  since: "6.0.0",
  complexity: "O(1)",
  summary: "Tells which client receives this connection's invalidation messages.",
  flags: ["noscript", "loading", "stale"],
  locks: "none",
  run: (session, _args, reply) => reply.integer(redirectionOf(session)),
};

function redirectionOf({ tracking }: Session): number {
  return tracking === null ? -1 : (tracking.redirect?.id ?? 0);
}

function flagsOf({ caching, server, tracking }: Session): string[] {
  if (tracking === null) return ["off"];
  const { isSilentOnOwn, mode, redirect } = tracking;
  const isBroken = redirect !== null && !server.clients.isOpen(redirect.row, redirect.id);
  return [
    "on",
    ...(mode === "broadcast" ? ["bcast"] : []),
    ...(mode === "optin" ? ["optin", ...(caching === true ? ["caching-yes"] : [])] : []),
    ...(mode === "optout" ? ["optout", ...(caching === false ? ["caching-no"] : [])] : []),
    ...(isSilentOnOwn ? ["noloop"] : []),
    ...(isBroken ? ["broken_redirect"] : []),
  ];
}

export const CLIENT_TRACKINGINFO: CommandSpec = {
  name: "CLIENT TRACKINGINFO",
  since: "6.2.0",
  complexity: "O(1)",
  summary: "Shows this connection's tracking settings.",
  flags: ["noscript", "loading", "stale"],
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const flags = flagsOf(session);
    const prefixes = [...(session.tracking?.prefixes ?? [])].sort();
    reply.map(3);
    reply.text("flags");
    reply.set(flags.length);
    for (const flag of flags) reply.text(flag);
    reply.text("redirect");
    reply.integer(redirectionOf(session));
    reply.text("prefixes");
    reply.array(prefixes.length);
    for (const prefix of prefixes) reply.text(prefix);
  },
};

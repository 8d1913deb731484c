/** SCRIPT: the scripts that EVALSHA finds. */

import { valkeyOnly } from "../core/availability.ts";
import { multiple, oneOf, opt, since, str, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { CommandSpec } from "../core/spec.ts";
import { shebangAt } from "./shebang-form.ts";

const SHA_CHARS = 40;

const HELP: readonly string[] = [
  "DEBUG (YES|SYNC|NO)",
  "    Chooses a debugging mode for scripts. ZeroHop has no debugger.",
  "EXISTS <sha1> [<sha1> ...]",
  "    Tells for each SHA-1 whether that script is cached.",
  "FLUSH [ASYNC|SYNC]",
  "    Empties the script cache.",
  "KILL",
  "    Stops the running script, unless it has written.",
  "LOAD <script>",
  "    Compiles and caches a script, and replies with its SHA-1.",
  "SHOW <sha1>",
  "    Reads the text of a cached script.",
];

export const SCRIPT_COMMANDS: readonly CommandSpec[] = [
  {
    name: "SCRIPT",
    since: "2.6.0",
    complexity: "That of the subcommand.",
    summary: "Groups the subcommands that manage cached scripts.",
    flags: [],
    locks: "container",
  },
  {
    name: "SCRIPT DEBUG",
    since: "3.2.0",
    complexity: "O(1)",
    summary: "Chooses a debugging mode for scripts. ZeroHop has no debugger.",
    flags: ["noscript"],
    args: [oneOf("mode", token("YES"), token("SYNC"), token("NO"))],
    differs: "There is no debugger: YES and SYNC are refused.",
    locks: "none",
    run(_session, args, reply) {
      if (args.is(2, "NO")) reply.ok();
      else if (args.is(2, "YES") || args.is(2, "SYNC")) {
        reply.error("ERR The debugger of scripts is not supported");
      } else reply.error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
    },
  },
  {
    name: "SCRIPT EXISTS",
    since: "2.6.0",
    complexity: "O(N) for N digests.",
    summary: "Tells for each SHA-1 whether that script is cached.",
    flags: ["noscript"],
    traits: { usesScriptCache: true },
    tips: ["request_policy:all_shards", "response_policy:agg_logical_and"],
    args: [multiple(str("sha1"))],
    locks: "none",
    run({ server }, args, reply) {
      const { scripts } = server.services;
      reply.array(args.count - 2);
      for (let i = 2; i < args.count; i++) reply.integer(scripts.has(args.lower(i)) ? 1 : 0);
    },
  },
  {
    name: "SCRIPT FLUSH",
    since: "2.6.0",
    complexity: "O(N) for N cached scripts.",
    summary: "Empties the script cache.",
    flags: ["noscript"],
    traits: { usesScriptCache: true },
    tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
    args: [opt(since("6.2.0", oneOf("flush-type", token("ASYNC"), token("SYNC"))))],
    history: [["6.2.0", "Takes `ASYNC` or `SYNC`."]],
    locks: "none",
    run({ server }, args, reply) {
      const isKnown = args.count === 2 || args.is(2, "ASYNC") || args.is(2, "SYNC");
      if (args.count > 3 || !isKnown) {
        reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
      }
      server.services.scripts.flush();
      reply.ok();
    },
  },
  {
    name: "SCRIPT KILL",
    since: "2.6.0",
    complexity: "O(1)",
    summary: "Stops the running script, unless it has written.",
    flags: ["noscript", "allow_busy"],
    tips: ["request_policy:all_shards", "response_policy:one_succeeded"],
    locks: "none",
    run({ server }, _args, reply) {
      const problem = server.services.running.kill(false);
      if (problem === null) reply.ok();
      else reply.error(problem);
    },
  },
  {
    name: "SCRIPT LOAD",
    since: "2.6.0",
    forms: [shebangAt(2)],
    complexity: "O(N) for a script of N bytes.",
    summary: "Compiles and caches a script, and replies with its SHA-1.",
    flags: ["noscript", "stale"],
    traits: { scriptAt: 2, usesScriptCache: true },
    tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
    args: [str("script")],
    locks: "none",
    run({ isHttp, server }, args, reply) {
      const loaded = server.services.scripts.load(args.text(2), isHttp === true);
      if ("error" in loaded) reply.error(loaded.error);
      else reply.text(loaded.sha);
    },
  },
  {
    name: "SCRIPT SHOW",
    since: "8.0.0",
    availability: valkeyOnly("8.0"),
    complexity: "O(1)",
    summary: "Reads the text of a cached script.",
    flags: ["noscript", "stale"],
    traits: { usesScriptCache: true },
    args: [str("sha1")],
    locks: "none",
    run({ server }, args, reply) {
      const text =
        args.length(2) === SHA_CHARS ? server.services.scripts.textOf(args.lower(2)) : null;
      if (text === null) reply.error("NOSCRIPT No matching script.");
      else reply.text(text);
    },
  },
  helpCommand("SCRIPT", { since: "5.0.0" }, HELP),
];

/**
 * COMMAND and its subcommands: what the command table says about itself.
 */

import type { Args } from "../../base/args.ts";
import { globMatchText } from "../../base/glob.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { CommandInfo } from "../core/catalog.ts";
import { commandDocs, commandInfo, statuses, writeDoc } from "../core/docs.ts";
import { categoryBit, FLAG_NO_MANDATORY_KEYS, namesOfBits } from "../core/flags.ts";
import { multiple, oneOf, opt, pattern, str, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import { KEY_FLAG_NAMES, KeyList } from "../core/key-specs.ts";
import { knows } from "../core/known-commands.ts";
import { MODULE_GROUPS } from "../core/modules.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

const HELP: readonly string[] = [
  "(no subcommand)",
  "    Describes every command: arity, flags and key positions.",
  "COUNT",
  "    Counts the commands of the server.",
  "LIST",
  "    Names all commands, or those that pass a filter.",
  "INFO [<command-name> ...]",
  "    Shows the arity, flags and key positions of some or all commands.",
  "DOCS [<command-name> ...]",
  "    Shows the summary and arguments of some or all commands.",
  "GETKEYS <full-command>",
  "    Tells which arguments of a command line are keys.",
  "GETKEYSANDFLAGS <full-command>",
  "    Like COMMAND GETKEYS, and tells how each key is used.",
];

/** Position of the first argument after COMMAND and its subcommand. */
const REST = 2;

/** Null for a command that the server's `target` lacks. */
function ifKnown({ server }: Session, command: CommandInfo | null): CommandInfo | null {
  return command !== null && knows(server.config.target, command) ? command : null;
}

function topCommands(session: Session): readonly CommandInfo[] {
  return session.server.commands.top.filter((command) => ifKnown(session, command));
}

function writeInfo(
  session: Session,
  commands: readonly (CommandInfo | null)[],
  reply: Reply,
): void {
  reply.array(commands.length);
  for (const command of commands) {
    if (command === null) reply.nil();
    else writeDoc(reply, commandInfo(command, session.server.config.target));
  }
}

/** The commands that the arguments name, null for an unknown name; all if there are none. */
function commandsNamed(session: Session, args: Args): readonly (CommandInfo | null)[] {
  const { commands } = session.server;
  if (args.count === REST) return topCommands(session);
  const named: (CommandInfo | null)[] = [];
  for (let i = REST; i < args.count; i++)
    named.push(ifKnown(session, commands.named(args.text(i))));
  return named;
}

function commandInfoOf(session: Session, args: Args, reply: Reply): void {
  writeInfo(session, commandsNamed(session, args), reply);
}

function commandDocsOf(session: Session, args: Args, reply: Reply): void {
  const known = commandsNamed(session, args).filter((command) => command !== null);
  const { target } = session.server.config;
  writeDoc(reply, { pairs: known.map((command) => [command.name, commandDocs(command, target)]) });
}

function replyKeys(session: Session, args: Args, reply: Reply, withFlags: boolean): void {
  const command = ifKnown(session, session.server.commands.resolve(args, REST));
  if (command === null) {
    reply.error("ERR Invalid command specified");
    return;
  }
  if (!command.hasKeys) {
    reply.error("ERR The command has no key arguments");
    return;
  }
  if (!command.takes(args.count - REST)) {
    reply.error("ERR Invalid number of arguments specified for command");
    return;
  }
  const keys = new KeyList();
  command.keyPositions(args, keys, REST);
  if (keys.count === 0 && !(command.flagBits & FLAG_NO_MANDATORY_KEYS)) {
    reply.error("ERR Invalid arguments specified for command");
    return;
  }
  reply.array(keys.count);
  for (let i = 0; i < keys.count; i++) {
    const at = keys.at[i]!;
    if (withFlags) reply.array(2);
    reply.bulk(args.source(at), args.start[at]!, args.end[at]!);
    if (withFlags) {
      const names = namesOfBits(keys.flags[i]!, KEY_FLAG_NAMES, KEY_FLAG_NAMES.length);
      writeDoc(reply, statuses(names));
    }
  }
}

/** Subcommands count as commands of their own, and containers too. */
function listCommands(session: Session, args: Args, reply: Reply): void {
  const keeps = args.count === REST ? () => true : filterOf(args);
  if (keeps === null) {
    reply.error(SYNTAX_ERROR);
    return;
  }
  const known = session.server.commands.callable.filter((command) => ifKnown(session, command));
  const names = known.filter(keeps).map(({ name }) => name);
  reply.array(names.length);
  for (const name of names) reply.text(name);
}

function filterOf(args: Args): ((command: CommandInfo) => boolean) | null {
  if (args.count !== REST + 3 || !args.is(REST, "FILTERBY")) return null;
  const wanted = args.text(REST + 2);
  if (args.is(REST + 1, "MODULE")) {
    const groups = Object.entries(MODULE_GROUPS).filter(([, { module }]) =>
      args.is(REST + 2, module.toUpperCase()),
    );
    return ({ spec }) => groups.some(([group]) => group === spec.group);
  }
  if (args.is(REST + 1, "ACLCAT")) {
    const bit = categoryBit(wanted.toLowerCase());
    return ({ categoryBits }) => (categoryBits & bit) !== 0;
  }
  if (args.is(REST + 1, "PATTERN")) return ({ name }) => globMatchText(wanted, name, true);
  return null;
}

const COMMAND: CommandSpec = {
  name: "COMMAND",
  since: "2.8.13",
  complexity: "O(N) for N commands in the server.",
  summary: "Describes every command: arity, flags and key positions.",
  flags: ["loading", "stale"],
  categories: ["connection"],
  arity: -1,
  tips: ["nondeterministic_output_order"],
  traits: { hasLongReply: true },
  locks: "none",
  run: (session, _args, reply) => writeInfo(session, topCommands(session), reply),
};

const COMMAND_COUNT: CommandSpec = {
  name: "COMMAND COUNT",
  since: "2.8.13",
  complexity: "O(1)",
  summary: "Counts the commands of the server.",
  flags: ["loading", "stale"],
  categories: ["connection"],
  locks: "none",
  run: (session, _args, reply) => reply.integer(topCommands(session).length),
};

const COMMAND_DOCS: CommandSpec = {
  name: "COMMAND DOCS",
  since: "7.0.0",
  complexity: "O(N) for N commands.",
  summary: "Shows the summary and arguments of some or all commands.",
  flags: ["loading", "stale"],
  categories: ["connection"],
  args: [opt(multiple(str("command-name")))],
  tips: ["nondeterministic_output_order"],
  traits: { hasLongReply: true },
  locks: "none",
  run: commandDocsOf,
};

const COMMAND_GETKEYS: CommandSpec = {
  name: "COMMAND GETKEYS",
  since: "2.8.13",
  complexity: "O(N) for N arguments.",
  summary: "Tells which arguments of a command line are keys.",
  flags: ["loading", "stale"],
  categories: ["connection"],
  args: [str("command"), opt(multiple(str("arg")))],
  locks: "none",
  run: (session, args, reply) => replyKeys(session, args, reply, false),
};

const COMMAND_GETKEYSANDFLAGS: CommandSpec = {
  name: "COMMAND GETKEYSANDFLAGS",
  since: "7.0.0",
  complexity: "O(N) for N arguments.",
  summary: "Like COMMAND GETKEYS, and tells how each key is used.",
  flags: ["loading", "stale"],
  categories: ["connection"],
  args: [str("command"), opt(multiple(str("arg")))],
  locks: "none",
  run: (session, args, reply) => replyKeys(session, args, reply, true),
};

const COMMAND_HELP: CommandSpec = helpCommand(
  "COMMAND",
  { since: "5.0.0", categories: ["connection"] },
  HELP,
);

const COMMAND_INFO: CommandSpec = {
  name: "COMMAND INFO",
  since: "2.8.13",
  complexity: "O(N) for N commands.",
  summary: "Shows the arity, flags and key positions of some or all commands.",
  flags: ["loading", "stale"],
  categories: ["connection"],
  args: [opt(multiple(str("command-name")))],
  tips: ["nondeterministic_output_order"],
  history: [["7.0.0", "Without names, it describes every command."]],
  traits: { hasLongReply: true },
  locks: "none",
  run: commandInfoOf,
};

const COMMAND_LIST: CommandSpec = {
  name: "COMMAND LIST",
  since: "7.0.0",
  complexity: "O(N) for N commands in the server.",
  summary: "Names all commands, or those that pass a filter.",
  flags: ["loading", "stale"],
  categories: ["connection"],
  args: [
    opt(
      token(
        "FILTERBY",
        oneOf(
          "filterby",
          token("MODULE", str("module-name")),
          token("ACLCAT", str("category")),
          token("PATTERN", pattern("pattern")),
        ),
      ),
    ),
  ],
  tips: ["nondeterministic_output_order"],
  locks: "none",
  run: listCommands,
};

export const COMMAND_COMMANDS: readonly CommandSpec[] = [
  COMMAND,
  COMMAND_COUNT,
  COMMAND_DOCS,
  COMMAND_GETKEYS,
  COMMAND_GETKEYSANDFLAGS,
  COMMAND_HELP,
  COMMAND_INFO,
  COMMAND_LIST,
];

/** MODULE. There are no modules, but tools ask for the list, and hardened setups name it. */
import { block, multiple, multipleToken, opt, str, token } from "../grammar.ts";
import { helpCommand } from "../help.ts";
import type { CommandMeta, CommandSpec } from "../spec.ts";

const ADMIN = { since: "4.0.0", complexity: "O(1)" } as const;
const FLAGS: CommandMeta["flags"] = ["admin", "noscript", "no_async_loading", "protected"];
const NO_MODULES = "ERR Error loading the extension: ZeroHop does not support modules.";

export const MODULE_COMMANDS: readonly CommandSpec[] = [
  {
    name: "MODULE",
    since: "4.0.0",
    complexity: "That of the subcommand.",
    summary: "Groups the subcommands for modules, which ZeroHop does not support.",
    flags: [],
    locks: "container",
  },
  helpCommand("MODULE", { since: "5.0.0" }, [
    "LIST",
    "    Lists the loaded modules: none.",
    "LOAD <path> [<arg> ...]",
    "    Fails: modules are not supported.",
    "LOADEX <path> [[CONFIG NAME VALUE] [CONFIG NAME VALUE]] [ARGS ...]",
    "    Fails: modules are not supported.",
    "UNLOAD <name>",
    "    Fails: no module is loaded.",
  ]),
  {
    ...ADMIN,
    name: "MODULE LIST",
    summary: "Gives an empty list, since there are no modules.",
    flags: ["admin", "noscript"],
    tips: ["nondeterministic_output_order"],
    locks: "none",
    run: (_session, _args, reply) => reply.array(0),
  },
  {
    ...ADMIN,
    name: "MODULE LOAD",
    summary: "Fails, since modules are not supported.",
    flags: FLAGS,
    args: [str("path"), opt(multiple(str("arg")))],
    locks: "none",
    run: (_session, _args, reply) => reply.error(NO_MODULES),
  },
  {
    ...ADMIN,
    name: "MODULE LOADEX",
    since: "7.0.0",
    summary: "Fails like MODULE LOAD.",
    flags: FLAGS,
    args: [
      str("path"),
      opt(multipleToken(token("CONFIG", block("configs", str("name"), str("value"))))),
      opt(multiple(token("ARGS", block("args", str("arg"))))),
    ],
    locks: "none",
    run: (_session, _args, reply) => reply.error(NO_MODULES),
  },
  {
    ...ADMIN,
    name: "MODULE UNLOAD",
    summary: "Fails, since no module is loaded.",
    flags: FLAGS,
    args: [str("name")],
    locks: "none",
    run: (_session, _args, reply) =>
      reply.error("ERR Error unloading module: no such module with that name"),
  },
];

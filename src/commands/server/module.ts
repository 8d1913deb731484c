/** MODULE. It lists the built-in modules, and loads no others. */
import { block, multiple, multipleToken, opt, str, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import { modulesOf } from "../core/known-commands.ts";
import { MODULES } from "../core/modules.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";

const ADMIN = { since: "4.0.0", complexity: "O(1)" } as const;
const FLAGS: CommandMeta["flags"] = ["admin", "noscript", "no_async_loading", "protected"];
const NO_MODULES = "ERR Error loading the extension: ZeroHop does not support modules.";

export const MODULE_COMMANDS: readonly CommandSpec[] = [
  {
    name: "MODULE",
    since: "4.0.0",
    complexity: "That of the subcommand.",
    summary: "Groups the subcommands for modules, which are built in and cannot be loaded.",
    flags: [],
    locks: "container",
  },
  helpCommand("MODULE", { since: "5.0.0" }, [
    "LIST",
    "    Lists the built-in modules.",
    "LOAD <path> [<arg> ...]",
    "    Fails: modules cannot be loaded.",
    "LOADEX <path> [[CONFIG NAME VALUE] [CONFIG NAME VALUE]] [ARGS ...]",
    "    Fails: modules cannot be loaded.",
    "UNLOAD <name>",
    "    Fails: the modules are built in.",
  ]),
  {
    ...ADMIN,
    name: "MODULE LIST",
    summary: "Lists the modules of Redis whose commands are built in.",
    flags: ["admin", "noscript"],
    tips: ["nondeterministic_output_order"],
    locks: "none",
    run(session, _args, reply) {
      const modules = modulesOf(session.server.config.target);
      reply.array(modules.length);
      for (const { name, version } of modules) {
        reply.map(4);
        for (const text of ["name", name, "ver"]) reply.text(text);
        reply.integer(version);
        for (const text of ["path", "", "args"]) reply.text(text);
        reply.array(0);
      }
    },
  },
  {
    ...ADMIN,
    name: "MODULE LOAD",
    summary: "Fails, since modules cannot be loaded.",
    flags: FLAGS,
    args: [str("path"), opt(multiple(str("arg")))],
    traits: { enabledBy: "enable-module-command" },
    locks: "none",
    run: (_session, _args, reply) => reply.error(NO_MODULES),
  },
  {
    ...ADMIN,
    name: "MODULE LOADEX",
    traits: { enabledBy: "enable-module-command" },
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
    summary: "Fails, since the modules are built in.",
    flags: FLAGS,
    args: [str("name")],
    traits: { enabledBy: "enable-module-command" },
    locks: "none",
    run(_session, args, reply) {
      const isBuiltIn = MODULES.some(({ name }) => args.is(2, name.toUpperCase()));
      const reason = isBuiltIn ? "the module is built in" : "no such module with that name";
      reply.error(`ERR Error unloading module: ${reason}`);
    },
  },
];

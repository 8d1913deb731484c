/** FT.CONFIG: the `search-*` directives, under the names and in the forms of RediSearch 2. */
import type { Config } from "../../config/config.ts";
import type { DirectiveSpec } from "../../config/directive.ts";
import { UNLIMITED_RESULTS } from "../../config/directives/modules.ts";
import { directiveValue, findSearchOption, searchOptions } from "../../config/search-options.ts";
import { yesNo } from "../../config/value-types.ts";
import { str } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";

function shownValue(config: Config, { name, type }: DirectiveSpec): string | null {
  const text = config.text(name);
  if (type === yesNo) return String(text === "yes");
  if (name === "search-default-scorer") return text.toUpperCase();
  const isUnlimited = Number(text) < 0 || Number(text) >= UNLIMITED_RESULTS;
  if (name.endsWith("-results") && isUnlimited) return "unlimited";
  return text === "" ? null : text;
}

const SHARED = {
  since: "8.0.0",
  complexity: "O(1)",
  flags: ["admin", "module", "noscript", "loading", "stale"],
} as const satisfies Partial<CommandMeta>;

const FT_CONFIG: CommandSpec = {
  name: "FT.CONFIG",
  since: "8.0.0",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands that read and change the options of search.",
  flags: ["module"],
  locks: "container",
};

const FT_CONFIG_GET: CommandSpec = {
  ...SHARED,
  name: "FT.CONFIG GET",
  summary: "Reads a search directive by its name in RediSearch, or with * all of them.",
  differs: "Options without a directive, such as GC_POLICY, are unknown.",
  args: [str("option")],
  locks: "none",
  run(session, args, reply) {
    const word = args.text(2);
    const options = word === "*" ? searchOptions() : [findSearchOption(word) ?? []].flat();
    const isMap = reply.proto === 3;
    if (isMap) reply.map(options.length);
    else reply.array(options.length);
    for (const { name, directive } of options) {
      if (!isMap) reply.array(2);
      reply.simple(name);
      const value = shownValue(session.server.config, directive);
      if (value === null) reply.nil();
      else reply.text(value);
    }
  },
};

const FT_CONFIG_SET: CommandSpec = {
  ...SHARED,
  name: "FT.CONFIG SET",
  summary: "Changes a search directive by its name in RediSearch.",
  differs:
    "Options that tune Redis or cut its answers short, such as TIMEOUT, are stored and have no effect. It accepts the same values as CONFIG SET, and refuses the others with its errors.",
  args: [str("option"), str("value")],
  locks: "none",
  run({ server }, args, reply) {
    const directive = findSearchOption(args.text(2))?.directive;
    if (directive === undefined) {
      reply.error("Invalid option");
      return;
    }
    const value = directiveValue(directive, args.text(3));
    const result = server.config.set([directive.name, value], false);
    if (!result.ok) {
      reply.error(result.error);
      return;
    }
    if (result.changes.length > 0) server.services.settings.publishConfig(result.changes);
    reply.ok();
  },
};

const FT_CONFIG_HELP: CommandSpec = helpCommand(
  "FT.CONFIG",
  { since: "8.0.0", flags: ["module", "loading", "stale"], differs: "It takes no option." },
  [
    "GET <option>",
    "    Reads an option of search, or with * all of them.",
    "SET <option> <value>",
    "    Changes an option of search on this server.",
  ],
);

export const CONFIGURING_COMMANDS: readonly CommandSpec[] = [
  FT_CONFIG,
  FT_CONFIG_GET,
  FT_CONFIG_SET,
  FT_CONFIG_HELP,
];

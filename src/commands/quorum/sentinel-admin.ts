/**
 * The SENTINEL subcommands by which tools manage a Sentinel. A quorum takes its members and timings
 * from its directives, so these succeed only where there is nothing to change.
 */
import { globMatchText } from "../../base/glob.ts";
import type { Config } from "../../config/config.ts";
import type { Roster } from "../../config/roster.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import { type Argument, block, multiple, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { inQuorum, replyShown, SINCE } from "./ask-member.ts";
import { sentinelNames } from "./sentinel-names.ts";

export const NO_SUCH_NAME = "ERR No such master with that name";

/** The options of SENTINEL SET that a quorum has, as SENTINEL MASTER shows them. */
export function primaryOptions(config: Config, { members }: Roster): Record<string, number> {
  return {
    quorum: (members.length >> 1) + 1,
    "failover-timeout": config.number("quorum-election-timeout-ms"),
    "parallel-syncs": members.length - 1,
  };
}

/** What fixes each option of SENTINEL SET. */
const FIXED_BY: ReadonlyMap<string, string> = new Map([
  ["down-after-milliseconds", "quorum-down-after-ms"],
  ["failover-timeout", "quorum-election-timeout-ms"],
  ["quorum", "quorum-peers"],
  ["parallel-syncs", "quorum-peers"],
]);

function globalOptions(config: Config): [name: string, value: string][] {
  return [
    ["resolve-hostnames", "yes"],
    ["announce-hostnames", "yes"],
    ["announce-ip", ""],
    ["announce-port", "0"],
    ["loglevel", config.text("loglevel")],
  ];
}

type Subcommand = {
  readonly name: string;
  readonly summary: string;
  readonly usage: string;
  readonly args?: Argument[];
  readonly run: Parameters<typeof inQuorum>[0];
};

const SUBCOMMANDS: readonly Subcommand[] = [
  {
    name: "CONFIG",
    summary: "Gets Sentinel's global options. SET accepts only their present values.",
    usage: " GET <pattern> [<pattern> ...] | SET <option> <value> [<option> <value> ...]",
    args: [str("action"), multiple(str("word"))],
    run(_groups, reply, args, { server }) {
      const options = globalOptions(server.config);
      const words = Array.from({ length: args.count - 3 }, (_, i) => args.text(3 + i));
      if (args.is(2, "GET")) {
        const isAsked = (name: string) => words.some((word) => globMatchText(word, name, true));
        replyShown(reply, Object.fromEntries(options.filter(([name]) => isAsked(name))));
        return;
      }
      const values = new Map(options);
      const isKept = (word: string, i: number): boolean =>
        i % 2 === 1 || values.get(word.toLowerCase()) === words[i + 1];
      if (!args.is(2, "SET") || words.length % 2 === 1) reply.error(SYNTAX_ERROR);
      else if (words.every(isKept)) reply.ok();
      else reply.error("ERR A member of a quorum is configured by its directives: use CONFIG SET");
    },
  },
  {
    name: "FLUSHCONFIG",
    summary: "Does nothing: a member saves its votes before it sends them.",
    usage: "",
    run: (_groups, reply) => reply.ok(),
  },
  {
    name: "PENDING-SCRIPTS",
    summary: "Returns an empty list: members run no scripts at events.",
    usage: "",
    run: (_groups, reply) => reply.array(0),
  },
  {
    name: "RESET",
    summary: "Counts the names that match the pattern. The list of members stays.",
    usage: " <pattern>",
    args: [str("pattern")],
    run({ roster }, reply, args, { server }) {
      const names = sentinelNames(server.config, roster);
      reply.integer(names.filter((name) => globMatchText(args.text(2), name, false)).length);
    },
  },
  {
    name: "SET",
    summary: "Accepts the present values of the primary's options, and refuses to change them.",
    usage: " <name> <option> <value> [<option> <value> ...]",
    args: [str("name"), multiple(block("data", str("option"), str("value")))],
    run({ roster }, reply, args, { server: { config } }) {
      const values: Record<string, number> = {
        ...primaryOptions(config, roster),
        "down-after-milliseconds": config.number("quorum-down-after-ms"),
      };
      let error = sentinelNames(config, roster).includes(args.text(2)) ? null : NO_SUCH_NAME;
      for (let i = 3; i < args.count && error === null; i += 2) {
        const option = args.text(i).toLowerCase();
        const directive = FIXED_BY.get(option);
        if (directive === undefined || i + 1 === args.count) {
          const shown = args
            .text(i)
            .slice(0, 128)
            .replace(/[\r\n]/g, " ");
          error = `ERR Unknown option or number of arguments for SENTINEL SET '${shown}'`;
        } else if (args.integer(i + 1) !== values[option]) {
          error = `ERR ${option} is ${values[option]}: change ${directive} on all members instead`;
        }
      }
      if (error === null) reply.ok();
      else reply.error(error);
    },
  },
];

export const ADMIN_SUBCOMMANDS: readonly CommandSpec[] = SUBCOMMANDS.map(
  ({ args, name, run, summary }) => ({
    name: `SENTINEL ${name}`,
    since: SINCE,
    complexity: "O(N) where N is the number of arguments",
    summary,
    flags: ["admin", "noscript", "loading", "stale"],
    ...(args !== undefined && { args }),
    locks: "none",
    run: inQuorum(run),
  }),
);

export const ADMIN_HELP: readonly string[] = SUBCOMMANDS.flatMap(({ name, summary, usage }) => [
  name + usage,
  `    ${summary}`,
]);

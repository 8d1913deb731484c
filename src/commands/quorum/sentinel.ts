/** SENTINEL: the queries by which clients find the primary of a quorum. */

import type { Reply } from "../../protocol/reply.ts";
import { type GroupMap, PRIMARY_GROUP, sentinelId } from "../../topology/group-map.ts";
import { ZEROHOP_ONLY } from "../core/availability.ts";
import { str } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { Shown } from "../core/hosts/quorum.ts";
import type { CommandSpec } from "../core/spec.ts";
import { askMember, inQuorum, replyAnswer, replyShown, SINCE } from "./ask-member.ts";
import { ADMIN_HELP, ADMIN_SUBCOMMANDS, NO_SUCH_NAME } from "./sentinel-admin.ts";
import { sentinelNames } from "./sentinel-names.ts";

type Query = {
  /** Other spellings follow the first. */
  readonly names: readonly string[];
  readonly summary: string;
  readonly about: "address" | "primary" | "replicas" | "sentinels";
  /** The answer to a name that no group has; null if the query takes no name. */
  readonly unknown: ((reply: Reply) => void) | null;
  write(reply: Reply, maps: readonly Shown[], groups: GroupMap): void;
};

const NO_PRIMARY = "IDONTKNOW No primary has been elected since this member started";

const noSuchName = (reply: Reply): void => reply.error(NO_SUCH_NAME);
const writeAll: Query["write"] = (reply, maps) => replyAnswer(reply, { maps });

function hasMajority({ roster, view }: GroupMap): boolean {
  return 2 * view.election.alive > roster.members.length;
}

function noQuorum({ view }: GroupMap): string {
  return `NOQUORUM ${view.election.alive} usable Sentinels. The majority cannot be reached`;
}

const QUERIES: readonly Query[] = [
  {
    names: ["GET-MASTER-ADDR-BY-NAME", "GET-PRIMARY-ADDR-BY-NAME"],
    summary: "Returns the host and port of the primary; during an election, of the last one.",
    about: "address",
    unknown: (reply) => reply.nilArray(),
    write(reply, [primary], groups) {
      // A client that is refused asks another member, which may know the new primary.
      const isSelf = primary?.["runid"] === sentinelId(groups.roster.self.id);
      if ((primary === undefined || isSelf) && !hasMajority(groups)) reply.error(noQuorum(groups));
      else if (primary === undefined) reply.error(NO_PRIMARY);
      else {
        reply.array(2);
        reply.text(String(primary["ip"]));
        reply.text(String(primary["port"]));
      }
    },
  },
  {
    names: ["MASTER", "PRIMARY"],
    summary: "Describes the primary.",
    about: "primary",
    unknown: noSuchName,
    write: (reply, [primary]) => replyShown(reply, primary!),
  },
  {
    names: ["MASTERS", "PRIMARIES"],
    summary: "Describes the primary, and the owner of each scope that has a name.",
    about: "primary",
    unknown: null,
    write: writeAll,
  },
  {
    names: ["REPLICAS", "SLAVES"],
    summary: "Describes the members other than the primary.",
    about: "replicas",
    unknown: noSuchName,
    write: writeAll,
  },
  {
    names: ["SENTINELS"],
    summary: "Describes the other members, which answer these queries too.",
    about: "sentinels",
    unknown: noSuchName,
    write: writeAll,
  },
];

function subcommands({ about, names, summary, unknown, write }: Query): CommandSpec[] {
  const run = inQuorum((groups, reply, args, session) => {
    const { config, services } = session.server;
    const names = sentinelNames(config, groups.roster);
    const group = unknown === null ? null : names.indexOf(args.text(2));
    if (unknown !== null && group === -1) {
      unknown(reply);
      return;
    }
    const resume = session.hold();
    const topic = about === "sentinels" && session.isSentinel === true ? "sentinel-ports" : about;
    services.quorum.ask({ kind: "sentinel", about: topic, group }, (answer) =>
      resume((late) => write(late, (answer as { maps: readonly Shown[] }).maps, groups)),
    );
  });
  return names.map((name) => ({
    name: `SENTINEL ${name}`,
    since: SINCE,
    complexity: "O(N) where N is the number of members",
    summary,
    flags: ["noscript", "loading", "stale", "no_multi"],
    ...(unknown !== null && { args: [str("name")] }),
    tips: ["nondeterministic_output"],
    locks: "none",
    run,
  }));
}

const CKQUORUM = "Checks that this member reaches enough others to elect a current replica.";
const FAILOVER = "Has the primary hand over to the replica with the most data.";
const askFailover = askMember(() => ({ kind: "sentinel-failover" }));
const MYID = "Returns the id under which the others list this member.";

export const SENTINEL_SUBCOMMANDS: readonly CommandSpec[] = [
  {
    name: "SENTINEL",
    since: SINCE,
    availability: ZEROHOP_ONLY,
    complexity: "That of the subcommand.",
    summary: "A container for the queries of Sentinel clients, answered by members of a quorum.",
    flags: [],
    locks: "container",
  },
  ...QUERIES.flatMap(subcommands),
  {
    name: "SENTINEL CKQUORUM",
    since: SINCE,
    complexity: "O(1)",
    summary: CKQUORUM,
    flags: ["loading", "stale"],
    args: [str("name")],
    tips: ["nondeterministic_output"],
    locks: "none",
    run: inQuorum((groups, reply, args, { server }) => {
      const { alive, lagging } = groups.view.election;
      const usable = `OK ${alive} usable Sentinels.`;
      if (!sentinelNames(server.config, groups.roster).includes(args.text(2))) noSuchName(reply);
      else if (!hasMajority(groups)) reply.error(noQuorum(groups));
      else if (lagging.length > 0 && lagging.length >= alive - 1)
        reply.error(`NOGOODSLAVE No replica keeps up with the primary: ${lagging.join(", ")}`);
      else reply.simple(`${usable} Quorum and failover authorization can be reached`);
    }),
  },
  {
    name: "SENTINEL FAILOVER",
    since: SINCE,
    complexity: "O(1)",
    summary: FAILOVER,
    flags: ["admin", "noscript", "loading", "stale", "no_multi"],
    args: [str("name")],
    locks: "none",
    run: inQuorum(({ roster }, reply, args, session) => {
      const group = sentinelNames(session.server.config, roster).indexOf(args.text(2));
      if (group < 0) noSuchName(reply);
      else if (group === PRIMARY_GROUP) askFailover(session, args, reply);
      else reply.error("ERR This name is a scope's: send MOVE-SCOPE to its owner");
    }),
  },
  {
    name: "SENTINEL MYID",
    since: SINCE,
    complexity: "O(1)",
    summary: MYID,
    flags: ["loading", "stale"],
    locks: "none",
    run: inQuorum(({ roster }, reply) => reply.text(sentinelId(roster.self.id))),
  },
  ...ADMIN_SUBCOMMANDS,
  helpCommand("SENTINEL", { since: SINCE }, [
    ...QUERIES.flatMap(({ names, summary, unknown }) => [
      `${names.join(" | ")}${unknown === null ? "" : " <name>"}`,
      `    ${summary}`,
    ]),
    "CKQUORUM <name>",
    `    ${CKQUORUM}`,
    "FAILOVER <name>",
    `    ${FAILOVER}`,
    "MYID",
    `    ${MYID}`,
    ...ADMIN_HELP,
  ]),
];

/**
 * CLUSTER subcommands that change the cluster. With shard owners the directive decides the layout,
 * so each of them is refused there.
 */

import type { Args } from "../../base/args.ts";
import { unknownSubcommandOrArity, wrongArity } from "../../protocol/errors.ts";
import { hasToken, valkeyOnly } from "../core/availability.ts";
import { block, display, int, multiple, oneOf, opt, since, str, token } from "../core/grammar.ts";
import type { ClusterOrder } from "../core/hosts/cluster.ts";
import type { CommandSpec } from "../core/spec.ts";
import {
  aboutNode,
  failover,
  meet,
  plain,
  replicate,
  reset,
  setConfigEpoch,
  setSlot,
  slotRanges,
  slots,
} from "./orders.ts";
import { type Ordering, orOrder } from "./with-topology.ts";

const FIXED = "Refused with shard-owners, from which the layout follows.";

/** With shard owners refuses; `arityError` looks closer than the arity can tell. */
export function change(
  parse: (args: Args) => ClusterOrder | string,
  arityError: (args: Args) => string | null,
): Ordering {
  return orOrder((_topology, _session, args, reply) => {
    const name = args.lower(1).toUpperCase();
    reply.error(
      arityError(args) ??
        `ERR This layout follows from shard-owners and cannot be changed by CLUSTER ${name}`,
    );
  }, parse);
}

export function anyCount(): null {
  return null;
}

function atMost(count: number): (args: Args) => string | null {
  return (args) => (args.count > count ? unknownSubcommandOrArity(args) : null);
}

/** Ranges come in pairs. */
function pairs(args: Args): string | null {
  return args.count % 2 === 1 ? wrongArity(`cluster|${args.lower(1)}`) : null;
}

export const CLUSTER_ADDSLOTS: CommandSpec = {
  name: "CLUSTER ADDSLOTS",
  since: "3.0.0",
  complexity: "O(N) for N slots.",
  summary: "Makes this node the owner of unassigned slots.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [multiple(int("slot"))],
  differs: FIXED,
  locks: "none",
  ...change(slots(true), anyCount),
};

export const CLUSTER_ADDSLOTSRANGE: CommandSpec = {
  name: "CLUSTER ADDSLOTSRANGE",
  since: "7.0.0",
  complexity: "O(N) for N slots.",
  summary: "Like CLUSTER ADDSLOTS, for ranges.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [multiple(block("range", int("start-slot"), int("end-slot")))],
  differs: FIXED,
  locks: "none",
  ...change(slotRanges(true), pairs),
};

export const CLUSTER_BUMPEPOCH: CommandSpec = {
  name: "CLUSTER BUMPEPOCH",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Gives this node the highest config epoch, without a vote.",
  flags: ["admin", "stale", "no_async_loading"],
  tips: ["nondeterministic_output"],
  differs: FIXED,
  locks: "none",
  ...change(plain("bump-epoch"), anyCount),
};

export const CLUSTER_DELSLOTS: CommandSpec = {
  name: "CLUSTER DELSLOTS",
  since: "3.0.0",
  complexity: "O(N) for N slots.",
  summary: "Makes this node forget who owns the given slots.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [multiple(int("slot"))],
  differs: FIXED,
  locks: "none",
  ...change(slots(false), anyCount),
};

export const CLUSTER_DELSLOTSRANGE: CommandSpec = {
  name: "CLUSTER DELSLOTSRANGE",
  since: "7.0.0",
  complexity: "O(N) for N slots.",
  summary: "Like CLUSTER DELSLOTS, for ranges.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [multiple(block("range", int("start-slot"), int("end-slot")))],
  differs: FIXED,
  locks: "none",
  ...change(slotRanges(false), pairs),
};

export const CLUSTER_FAILOVER: CommandSpec = {
  name: "CLUSTER FAILOVER",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Makes this replica take over from its primary.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [opt(oneOf("options", token("FORCE"), token("TAKEOVER")))],
  differs: FIXED,
  locks: "none",
  ...change(failover, atMost(3)),
};

export const CLUSTER_FLUSHSLOTS: CommandSpec = {
  name: "CLUSTER FLUSHSLOTS",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Makes this node give up all its slots. It must have no keys.",
  flags: ["admin", "stale", "no_async_loading"],
  differs: FIXED,
  locks: "none",
  ...change(plain("flush-slots"), anyCount),
};

export const CLUSTER_FORGET: CommandSpec = {
  name: "CLUSTER FORGET",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Drops a node from this node's view, and ignores gossip about it for a minute.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [str("node-id")],
  differs: FIXED,
  locks: "none",
  ...change(aboutNode("forget"), anyCount),
};

export const CLUSTER_MEET: CommandSpec = {
  name: "CLUSTER MEET",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Introduces this node to another, which joins their clusters.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [str("ip"), int("port"), opt(since("4.0.0", int("cluster-bus-port")))],
  history: [["4.0.0", "The port of the cluster bus can be given."]],
  differs: FIXED,
  locks: "none",
  ...change(meet, atMost(5)),
};

export const CLUSTER_REPLICATE: CommandSpec = {
  name: "CLUSTER REPLICATE",
  since: "3.0.0",
  forms: [
    {
      ...valkeyOnly("9.0"),
      isUsed: (args) => args.count > 3,
      error: wrongArity("cluster|replicate"),
    },
  ],
  complexity: "O(1)",
  summary: "Makes this node follow the given primary.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [str("node-id")],
  arity: -3,
  differs: `${FIXED} Otherwise it also takes \`NO ONE\`, as Valkey does.`,
  locks: "none",
  ...change(replicate, (args) => (args.count > 4 ? wrongArity("cluster|replicate") : null)),
};

export const CLUSTER_RESET: CommandSpec = {
  name: "CLUSTER RESET",
  since: "3.0.0",
  complexity: "O(N) for N nodes. A replica also drops its keys.",
  summary: "Makes this node forget its cluster, its search indexes and, with HARD, its identity.",
  flags: ["admin", "noscript", "stale"],
  args: [opt(oneOf("reset-type", token("HARD"), token("SOFT")))],
  differs:
    `${FIXED} Otherwise it also takes \`HARD REDIRECT\`, after which the node redirects its clients ` +
    "to the cluster that it has left, until it is stopped or used again.",
  locks: "none",
  ...change(reset, atMost(3)),
};

export const CLUSTER_SAVECONFIG: CommandSpec = {
  name: "CLUSTER SAVECONFIG",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Writes nodes.conf now.",
  flags: ["admin", "stale", "no_async_loading"],
  differs: FIXED,
  locks: "none",
  ...change(plain("save-config"), anyCount),
};

export const CLUSTER_SET_CONFIG_EPOCH: CommandSpec = {
  name: "CLUSTER SET-CONFIG-EPOCH",
  since: "3.0.0",
  complexity: "O(1)",
  summary: "Gives a fresh node its first config epoch.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [int("config-epoch")],
  differs: FIXED,
  locks: "none",
  ...change(setConfigEpoch, anyCount),
};

export const CLUSTER_SETSLOT: CommandSpec = {
  name: "CLUSTER SETSLOT",
  since: "3.0.0",
  forms: [{ ...valkeyOnly("8.0"), isUsed: (args) => hasToken(args, 4, 1, ["TIMEOUT"]) }],
  complexity: "O(1)",
  summary: "Marks a slot as importing, migrating or stable, or names its owner.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [
    int("slot"),
    oneOf(
      "subcommand",
      token("IMPORTING", display("node-id", str("importing"))),
      token("MIGRATING", display("node-id", str("migrating"))),
      token("NODE", display("node-id", str("node"))),
      token("STABLE"),
    ),
  ],
  differs:
    `${FIXED} Takes \`TIMEOUT ms\`, as Valkey does: it first waits until the connected replicas have ` +
    "all earlier writes, or fails with NOREPLICAS and changes nothing.",
  locks: "none",
  ...change(setSlot, anyCount),
};

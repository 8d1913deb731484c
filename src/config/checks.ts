/**
 * What directives demand of each other. Each rule is one function that gives one line, naming the
 * directives, or null. They run once, before the first port is bound.
 */

import { PORT_MAX } from "../limits.ts";
import { busPortOf, CLUSTER_BUS, QUORUM_BUS } from "./bus-port.ts";
import { AUTO_PORT, type Config } from "./config.ts";
import { parseRoster } from "./roster.ts";
import { tlsProblem } from "./tls.ts";

/** A block of TCP ports that the process will listen on, and the directive that says so. */
export type Listener = { directive: string; first: number; count: number };

/** The first rule that is broken, or null. */
export function checkConfig(config: Config): string | null {
  for (const rule of [
    exclusions,
    needs,
    ownerPorts,
    otherPorts,
    collisions,
    reachable,
    quorum,
    syncs,
    tlsProblem,
  ]) {
    const broken = rule(config);
    if (broken !== null) return broken;
  }
  return null;
}

/** Every TCP listener whose port is known; those that the system chooses are left out. */
export function listeners(config: Config): Listener[] {
  const list: Listener[] = [];
  const add = (directive: string, first: number, count = 1): void => {
    if (first > 0) list.push({ directive, first, count });
  };
  // An owner on the plain port takes its place.
  if (config.owners === 0 || config.port !== config.ownersPort) add("port", config.port);
  if (config.owners > 0) add("shard-owners-port", config.ownersPort, config.owners);
  if (config.text("quorum-peers") !== "") add("quorum-port", busPortOf(QUORUM_BUS, config));
  if (config.flag("cluster-enabled")) add("cluster-port", busPortOf(CLUSTER_BUS, config));
  add("tls-port", config.number("tls-port"));
  add("shard-owners-tls-port", config.number("shard-owners-tls-port"), config.owners);
  add("http-port", config.httpPort);
  add("http-tls-port", config.number("http-tls-port"));
  add("sentinel-port", config.number("sentinel-port"));
  add("admin-port", config.adminPort);
  return list;
}

/** Pairs of modes that are never on together. */
function exclusions(config: Config): string | null {
  const owners = config.owners > 0;
  const cluster = config.flag("cluster-enabled");
  const quorum = config.text("quorum-peers") !== "";
  const scopes = config.text("scopes") !== "";
  const replica = config.text("replicaof") !== "";
  const both = (a: string, b: string): string => `${a} and ${b} exclude each other`;
  if (owners && cluster) return both("shard-owners", "cluster-enabled");
  if (cluster && replica) return "replicaof directive not allowed in cluster mode";
  if (quorum && cluster) return both("quorum-peers", "cluster-enabled");
  if (scopes && cluster) return both("scopes", "cluster-enabled");
  if (quorum && replica) return both("quorum-peers", "replicaof");
  if (scopes && replica) return both("scopes", "replicaof");
  return null;
}

function needs(config: Config): string | null {
  const peers = config.text("quorum-peers") !== "";
  if (peers !== (config.text("quorum-node-id") !== "")) {
    return "quorum-node-id and quorum-peers need each other";
  }
  if (
    config.flag("cluster-enabled") &&
    config.flag("tls-cluster") &&
    config.number("tls-port") === 0
  )
    return "tls-cluster needs tls-port";
  if (config.text("scopes") !== "" && !peers) return "scopes needs quorum-peers";
  if (config.number("sentinel-port") !== 0 && !peers) return "sentinel-port needs quorum-peers";
  return null;
}

function syncs(config: Config): string | null {
  if (config.host.isSyncDenied !== true) return null;
  const keeper =
    (["appendonly", "cluster-enabled"] as const).find((name) => config.flag(name)) ??
    (["save", "quorum-peers"] as const).find((name) => config.text(name) !== "");
  if (keeper === undefined) return null;
  const remedy = keeper === "save" ? '; to keep nothing, give --save ""' : "";
  return `Node's --permission denies fsync, which ${keeper} needs${remedy}`;
}

function quorum(config: Config): string | null {
  const roster = parseRoster(config);
  if (roster === null || typeof roster === "string") return roster;
  if (config.number("min-sync-replicas") >= roster.members.length)
    return "min-sync-replicas must be less than the number of quorum-peers";
  const followsAll = roster.members.every(({ id }) => roster.followed.includes(id));
  if (config.number("min-sync-replicas") > 0 && roster.groups.length > 1 && !followsAll)
    return "min-sync-replicas needs scope-follow all: every member votes on every scope";
  const name = config.text("quorum-name");
  const isTaken = roster.groups.slice(1).some(({ prefix }) => prefix === name);
  if (isTaken && config.flag("scope-sentinel-names"))
    return `scope-sentinel-names: '${name}' is both a prefix and the quorum-name`;
  // A lease is two heartbeats shorter than this time, and must outlast one that is lost.
  if (config.number("quorum-down-after-ms") >= 5 * config.number("quorum-heartbeat-ms"))
    return null;
  return "quorum-down-after-ms must be at least 5 times quorum-heartbeat-ms";
}

function ownerPorts(config: Config): string | null {
  const { owners, ownersPort, ownersAnnouncePort } = config;
  const hasTls = config.number("shard-owners-tls-port") !== 0;
  if (owners === 0) return hasTls ? "shard-owners-tls-port needs shard-owners" : null;
  if (ownersPort === 0 && !hasTls) return "shard-owners-port is needed when port is 0";
  for (const [directive, first] of [
    ["shard-owners-port", ownersPort],
    ["shard-owners-announce-port", ownersAnnouncePort],
    ["shard-owners-announce-tls-port", config.number("shard-owners-announce-tls-port")],
  ] as const) {
    const last = first + owners - 1;
    if (first > 0 && last > PORT_MAX) {
      const block = `${directive} ${first}, ${owners} owners`;
      return `shard-owners: ports ${first}-${last} pass ${PORT_MAX} (${block})`;
    }
  }
  return null;
}

/** Ports that follow from another one. */
function otherPorts(config: Config): string | null {
  for (const { directive, first, count } of listeners(config)) {
    const last = first + count - 1;
    if (last > PORT_MAX) return `${directive}: port ${last} passes ${PORT_MAX}`;
  }
  return null;
}

function collisions(config: Config): string | null {
  const list = listeners(config);
  for (const [i, a] of list.entries()) {
    for (const b of list.slice(i + 1)) {
      const port = Math.max(a.first, b.first);
      if (port < a.first + a.count && port < b.first + b.count) {
        return `port ${port} is needed by both ${a.directive} and ${b.directive}`;
      }
    }
  }
  return null;
}

function reachable(config: Config): string | null {
  if (config.unixsocket !== "") return null;
  if (config.bind.length === 0) {
    return "configured to not listen anywhere: bind is empty and there is no unixsocket";
  }
  const chosen =
    [config.port, config.httpPort].includes(AUTO_PORT) ||
    (config.owners > 0 && config.ownersPort !== 0);
  const forClients = listeners(config).some(({ directive }) => directive !== "admin-port");
  if (chosen || forClients) return null;
  return "configured to not listen anywhere: port is 0 and there is no unixsocket";
}

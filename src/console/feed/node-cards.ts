/** The figures of each node. What a node has not told is null. */
import {
  figure,
  isPrimary,
  isUp,
  keyCount,
  type Member,
  type View,
} from "../../client/cluster-view.ts";
import type { Peers } from "../../client/peers.ts";
import { checked, pairsOf, stringOf } from "../../client/reply-values.ts";
import { stateOf } from "../../tool/cluster/findings.ts";
import { sum } from "../../tool/wording.ts";
import type { OwnClients } from "../own-clients.ts";
import type { Moment, NodeCard, Pace, Picture } from "../picture.ts";
import type { PaceMeter } from "./pace-meter.ts";

const UNKNOWN = {
  keys: null,
  expiring: null,
  memory: null,
  maxmemory: null,
  clients: null,
  waiting: null,
  calls: null,
  p99: null,
} as const;

type TrackedOf = (node: Member) => {
  readonly hue: number;
  readonly meter: PaceMeter;
  /** See `linksAmongClients`. */
  readonly links: number;
};

/** How many of a node's `connected_clients` are replication links. */
export async function linksAmongClients(
  peers: Peers,
  node: Member,
  hasScopes: boolean,
): Promise<number> {
  if (!hasScopes) return Number(node.info["master_link_status"] === "up");
  // INFO leaves out only the followers of the primary, and not those of a scope.
  const requests = ["master", "replica"].map((type) => ["CLIENT", "LIST", "TYPE", type]);
  const lists = (await peers.send(node.address, requests)).map(checked).map(stringOf);
  const links = lists.join("\n").split("\n").filter(Boolean).length;
  return Math.max(0, links - figure(node, "connected_slaves"));
}

/** A shard's calls are those of all its nodes, and its latency is that of the slowest. */
export function shardPaces(cards: readonly NodeCard[]): Moment["paces"] {
  const shards = Map.groupBy(
    cards.filter((card) => card.isUp),
    ({ hue }) => hue,
  );
  const paces = [...shards].map(([hue, nodes]) => {
    const [calls, p99s] = [
      nodes.flatMap((one) => one.calls ?? []),
      nodes.flatMap((one) => one.p99 ?? []),
    ];
    const pace: Pace = {
      calls: calls.length === 0 ? null : sum(calls, Number),
      p99: p99s.length === 0 ? null : Math.max(...p99s),
    };
    return [hue, pace];
  });
  return Object.fromEntries(paces);
}

function processClients(node: Member): number {
  const threads = Object.entries(node.info).filter(([name]) => /^thread\d+$/.test(name));
  const connections = sum(threads, ([, text]) => Number(pairsOf(text)["connections"]));
  return connections - figure(node, "connected_slaves");
}

/** Of shard owners, the first also stands for the plain port, as it does in the slow log. */
export function nodeCard(view: View, node: Member, of: TrackedOf, own: OwnClients): NodeCard {
  const { hue, links, meter } = of(node);
  const card = {
    id: node.id,
    name: node.name,
    address: node.address,
    hue,
    isPrimary: isPrimary(node),
    isUp: isUp(node),
    lacksQuorum: node.info["quorum_state"] === "no-quorum",
    state: stateOf(view, node, "in sync"),
    slots: node.slots.length,
  };
  if (!("run_id" in node.info)) return { ...card, ...UNKNOWN };
  const others = view.members.filter(
    (each) => each !== node && each.info["run_id"] === node.info["run_id"],
  );
  const clientsOf = (each: Member): number =>
    figure(each, "connected_clients") - own.count(each, "port");
  const isFirstOwner = node.info["owner"] === "0";
  const clients = isFirstOwner
    ? processClients(node) - own.count(node, "process") - sum(others, clientsOf)
    : clientsOf(node);
  const rest = (meter.processCalls ?? 0) - sum(others, (each) => of(each).meter.calls ?? 0);
  return {
    ...card,
    keys: keyCount(node),
    expiring: keyCount(node, "expires"),
    memory: figure(node, "used_memory"),
    maxmemory: figure(node, "maxmemory") / (1 + others.length),
    clients: Math.max(0, clients - links),
    waiting: figure(node, "blocked_clients"),
    calls: isFirstOwner && meter.calls !== null ? Math.max(meter.calls, rest) : meter.calls,
    p99: meter.p99,
  };
}

/** The picture without what it says of the nodes that have fallen silent since it was taken. */
export function withSilence(picture: Picture, addresses: readonly string[]): Picture {
  const silent = picture.nodes.filter(({ address, isUp }) => isUp && addresses.includes(address));
  const findings = silent.map(({ name }) => ({
    level: "problem" as const,
    what: `${name} does not answer.`,
    why: "It may be frozen, overloaded or cut off.",
  }));
  return {
    ...picture,
    silent: [...picture.silent, ...silent.filter((node) => node.isPrimary).map(({ name }) => name)],
    findings: [...findings, ...picture.findings],
    nodes: picture.nodes.map((node) =>
      silent.includes(node) ? { ...node, ...UNKNOWN, isUp: false, state: "does not answer" } : node,
    ),
  };
}

/**
 * Every node's view of a cluster, merged into one, and where they disagree. A node that answers
 * speaks for itself; for one that does not, its peers speak. The higher epoch wins a slot.
 */
import { mark } from "../base/mark.ts";
import { SLOTS } from "../limits.ts";
import { ReplyError } from "./client-errors.ts";
import { type NodeLine, parseNodeLines } from "./node-lines.ts";
import type { Peers } from "./peers.ts";
import type { ServerReply } from "./reply-reader.ts";
import { checked, type Fields, fieldsOf, infoOf, pairsOf, stringOf } from "./reply-values.ts";

export type Member = NodeLine & {
  /** Its announced name or host name if that is unique, else its address. */
  name: string;
  /** Why it gave no answer; null if it did. */
  readonly silence: string | null;
  /** INFO and CLUSTER INFO. */
  readonly info: Fields;
  readonly sees: readonly NodeLine[];
  /** The slots that it owns in the merged view. */
  slots: number[];
};

/** Slots for which `witness` names another owner than the merged view does. */
export type Dispute = {
  readonly slots: number[];
  readonly witness: Member;
  readonly believed: NodeLine | undefined;
  readonly owner: Member | undefined;
};

export type View = {
  readonly seed: string;
  /** Primaries by their first slot, each followed by its replicas. */
  readonly members: readonly Member[];
  readonly owners: readonly (Member | undefined)[];
  readonly disputes: readonly Dispute[];
};

const NAME_DIRECTIVE = "cluster-announce-human-nodename";

export const isUp = (member: Member): boolean => member.silence === null;
/** It is alive, but tells nothing of the cluster until it has its data. */
export const isLoading = ({ silence }: Member): boolean => silence?.startsWith("LOADING") === true;
export const isPrimary = (node: NodeLine): boolean => node.primaryId === null;

export function livePrimaries(view: View): Member[] {
  return view.members.filter(isUp).filter(isPrimary);
}

export function memberById(view: View, id: string | null | undefined): Member | undefined {
  return view.members.find((member) => member.id === id);
}

export function replicasOf(view: View, primary: Member): Member[] {
  return view.members.filter((member) => member.primaryId === primary.id);
}

/** A number of INFO; 0 if the node did not tell it. */
export function figure(member: Member, name: string): number {
  return Number(member.info[name]) || 0;
}

/** Adds up "keys" or "expires" over all databases. */
export function keyCount({ info }: Member, field = "keys"): number {
  const databases = Object.keys(info).filter((name) => /^db\d+$/.test(name));
  return databases.reduce((sum, name) => sum + Number(pairsOf(info[name]!)[field]), 0);
}

export function productOf({ info }: Member): "ZeroHop" | "Valkey" | "Redis" {
  if ("zerohop_version" in info) return "ZeroHop";
  return "valkey_version" in info ? "Valkey" : "Redis";
}

function readNodes(peers: Peers, reply: ServerReply, asked: string): NodeLine[] {
  const lines = parseNodeLines(stringOf(reply), asked);
  // A failed node may still be listed at an address that another has taken.
  const named = lines.filter(({ hostname }) => hostname !== "");
  for (const { address } of named)
    peers.noteNames(
      address,
      named.filter((line) => line.address === address).map(({ hostname }) => hostname),
    );
  return lines;
}

/** Asks one node about itself and its peers. */
export async function askMember(peers: Peers, address: string): Promise<Member> {
  const [nodes, info, state, config] = await peers.send(address, [
    ["CLUSTER", "NODES"],
    ["INFO"],
    ["CLUSTER", "INFO"],
    ["CONFIG", "GET", NAME_DIRECTIVE],
  ]);
  const sees = readNodes(peers, checked(nodes!), address);
  const own = sees.find((line) => line.flags.includes("myself"));
  if (own === undefined) throw new Error(`${address} does not list itself in CLUSTER NODES`);
  const name = fieldsOf(config)[NAME_DIRECTIVE] || own.hostname || address;
  const figures = { ...infoOf(info), ...infoOf(state) };
  // Some servers describe the cluster while they load, but their keys and offsets are not final.
  if (figures["loading"] === "1") throw new ReplyError("LOADING the node is loading its data");
  return { ...own, address, name, silence: null, info: figures, sees, slots: [] };
}

export function silentMember(line: NodeLine, silence: string): Member {
  return { ...line, name: line.hostname || line.address, silence, info: {}, sees: [], slots: [] };
}

async function askListed(peers: Peers, line: NodeLine): Promise<Member> {
  if (line.flags.includes("fail")) return silentMember(line, "its peers say that it has failed");
  if (line.flags.includes("noaddr")) return silentMember(line, "its address is not known");
  try {
    const member = await askMember(peers, line.address);
    return member.id === line.id ? member : silentMember(line, "another node has its address");
  } catch (error) {
    return silentMember(line, (error as Error).message.replace(`${line.address}: `, ""));
  }
}

/** Asks the seed, then every node that any node knows. Rejects only if the seed does not answer. */
export async function readView(peers: Peers, seed: string): Promise<View> {
  const found = new Map<string, Member>();
  // The seed is asked again at its announced address, which is the one that its peers can use.
  let lines = readNodes(peers, await peers.call(seed, "CLUSTER", "NODES"), seed);
  while (lines.length > 0) {
    const members = await Promise.all(lines.map((line) => askListed(peers, line)));
    for (const member of members) found.set(member.id, member);
    const unknown = members.flatMap(({ sees }) => sees.filter(({ id }) => !found.has(id)));
    lines = [...new Map(unknown.map((line) => [line.id, line])).values()];
  }
  return mergeView(seed, [...found.values()]);
}

function ownersBy<Line extends NodeLine>(lines: readonly Line[]): (Line | undefined)[] {
  const owners = new Array<Line | undefined>(SLOTS).fill(undefined);
  for (const line of lines.toSorted((a, b) => a.epoch - b.epoch)) {
    for (const [first, last] of line.ranges) owners.fill(line, first, last + 1);
  }
  return owners;
}

/** A slot has an owner if any node has heard a claim that a silent primary cannot repeat. */
function addSilentOwners(owners: (Member | undefined)[], members: readonly Member[]): void {
  if (!owners.includes(undefined)) return;
  const silent = new Map(members.filter((one) => !isUp(one)).map((one) => [one.id, one]));
  const lines = members.flatMap(({ sees }) => sees.filter(({ id }) => silent.has(id)));
  ownersBy(lines).forEach((line, slot) => {
    if (line && !owners[slot]) mark("a silent primary owns what any node has heard it claim");
    owners[slot] ??= line && silent.get(line.id);
  });
}

function disputesOf(witness: Member, owners: View["owners"]): Dispute[] {
  const disputes = new Map<string, Dispute>();
  ownersBy(witness.sees).forEach((believed, slot) => {
    const owner = owners[slot];
    if (believed?.id === owner?.id) return;
    const pair = `${believed?.id} ${owner?.id}`;
    if (!disputes.has(pair)) disputes.set(pair, { slots: [], witness, believed, owner });
    disputes.get(pair)!.slots.push(slot);
  });
  return [...disputes.values()];
}

/** Fills in the members' `slots`, and makes their names unique. */
export function mergeView(seed: string, members: readonly Member[]): View {
  const owners = ownersBy(members);
  addSilentOwners(owners, members);
  owners.forEach((owner, slot) => owner?.slots.push(slot));
  const twins = members.filter((a) => members.some((b) => a !== b && a.name === b.name));
  for (const twin of twins) twin.name = twin.address;
  const byId = new Map(members.map((member) => [member.id, member]));
  const rank = (member: Member): string => {
    const head = byId.get(member.primaryId ?? "") ?? member;
    const slot = String(head.slots[0] ?? SLOTS).padStart(5);
    return `${slot} ${head.address} ${head === member ? "" : member.address}`;
  };
  return {
    seed,
    members: members.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1)),
    owners,
    disputes: members
      .filter(({ sees }) => sees.length > 0)
      .flatMap((each) => disputesOf(each, owners)),
  };
}

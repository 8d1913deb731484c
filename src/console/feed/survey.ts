/** Finds the nodes of a deployment: a cluster, or a primary with its replicas or its quorum. */
import { normalAddress, parseAddress } from "../../client/addresses.ts";
import { ReplyError } from "../../client/client-errors.ts";
import {
  isPrimary,
  isUp,
  livePrimaries,
  type Member,
  mergeView,
  readView,
  silentMember,
  type View,
} from "../../client/cluster-view.ts";
import { type NodeLine, plainLine } from "../../client/node-lines.ts";
import type { Peers } from "../../client/peers.ts";
import { fieldsOf, infoOf, itemsOf, pairsOf } from "../../client/reply-values.ts";

export function isCluster(view: View): boolean {
  return view.members.some(({ epoch }) => epoch >= 0);
}

/** One live node of each process: shard owners share theirs. */
export function serversOf(view: View): Member[] {
  const live = view.members.filter(isUp).reverse();
  return [...new Map(live.map((node) => [node.info["run_id"] ?? node.id, node])).values()];
}

/** The nodes whose keys are out of reach. */
export function silentPrimaries(view: View): Member[] {
  // A quorum's silent members all pass for replicas, so without a primary each may have been it.
  const hasKeys = (node: Member): boolean =>
    isCluster(view) ? node.slots.length > 0 : isPrimary(node) || livePrimaries(view).length === 0;
  return view.members.filter((node) => !isUp(node) && hasKeys(node));
}

async function askPlain(
  peers: Peers,
  address: string,
): Promise<{ member: Member; others: NodeLine[] }> {
  const info = infoOf(await peers.call(address, "INFO"));
  const primaryId =
    info["role"] === "slave" ? `${info["master_host"]}:${info["master_port"]}` : null;
  const replicas = Object.keys(info)
    .filter((name) => /^slave\d/.test(name))
    .map((name) => pairsOf(info[name]!));
  const quorum =
    "quorum_state" in info
      ? itemsOf(await peers.ask(address, "QUORUM", "MEMBERS")).map(fieldsOf)
      : [];
  // INFO lists the members that follow this one by their IP addresses.
  const hosts = quorum.map((each) => parseAddress(each["address"]!).host);
  for (const { ip, port } of replicas) peers.noteNames(`${ip}:${port}`, hosts);
  const others = [
    ...quorum.map((each) => ({
      ...plainLine(normalAddress(each["address"]!), primaryId ?? address),
      hostname: each["id"]!,
    })),
    ...replicas.map(({ ip, port }) => plainLine(`${ip}:${port}`, address)),
    ...(primaryId === null ? [] : [plainLine(primaryId, null)]),
  ].filter((line) => /:[1-9]\d*$/.test(line.address));
  const name = others.find((line) => line.address === address)?.hostname || address;
  return {
    member: { ...plainLine(address, primaryId), name, silence: null, info, sees: [], slots: [] },
    others,
  };
}

async function readGroup(peers: Peers, seed: string): Promise<View> {
  const lines = new Map([[seed, plainLine(seed, null)]]);
  // By run id, since the seed may turn up again under the address that its peers use.
  const members = new Map<string, Member>();
  for (const [address, line] of lines) {
    try {
      const { member, others } = await askPlain(peers, address);
      members.set(member.info["run_id"] ?? address, member);
      for (const other of others) if (!lines.has(other.address)) lines.set(other.address, other);
    } catch (error) {
      if (address === seed) throw error;
      members.set(
        address,
        silentMember(line, (error as Error).message.replace(`${address}: `, "")),
      );
    }
  }
  return mergeView(seed, [...members.values()]);
}

async function surveyFrom(peers: Peers, address: string, last: View | null): Promise<View> {
  if (last !== null) return (isCluster(last) ? readView : readGroup)(peers, address);
  return readView(peers, address).catch(async (error) => {
    if (!(error instanceof ReplyError)) throw error;
    const group = await readGroup(peers, address);
    if (group.members.some(({ info }) => info["cluster_enabled"] === "1")) throw error;
    return group;
  });
}

/** The addresses to ask, best first. */
export function entrances(seed: string, last: View | null): string[] {
  const live = last?.members.filter(isUp).map(({ address }) => address) ?? [];
  return [...new Set([last?.seed ?? seed, ...live, seed])];
}

export async function survey(peers: Peers, seed: string, last: View | null): Promise<View> {
  let failure: unknown;
  for (const address of entrances(seed, last)) {
    try {
      return await surveyFrom(peers, address, last);
    } catch (error) {
      failure ??= error;
    }
  }
  throw failure;
}

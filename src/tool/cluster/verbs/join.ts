/** `create` and `add`: the verbs that let empty nodes in. */

import { type SlotRange, slotsIn } from "../../../base/slot-ranges.ts";
import { isLoopbackHost, normalAddress, parseAddress } from "../../../client/addresses.ts";
import {
  askMember,
  figure,
  isUp,
  keyCount,
  livePrimaries,
  type Member,
  type View,
} from "../../../client/cluster-view.ts";
import { bytesOf, itemsOf, stringOf } from "../../../client/reply-values.ts";
import { ipOf } from "../../../env/sockets/client-socket.ts";
import { SLOTS } from "../../../limits.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { counted } from "../../wording.ts";
import { busAdvice, notServing, untilAgreed } from "../agreement.ts";
import { named } from "../findings.ts";
import { type Context, currentView, type Job, order, type Step, until } from "../job.ts";
import { refuseLastCopy } from "../last-copies.ts";
import { hostOf, placeShards } from "../placement.ts";
import { refuseRemoved } from "../removed-node.ts";
import { pickPrimary } from "./spread.ts";

const knows = (a: Member, b: Member): boolean => a.sees.some(({ id }) => id === b.id);

function cliFor({ address }: Member): string {
  const { host, port } = parseAddress(address);
  return `zerohop cli ${host === "127.0.0.1" ? "" : `-h ${host} `}-p ${port}`;
}

/** Asks the nodes at these addresses about themselves. */
export async function askNew({ peers }: Context, words: readonly string[]): Promise<Member[]> {
  const nodes: Member[] = [];
  for (const address of words.map((word) => normalAddress(word))) {
    const node = await askMember(peers, address).catch((error: Error) => {
      const reason = error.message.replace(`${address}: `, "");
      throw new Refusal(
        `${address} cannot join (${reason}).`,
        "Start it with: --cluster-enabled yes",
      );
    });
    const twin = nodes.find(({ id }) => id === node.id);
    if (twin)
      throw new Refusal(
        `${twin.address} and ${address} are the same node.`,
        "Name each node once.",
      );
    nodes.push(node);
  }
  return nodes;
}

/** Refuses a node that has keys, slots other than `planned`, or peers outside `family`. */
async function refuseUsed(
  context: Context,
  node: Member,
  family: readonly Member[],
  planned?: SlotRange,
): Promise<void> {
  const reset = `Reset it: ${cliFor(node)} cluster reset`;
  const foreign = node.sees.find((line) => !family.some(({ id }) => id === line.id));
  if (foreign)
    throw new Refusal(
      `${node.name} is in another cluster, with ${foreign.address}.`,
      `Take it out: zerohop cluster remove ${foreign.address} ${node.address}`,
    );
  if (keyCount(node) > 0 && node.sees.length === 1) {
    const key = JSON.stringify(stringOf(await context.peers.ask(node.address, "RANDOMKEY")));
    throw new Refusal(
      `${node.name} is not empty: ${counted(keyCount(node), "key")} in database 0, such as ${key}.`,
      `Empty it: ${cliFor(node)} flushall`,
    );
  }
  if (node.ranges.length > 0 && String(node.ranges) !== String(planned)) {
    throw new Refusal(`${node.name} owns ${named(slotsIn(node.ranges))} already.`, reset);
  }
}

function refuseLoopbackMix(nodes: readonly Member[]): void {
  const near = nodes.find((node) => isLoopbackHost(hostOf(node)));
  const far = nodes.find((node) => !isLoopbackHost(hostOf(node)));
  if (near && far)
    throw new Refusal(
      `${far.address} cannot reach a node at ${near.address}.`,
      "Give addresses that work from every node.",
    );
}

/** Introduces each newcomer to all others, which is seconds faster than waiting for gossip. */
export function meetSteps(
  context: Context,
  newcomers: readonly Member[],
  all: readonly Member[],
): Step[] {
  const pairs = newcomers.flatMap((a, i) =>
    all
      .filter((b) => a.id !== b.id && newcomers.indexOf(b) < i && !(knows(a, b) && knows(b, a)))
      .map((b) => (knows(b, a) ? [b, a] : [a, b]) as [Member, Member]),
  );
  const run = async (): Promise<void> => {
    for (const [a, b] of pairs) await meet(context, a, b);
    await until(context, async () => {
      const now = await Promise.all(all.map(({ address }) => askMember(context.peers, address)));
      for (const a of now) {
        const b = now.find((each) => !knows(a, each));
        // A node that has not heard of its caller is the one whose port is closed.
        if (b !== undefined) return knows(b, a) ? busAdvice(a, b) : busAdvice(b, a);
      }
      return null;
    });
  };
  const who =
    newcomers.length === all.length
      ? "the nodes to each other"
      : `${newcomers.map(({ name }) => name).join(", ")} to the cluster`;
  return pairs.length === 0 ? [] : [{ text: `Introduce ${who}`, run }];
}

export async function meet(context: Context, caller: Member, called: Member): Promise<void> {
  const { host, port } = parseAddress(called.address);
  await order(context, caller, [["CLUSTER", "MEET", await ipOf(host), port, called.busPort]]);
}

export function followStep(context: Context, replica: Member, primary: Member): Step {
  return {
    text: `Make ${replica.name} a replica of ${primary.name}`,
    run: () => orderWhenLoaded(context, replica, "REPLICATE", primary.id),
  };
}

/** Sends a subcommand of CLUSTER, waiting while the node loads a copy. */
export function orderWhenLoaded(context: Context, node: Member, ...words: string[]): Promise<void> {
  return until(context, async () => {
    const [reply] = await order(context, node, [["CLUSTER", ...words]], /^LOADING/);
    return reply!.mark === "-" ? `${node.name} is loading its data` : null;
  });
}

function sharedHostNotes(shards: readonly (readonly Member[])[]): string[] {
  return shards.flatMap(([primary, ...replicas]) =>
    replicas
      .filter((replica) => hostOf(replica) === hostOf(primary!) && !isLoopbackHost(hostOf(replica)))
      .map(
        ({ name }) =>
          `${name} and its primary ${primary!.name} share a host: they would fail together.`,
      ),
  );
}

export async function create(context: Context, flags: Flags): Promise<Job> {
  const replicas = flags.count("replicas") ?? 0;
  const count = Math.floor(flags.words.length / (replicas + 1));
  if (count === 0) flags.refuse(`--replicas ${replicas} needs at least ${replicas + 1} nodes.`);
  const nodes = await askNew(context, flags.words);
  refuseLoopbackMix(nodes);
  const shards = placeShards(nodes, count);
  const steps: Step[] = [];
  const following: Step[] = [];
  for (const [i, shard] of shards.entries()) {
    const primary = shard[0]!;
    const range: SlotRange = [
      Math.round((i * SLOTS) / count),
      Math.round(((i + 1) * SLOTS) / count) - 1,
    ];
    await refuseUsed(context, primary, nodes, range);
    for (const replica of shard.slice(1)) {
      await refuseUsed(context, replica, nodes);
      if (replica.primaryId !== primary.id) following.push(followStep(context, replica, primary));
    }
    if (primary.ranges.length > 0) continue;
    const run = async (): Promise<void> => {
      // Distinct epochs spare the nodes from settling collisions. A node that has one refuses.
      for (const node of shard)
        await context.peers.ask(
          node.address,
          "CLUSTER",
          "SET-CONFIG-EPOCH",
          nodes.indexOf(node) + 1,
        );
      await order(context, primary, [["CLUSTER", "ADDSLOTS", ...slotsIn([range])]]);
    };
    steps.push({ text: `Give slots ${range.join("-")} to ${primary.name}`, run });
  }
  steps.push(...meetSteps(context, nodes, nodes), ...following);
  if (steps.length > 0)
    steps.push({
      text: "Wait until every node serves",
      run: () => untilAgreed(context, notServing),
    });
  const notes = sharedHostNotes(shards);
  if (count < 3) notes.push("Automatic failover needs at least 3 primaries.");
  const title = `Create a cluster of ${counted(count, "primary", "primaries")} and ${counted(nodes.length - count, "replica")}`;
  return { title, steps, notes };
}

async function functionSteps(
  context: Context,
  from: Member,
  nodes: readonly Member[],
): Promise<Step[]> {
  const [list] = await order(context, from, [["FUNCTION", "LIST"]], /^(?!NOREPLICAS)/);
  if (itemsOf(list).length === 0) return [];
  return nodes.map((node) => ({
    text: `Copy the functions of ${from.name} to ${node.name}`,
    async run() {
      const [dump] = await order(context, from, [["FUNCTION", "DUMP"]]);
      // A node outside the cluster has no replica to confirm a write, and no key to lose.
      const needed = figure(node, "min_sync_replicas");
      const need = (count: number): Promise<unknown> =>
        order(context, node, needed > 0 ? [["CONFIG", "SET", "min-sync-replicas", count]] : []);
      await need(0);
      try {
        await order(context, node, [["FUNCTION", "RESTORE", bytesOf(dump), "REPLACE"]]);
      } finally {
        await need(needed);
      }
    },
  }));
}

export async function add(context: Context, flags: Flags): Promise<Job> {
  const view = await currentView(context);
  const word = flags.text("replica-of");
  const primary = word === undefined ? null : pickPrimary(context, view, word);
  const job = await addNodes(context, view, await askNew(context, flags.words.slice(1)), primary);
  const absences = view.members
    .filter((node) => !isUp(node))
    .map(({ name }) => `${name} does not answer; it will hear the news when it is back.`);
  return { ...job, notes: [...absences, ...job.notes] };
}

/** Without a `primary` to follow, the nodes become primaries without slots. */
export async function addNodes(
  context: Context,
  view: View,
  nodes: readonly Member[],
  primary: Member | null,
): Promise<Job> {
  const fresh = nodes.filter((node) => !view.members.some(({ id }) => id === node.id));
  const all = [
    ...view.members.filter((old) => isUp(old) && !nodes.some(({ id }) => id === old.id)),
    ...nodes,
  ];
  refuseLoopbackMix(all);
  // redis-cli's add-node names the new node first.
  const veteran = fresh.find((node) => node.sees.some(({ ranges }) => ranges.length > 0));
  if (veteran && view.members.length === 1 && view.members[0]!.ranges.length === 0)
    throw new Refusal(
      `${veteran.name} is in a cluster, and ${context.seed} is the new node.`,
      `Name the cluster first: zerohop cluster add ${veteran.address} ${context.seed}`,
    );
  await refuseRemoved(context, view);
  for (const node of fresh) await refuseUsed(context, node, [...view.members, ...nodes]);
  const source = livePrimaries(view)[0];
  const steps = primary || !source ? [] : await functionSteps(context, source, fresh);
  steps.push(...meetSteps(context, nodes, all));
  for (const node of nodes) {
    if (primary === null || node.primaryId === primary.id) continue;
    if (node.ranges.length > 0)
      throw new Refusal(
        `${node.name} owns slots, so it cannot be a replica.`,
        `Empty it: zerohop cluster rebalance ${view.seed} --weight ${node.name}=0`,
      );
    refuseLastCopy(view, node);
    steps.push(followStep(context, node, primary));
  }
  // A newcomer learns of a dead node's slots only from that node.
  if (steps.length > 0 && view.owners.every((owner) => owner !== undefined && isUp(owner))) {
    steps.push({
      text: "Wait until every node serves",
      run: () => untilAgreed(context, notServing),
    });
  }
  const notes: string[] = [];
  if (primary !== null) notes.push(...sharedHostNotes([[primary, ...nodes]]));
  else if (fresh.length > 0)
    notes.push(
      `A new primary has no slots. To give it some: zerohop cluster rebalance ${view.seed}`,
    );
  return { title: `Add ${nodes.map(({ name }) => name).join(", ")}`, steps, notes };
}

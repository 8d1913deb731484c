/** Makes a cluster of empty nodes. */
import { SLOTS } from "../limits.ts";
import { fieldOf, type Request } from "./exchange.ts";
import { HOST, type Runner, type Site } from "./runner.ts";
import { gathersReplicas, until } from "./settling.ts";

export type Founder = {
  readonly runner: Runner;
  readonly id: string;
  readonly busPort: number;
  readonly isNew: boolean;
};

export async function founderOf(runner: Runner): Promise<Founder> {
  const text = String((await runner.send([["CLUSTER", "NODES"]]))[0]);
  const [, id = "", busPort] = /^(\w+) \S*?@(\d+)\S* myself/m.exec(text)!;
  return { runner, id, busPort: Number(busPort), isNew: /^.* connected\n$/.test(text) };
}

/** The first `primaries` nodes share the slots evenly; the others follow them in turn. */
export async function found(
  site: Site,
  nodes: readonly Founder[],
  primaries: number,
): Promise<void> {
  const firstSlot = (index: number): number => Math.round((index * SLOTS) / primaries);
  const all = (
    obstacle: (runner: Runner) => Promise<boolean>,
    among: readonly Founder[],
    what: string,
  ): Promise<void> =>
    until(site, async () => {
      for (const { runner } of among) if (await obstacle(runner)) return `${runner.port} ${what}`;
      return null;
    });
  for (const [index, { runner }] of nodes.entries()) {
    const requests: Request[] = [["CLUSTER", "SET-CONFIG-EPOCH", index + 1]];
    if (index < primaries)
      requests.push(["CLUSTER", "ADDSLOTSRANGE", firstSlot(index), firstSlot(index + 1) - 1]);
    for (const other of nodes.slice(0, index))
      requests.push(["CLUSTER", "MEET", HOST, other.runner.port, other.busPort]);
    await runner.send(requests);
  }
  const lacksNodes = async (runner: Runner): Promise<boolean> => {
    const known = String(await runner.send([["CLUSTER", "NODES"]]));
    return nodes.some(({ id }) => !known.includes(id));
  };
  await all(lacksNodes, nodes, "has not met all nodes");
  const replicas = nodes.slice(primaries);
  for (const [index, { runner }] of replicas.entries()) {
    await runner.send([["CLUSTER", "REPLICATE", nodes[index % primaries]!.id]]);
  }
  const isUnlinked = async (runner: Runner): Promise<boolean> =>
    fieldOf(await runner.send([["INFO", "replication"]]), "master_link_status") !== "up";
  await all(isUnlinked, replicas, "has no link to its primary");
  const isGathering = async (runner: Runner): Promise<boolean> =>
    gathersReplicas(await runner.send([["INFO", "replication"]]), replicas.length / primaries);
  await all(isGathering, nodes.slice(0, primaries), "lacks synchronous replicas");
  // CLUSTER SLOTS lists a replica only once it has received something, and a WAIT for more
  // replicas than there are sends each a request for its offset.
  await Promise.all(
    nodes.slice(0, primaries).map(({ runner }) => runner.send([["WAIT", nodes.length, 1]])),
  );
}

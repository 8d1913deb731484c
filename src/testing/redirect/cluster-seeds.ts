/**
 * The seeds of cluster clients, which tell one cluster from another. A connection shows only one
 * seed, so they are read from the client. Its members keep their names in forks and bundles.
 */
import type { Endpoint } from "../../env/network.ts";
import { addressOf, endpointOf, type Place, seedsOf } from "./addresses.ts";

type Seeds = Parameters<typeof seedsOf>[0];
type IoredisCluster = { resolveStartupNodeHostnames: unknown; readonly startupNodes: Seeds };
type NodeRedisCluster = { getSlotMaster: unknown; duplicate(): Seeds };
type ClusterClient = IoredisCluster | NodeRedisCluster;

export function isClusterClient(emitter: object): emitter is ClusterClient {
  return "resolveStartupNodeHostnames" in emitter || "getSlotMaster" in emitter;
}

export class ClusterSeeds {
  /** A client has no seeds yet when it is added. */
  private readonly unread: ClusterClient[] = [];
  /** By the address of a seed: the seeds that any client has named with it, by their addresses. */
  private readonly neighbors: Map<string, Map<string, Endpoint>> = new Map();

  add(client: ClusterClient): void {
    this.unread.push(client);
  }

  /** All seeds of the clients that have this one. */
  beside(place: Place): Place[] {
    for (const seeds of this.unread.splice(0).map(readSeeds)) {
      const entries = seeds.map((seed) => [addressOf(seed), endpointOf(seed)] as const);
      for (const [address] of entries)
        this.neighbors.set(address, new Map([...(this.neighbors.get(address) ?? []), ...entries]));
    }
    return [...(this.neighbors.get(addressOf(place))?.values() ?? [])];
  }
}

function readSeeds(client: ClusterClient): Place[] {
  try {
    return seedsOf("getSlotMaster" in client ? optionsOf(client) : client.startupNodes) ?? [];
  } catch {
    // The client reports bad seeds itself.
    return [];
  }
}

/** Some versions keep them private, but `duplicate` passes them to the constructor. */
function optionsOf(client: NodeRedisCluster): Seeds {
  const prototype = Object.getPrototypeOf(client);
  Object.setPrototypeOf(client, Object.create(prototype, { constructor: { value: Object } }));
  try {
    return client.duplicate();
  } finally {
    Object.setPrototypeOf(client, prototype);
  }
}

/**
 * Who owns which slot, as data. A slot's row is one Int32, changed only under its shard's lock:
 *
 *   state (2 bits: 0 nobody, 1 stable, 2 migrating, 3 importing) | node (15) | target (15)
 *
 * Node rows are immutable; a change makes a new row. Modes differ in who fills the rows. What
 * becomes of a request is decided in `redirect.ts`, for all modes alike.
 */

import { hostOf } from "../base/ip-address.ts";
import type { Config, EndpointType } from "../config/config.ts";
import { CLUSTERDOWN, CLUSTERDOWN_UNBOUND, moved } from "../protocol/errors.ts";
import { isIpv6 } from "./client-address.ts";
import { EncodedReplies } from "./encoded-replies.ts";
import type { OwnerSite, Sites } from "./owner-sites.ts";
import { ROUTE_CHANNEL, ROUTE_WRITES } from "./route-bits.ts";

export const SLOT_NOBODY = 0;
export const SLOT_STABLE = 1;
export const SLOT_MIGRATING = 2;
export const SLOT_IMPORTING = 3;

export const TARGET_BITS = 15;
const NODE_MASK = 0x7fff;

/** Who looks at the topology: a client, by where it came in. */
export type Viewer = {
  /** It came by TLS, and is led to ports for TLS. */
  readonly isSecure?: boolean;
  /** Index of the node that its port stands for; -1 if redirects do not concern it. */
  readonly node: number;
  readonly isUnix: boolean;
  /** "ip:port" where it came in. */
  readonly local: string;
  /** READONLY was said. */
  readonly readonlyMode: boolean;
  /** Its script or transaction is running, and holds locks. */
  readonly isNested?: boolean;
};

export type TopologyNode = {
  readonly index: number;
  readonly id: string;
  /** As bound; what is announced may differ. */
  readonly port: number;
  readonly firstSlot: number;
  readonly lastSlot: number;
  readonly configEpoch: number;
};

export function slotRow(state: number, node: number, target: number): number {
  return (state << 30) | (node << TARGET_BITS) | target;
}

export function rowState(row: number): number {
  return row >>> 30;
}

export function rowNode(row: number): number {
  return (row >>> TARGET_BITS) & NODE_MASK;
}

export function rowTarget(row: number): number {
  return row & NODE_MASK;
}

export class Topology {
  readonly slots: Int32Array;
  readonly nodes: readonly TopologyNode[];
  /** The owners are primaries, so each serves its slots without a closer look. */
  isUp = true;
  /** A member of a quorum that does not know yet where the primary's owners are. */
  isVacant = false;
  sites: Sites = { primary: null, replicas: [] };
  private siteChanges = 0;
  /** Replies that tell of the nodes, by protocol and address. */
  readonly encoded: EncodedReplies = new EncodedReplies();
  private readonly config: Config;
  /** The one concrete address that `bind` names, or empty. */
  private readonly boundAddress: string;

  constructor(
    slots: Int32Array,
    nodes: readonly TopologyNode[],
    config: Config,
    boundAddress: string,
  ) {
    this.slots = slots;
    this.nodes = nodes;
    this.config = config;
    this.boundAddress = boundAddress;
  }

  setSites(sites: Sites, isVacant: boolean): void {
    this.sites = sites;
    this.isVacant = isVacant;
    this.isUp = sites.primary === null && !isVacant;
    this.siteChanges++;
  }

  /** What this process tells a primary or a replica of its owners. */
  get announcement(): string {
    const first = this.nodes[0]!;
    const { firstPort, firstTlsPort } = this.ownPorts;
    const words = [firstPort, this.nodes.length, first.id];
    return (firstTlsPort === 0 ? words : [...words, firstTlsPort]).join(" ");
  }

  explain(viewer: Viewer, slot: number, row: number, routing: number): string | null {
    if (rowState(row) === SLOT_NOBODY) return CLUSTERDOWN_UNBOUND;
    const node = this.nodes[rowNode(row)]!;
    if (this.isVacant) return CLUSTERDOWN;
    const { primary } = this.sites;
    if (primary !== null) {
      const mayRead = viewer.readonlyMode || (routing & ROUTE_CHANNEL) !== 0;
      const isServed = node.index === viewer.node && mayRead && (routing & ROUTE_WRITES) === 0;
      return isServed ? null : moved(slot, primary.host, this.portFor(viewer, node, primary));
    }
    if (node.index === viewer.node) return null;
    return moved(slot, this.endpoint(viewer) ?? "", this.portFor(viewer, node, null));
  }

  /** The node that CLUSTER calls myself: that of the viewer's port, else the first one. */
  nodeOf(viewer: Viewer): TopologyNode {
    return this.nodes[Math.max(viewer.node, 0)]!;
  }

  /** The owner here that has this id, or the same slots as the owner elsewhere that has it. */
  nodeById(id: string): TopologyNode | undefined {
    const { primary, replicas } = this.sites;
    return this.nodes.find((node) =>
      [null, primary, ...replicas].some((site) => (site?.ids[node.index] ?? node.id) === id),
    );
  }

  /** As announced. */
  get ownPorts(): Pick<OwnerSite, "firstPort" | "firstTlsPort"> {
    const { config } = this;
    const [bound, boundTls] = [this.nodes[0]!.port, config.number("shard-owners-tls-port")];
    const firstTlsPort = boundTls && (config.number("shard-owners-announce-tls-port") || boundTls);
    const firstPort = bound === boundTls ? firstTlsPort : config.ownersAnnouncePort || bound;
    return { firstPort, firstTlsPort };
  }

  /** The port of an owner of `site`, or with null of this process, that suits the viewer. */
  portFor({ isSecure }: Viewer, node: TopologyNode, site: OwnerSite | null): number {
    const { firstPort, firstTlsPort } = site ?? this.ownPorts;
    return (isSecure && firstTlsPort !== 0 ? firstTlsPort : firstPort) + node.index;
  }

  /** Address by IP: announced, else bound, else where the viewer came in. */
  ip(viewer: Viewer): string {
    const forClients = this.config.text(
      isIpv6(viewer) ? "cluster-announce-client-ipv6" : "cluster-announce-client-ipv4",
    );
    if (forClients !== "") return forClients;
    if (this.config.announceIp !== "") return this.config.announceIp;
    if (this.boundAddress !== "") return this.boundAddress;
    return viewer.isUnix ? "127.0.0.1" : hostOf(viewer.local);
  }

  /** Empty if none is announced. */
  hostname(): string {
    return this.config.announceHostname;
  }

  /**
   * The host that clients are to use, as CLUSTER SLOTS names it: "?" for a name that is not set,
   * null for an unknown endpoint. MOVED and CLUSTER SHARDS have an empty host in place of null.
   */
  endpoint(viewer: Viewer): string | null {
    switch (this.config.endpointType) {
      case "ip":
        return this.ip(viewer);
      case "hostname":
        return this.config.announceHostname === "" ? "?" : this.config.announceHostname;
      case "unknown-endpoint":
        return null;
    }
  }

  get endpointType(): EndpointType {
    return this.config.endpointType;
  }

  /** Changes whenever something that is announced may have changed. */
  get generation(): number {
    return this.config.generation + this.siteChanges;
  }
}

/**
 * What the faults did to which node and when, and the rule that follows from it: a confirmed write
 * may vanish only if faults destroyed every copy of it, or kept every copy out of the election for
 * a whole timeout. Nodes are named by their index; times are of `performance.now()`.
 */

/** Bytes that a node sent this long before a cut have passed the proxies. */
const IN_FLIGHT_MS = 500;
/** A node that is back needs this long to reach the others again. */
const REJOIN_MS = 500;
/** Others count a node's silence from its last heartbeat, which came before the fault. */
const HEARTBEAT_MS = 250;

/**
 * What a node has lost for good: everything, or what it got from others while its disk was full.
 * Its own writes it acknowledges only once its file has them.
 */
export type Loss = "all" | { readonly followedSinceMs: number };

export type Incident = {
  readonly node: number;
  /**
   * "down": ended or stopped. "isolated": cut off from all. "cut": cut off from one other node.
   * "relinked": its replication links were broken or turned around, and it stayed reachable.
   */
  readonly kind: "down" | "isolated" | "cut" | "relinked";
  readonly fromMs: number;
  /** Infinity while it lasts. */
  toMs: number;
  loss?: Loss;
  /** The far end of a cut. */
  other?: number;
};

/** What is known about the copies of a write. */
export type Confirmation = {
  readonly lane: string;
  /** The node that acknowledged it, and the others that replicate the same keys. */
  readonly node: number;
  readonly peers: readonly number[];
  /** The node has owned the lane when the round began. */
  readonly isFirstOwner?: boolean;
  readonly sentMs: number;
  readonly answeredMs: number;
  /** So many of the peers have it for certain. */
  readonly replicas: number;
};

/** `isFinal`: the copy was destroyed. */
type Absence = Pick<Incident, "node" | "kind" | "fromMs" | "toMs"> & { readonly isFinal: boolean };

/** The incidents of one round. It begins with all replicas online and level. */
export class History {
  private readonly incidents: Incident[] = [];
  private readonly waits: Confirmation[] = [];
  private readonly timeoutMs: number;

  /** `timeoutMs` is the silence after which a node may be replaced. */
  constructor(timeoutMs: number) {
    this.timeoutMs = timeoutMs;
  }

  add(node: number, kind: Incident["kind"], fromMs: number = performance.now()): Incident {
    const incident = { node, kind, fromMs, toMs: Number.POSITIVE_INFINITY };
    this.incidents.push(incident);
    return incident;
  }

  /** What WAIT has counted also tells of the writes before and after it. */
  confirm(write: Confirmation): void {
    if (write.replicas > 0) this.waits.push(write);
  }

  /** Why the write may vanish; null if it must not. */
  excuse(write: Confirmation): string | null {
    const { lane, node, peers } = write;
    const waits = this.waits.filter((wait) => wait.node === node && wait.lane === lane);
    const linked = peers.filter((peer) => this.wasLinked(peer, write, waits));
    const isAnyDestroyed = this.incidents.some(
      (one) => [node, ...peers].includes(one.node) && destroys(one, write),
    );
    for (const own of this.absences(node, write)) {
      // Its lease ends within a timeout, and once it is back it must find out who leads.
      const lastMs = Math.min(own.fromMs + this.timeoutMs, own.toMs - REJOIN_MS);
      if (!own.isFinal && write.sentMs > lastMs) continue;
      const later = waits.filter(
        (one) => one.sentMs >= write.answeredMs && one.answeredMs < own.fromMs,
      );
      const replicas = Math.max(linked.length, ...[write, ...later].map((one) => one.replicas));
      // Whoever is elected has it.
      if (replicas >= peers.length && !isAnyDestroyed) continue;
      // WAIT does not say which peers it has counted, so any may stand for them.
      let choices = [[own]];
      for (const peer of peers) {
        const spans = this.absences(peer, write);
        const withPeer = choices.flatMap((others) => spans.map((span) => [...others, span]));
        choices = linked.includes(peer) ? withPeer : [...choices, ...withPeer];
      }
      const found = choices.find((spans) => spans.length > replicas && this.coincide(spans));
      if (found !== undefined) return `${found.map(describe).join(", ")}; no other copy is certain`;
    }
    return null;
  }

  /** A write goes to the socket of every online replica before it is acknowledged. */
  private wasLinked(peer: number, write: Confirmation, waits: readonly Confirmation[]): boolean {
    const { answeredMs, node, peers, sentMs } = write;
    const level = waits.findLast((one) => one.replicas >= peers.length && one.answeredMs <= sentMs);
    // After a failover all links are new, whichever node has caused it.
    const ends = write.isFirstOwner || level !== undefined ? [node, peer] : [node, ...peers];
    return this.incidents.every((incident) => {
      if (!ends.includes(incident.node) || !ends.includes(incident.other ?? node)) return true;
      if (incident.fromMs > answeredMs + IN_FLIGHT_MS) return true;
      if (level !== undefined && incident.toMs < level.sentMs) return true;
      return incident.node === node && incident.kind === "down" && answeredMs < incident.toMs;
    });
  }

  /** The copies that are left were away together for a timeout, and the rest gone by its end. */
  private coincide(spans: readonly Absence[]): boolean {
    const toMs = Math.min(...spans.map((span) => span.toMs));
    const leastMs = this.timeoutMs - HEARTBEAT_MS;
    return spans.every(({ fromMs, isFinal }) => toMs - fromMs >= (isFinal ? 0 : leastMs));
  }

  /** When a node's copy was gone, or out of reach. */
  private absences(node: number, write: Confirmation): Absence[] {
    const spans: Absence[] = [];
    const own = this.incidents.filter((one) => one.node === node);
    for (const incident of own.sort((a, b) => a.fromMs - b.fromMs)) {
      const { fromMs, kind, other } = incident;
      // The voters still hear both ends of a link that the primary has lost.
      if (kind === "relinked" || (kind === "cut" && [node, other].includes(write.node))) continue;
      const isFinal = destroys(incident, write);
      const toMs = isFinal ? Number.POSITIVE_INFINITY : incident.toMs + REJOIN_MS;
      const last = spans.at(-1);
      const continues = last !== undefined && fromMs <= last.toMs;
      if (continues) last.toMs = Math.max(last.toMs, toMs);
      if (!continues || isFinal) spans.push({ node, kind, isFinal, fromMs, toMs });
    }
    return spans.filter(({ toMs }) => toMs > write.sentMs);
  }
}

function describe({ fromMs, kind, node, toMs }: Absence): string {
  if (toMs === Number.POSITIVE_INFINITY) return `node${node} lost its copy`;
  return `node${node} was ${kind} for ${((toMs - REJOIN_MS - fromMs) / 1000).toFixed(1)} s`;
}

function destroys({ loss, node, toMs }: Incident, write: Confirmation): boolean {
  if (loss === undefined || write.sentMs >= toMs) return false;
  if (loss === "all") return true;
  return node !== write.node && write.answeredMs + IN_FLIGHT_MS >= loss.followedSinceMs;
}

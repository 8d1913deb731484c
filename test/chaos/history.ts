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
};

/** What is known about the copies of a write. */
export type Confirmation = {
  /** The node that acknowledged it, and the others that replicate the same keys. */
  readonly node: number;
  readonly peers: readonly number[];
  readonly sentMs: number;
  readonly answeredMs: number;
  /** So many of the peers have it for certain. */
  readonly replicas: number;
};

type Span = { fromMs: number; toMs: number };

/** The incidents of one round. It begins with all replicas online and level. */
export class History {
  private readonly incidents: Incident[] = [];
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

  mayVanish(write: Confirmation): boolean {
    const { node, peers } = write;
    const replicas = this.wereLinksSound(write) ? peers.length : write.replicas;
    const isAnyDestroyed = [node, ...peers].some((one) => this.isDestroyed(one, write));
    // Whoever is elected has it.
    if (replicas >= peers.length && !isAnyDestroyed) return false;
    return this.absences(node, write).some((span) => {
      const isAbsent = (peer: number): boolean =>
        this.absences(peer, write).some((own) => own.fromMs < span.toMs && span.fromMs < own.toMs);
      return peers.filter(isAbsent).length >= replicas;
    });
  }

  /** A write goes to the socket of every online replica before it is acknowledged. */
  private wereLinksSound({ answeredMs, node, peers, sentMs }: Confirmation): boolean {
    return this.incidents.every((incident) => {
      if (incident.node !== node && !peers.includes(incident.node)) return true;
      if (incident.fromMs > answeredMs + IN_FLIGHT_MS) return true;
      const isOwnEnd = incident.node === node && incident.kind === "down";
      return isOwnEnd && sentMs < incident.fromMs && answeredMs < incident.toMs;
    });
  }

  private isDestroyed(node: number, write: Confirmation): boolean {
    return this.incidents.some((one) => one.node === node && destroys(one, write));
  }

  /** When a node's copy was gone, or out of reach for at least a timeout. */
  private absences(node: number, write: Confirmation): Span[] {
    const spans: Span[] = [];
    const own = this.incidents.filter((one) => one.node === node);
    for (const incident of own.sort((a, b) => a.fromMs - b.fromMs)) {
      const { fromMs, kind } = incident;
      // The voters still hear a primary that has lost one link.
      if (kind === "relinked" || (kind === "cut" && node === write.node)) continue;
      const toMs = destroys(incident, write) ? Number.POSITIVE_INFINITY : incident.toMs + REJOIN_MS;
      const last = spans.at(-1);
      if (last !== undefined && fromMs <= last.toMs) last.toMs = Math.max(last.toMs, toMs);
      else spans.push({ fromMs, toMs });
    }
    const leastMs = this.timeoutMs - HEARTBEAT_MS;
    return spans.filter(({ fromMs, toMs }) => toMs > write.sentMs && toMs - fromMs >= leastMs);
  }
}

function destroys({ loss, node, toMs }: Incident, write: Confirmation): boolean {
  if (loss === undefined || write.sentMs >= toMs) return false;
  if (loss === "all") return true;
  return node !== write.node && write.answeredMs + IN_FLIGHT_MS >= loss.followedSinceMs;
}

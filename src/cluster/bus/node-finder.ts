/**
 * Looks for silent nodes under their announced host names. A node that moves normally tells the
 * others itself, but it cannot if they have all moved too. DNS only suggests an address: the node's
 * record changes once that node has answered there with its own ID.
 */
import type { ClusterNode } from "../state/node.ts";
import { type ProbeParts, probeBus } from "./bus-probe.ts";

/** The silence before the first lookup, and the pause between lookups. */
const LOOKUP_MS = 1000;

export class NodeFinder {
  readonly #parts: ProbeParts;
  /** The earliest time of a node's next lookup; infinite during one. */
  readonly #nextMs = new WeakMap<ClusterNode, number>();

  constructor(parts: ProbeParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { network, state } = this.#parts;
    const { view } = state;
    for (const node of view.nodes.all) {
      if (node.hostname === "" || !this.#isSilent(node)) continue;
      if (view.nowMs < (this.#nextMs.get(node) ?? 0)) continue;
      this.#nextMs.set(node, Number.POSITIVE_INFINITY);
      network.resolve?.(node.hostname, (ips) => {
        this.#nextMs.set(node, view.nowMs + LOOKUP_MS);
        for (const ip of ips) if (ip !== node.ip) this.#probe(node, ip);
      });
    }
  }

  #isSilent({ heardMs, pingSentMs }: ClusterNode): boolean {
    const { nowMs } = this.#parts.state.view;
    return pingSentMs !== 0 && nowMs - Math.max(pingSentMs, heardMs) >= LOOKUP_MS;
  }

  #probe(node: ClusterNode, ip: string): void {
    const { state } = this.#parts;
    const { nodes, settings } = state.view;
    // Redis forgets the port of a node whose address another has taken.
    const port = node.busPort || settings.busPort;
    const isThere = (other: ClusterNode): boolean =>
      other.ip === ip && other.busPort === port && other.outbound !== null;
    // A second connection to a linked node would replace the first.
    if (nodes.all.some(isThere)) return;
    probeBus(this.#parts, { host: ip, port }, (header) => {
      const isFound = header !== null && nodes.find(header.sender) === node;
      if (isFound && this.#isSilent(node)) state.found(node, ip, header);
    });
  }
}

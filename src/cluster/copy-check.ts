/**
 * Whether this node has its shard's data, for `/readyz/copy`. Other shards do not count.
 *
 * A node without slots or a primary is either part of a first installation, or has lost its files.
 * Only its peers can tell which, so it asks those of `cluster-readiness-peers` for their slots.
 */
import type { Config } from "../config/config.ts";
import type { ReplicationStatus } from "../observe/replication-status.ts";
import { LAGGING } from "../replication/lag-watch.ts";
import { type ProbeParts, probeBus } from "./bus/bus-probe.ts";
import type { ClusterNode } from "./state/node.ts";

const ASK_MS = 1000;
const UNHEARD = "empty: waiting to hear from all peers whether a cluster exists";
const OUTSIDE = "empty: a cluster exists, and this node is in none of its shards";

type Answer = "silent" | "myself" | "no slots" | "slots";
type CheckParts = ProbeParts & { readonly config: Config; readonly status: ReplicationStatus };

export class CopyCheck {
  readonly #parts: CheckParts;
  /** Its nodes.conf listed other nodes at startup. */
  readonly #wasMember: boolean;
  /** Null if the peers have no cluster. */
  #peersVerdict: string | null = null;

  constructor(parts: CheckParts) {
    this.#parts = parts;
    this.#wasMember = parts.state.view.nodes.all.length > 1;
    if (parts.config.text("cluster-readiness-peers") === "") return;
    this.#peersVerdict = UNHEARD;
    this.#ask();
  }

  /** Why this node lacks its copy, or null. */
  get lack(): string | null {
    const { state, status } = this.#parts;
    const { myself, recovery, shardPeers } = state.view;
    if (myself.isReplica) {
      const hasLinked = status.get("primary_is_up") !== 0 || status.get("link_ended_at") !== 0;
      if (!hasLinked || status.get("has_primary_data") === 0) return "syncing";
      return state.lag.isLagging ? LAGGING : null;
    }
    if (this.#isOutside) return this.#peersVerdict;
    // A replica that this node has not heard since its start may have replaced it.
    const isAwaited = (peer: ClusterNode): boolean => peer.heardMs === 0 && peer.isWorking;
    return recovery === "done" && !shardPeers.some(isAwaited) ? null : "syncing";
  }

  get #isOutside(): boolean {
    const { myself, nodes } = this.#parts.state.view;
    const isSpare = this.#wasMember && nodes.all.length > 1;
    return myself.isPrimary && myself.slotCount === 0 && !isSpare;
  }

  #ask(): void {
    const { config, network, state, timers } = this.#parts;
    const { myself, nodes, settings, voters } = state.view;
    const end = (verdict: string | null): void => {
      this.#peersVerdict = verdict;
      timers.after(ASK_MS, () => this.#ask());
    };
    // A node that has met others hears of their slots over the bus.
    if (voters > 0 || nodes.all.length > 1) {
      end(voters > 0 ? OUTSIDE : this.#peersVerdict);
      return;
    }
    network.resolve?.(config.text("cluster-readiness-peers"), (ips) => {
      const answers: Answer[] = [];
      if (ips.length === 0) end(UNHEARD);
      for (const host of ips)
        probeBus(this.#parts, { host, port: settings.busPort }, (header) => {
          if (header === null) answers.push("silent");
          else if (header.sender === myself.id) answers.push("myself");
          else answers.push(header.slots.some(Boolean) ? "slots" : "no slots");
          if (answers.length === ips.length) end(verdictOf(answers));
        });
    });
  }
}

/** A name that lists only this node proves nothing: the other pods may be restarting. */
function verdictOf(answers: readonly Answer[]): string | null {
  if (answers.includes("slots")) return OUTSIDE;
  return answers.includes("no slots") && !answers.includes("silent") ? null : UNHEARD;
}

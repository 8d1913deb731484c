/**
 * Checks that this server's data is as durable as its settings require: in the append-only file and
 * on the online replicas. A slot or scope may change owner only after this check passes. There is
 * no timeout: a wait ends with success, or with an error that makes success impossible.
 */

import type { Done } from "../env/files/disk.ts";
import type { ThreadContext } from "../server/context.ts";
import { LOG_FAILS, NO_REPLICAS, SNAPSHOT_FAILS } from "../server/dispatch/gate.ts";
import type { Primary } from "./primary.ts";
import { NO_LIMIT } from "./progress.ts";
import type { Replica } from "./replica.ts";

export type DurabilityHost = {
  /** Calls back with the offset after all finished writes. */
  findOffset(found: (offset: number) => void): void;
  syncLog(done: Done): void;
  soon(run: () => void): void;
  readonly primary: Primary;
};

const LOG_ERROR = "this node cannot write its append-only file";

export class Durability {
  private readonly context: ThreadContext;
  private readonly host: DurabilityHost;

  constructor(context: ThreadContext, host: DurabilityHost) {
    this.context = context;
    this.host = host;
  }

  /** Why this server cannot keep new data safely now, or null. */
  obstacle(): string | null {
    const { config, files, gate, replication } = this.context;
    const lacksBase = config.appendOnly && !files.isLogWhole;
    const isFailing = (gate.reasons & LOG_FAILS) !== 0;
    if (isFailing || (lacksBase && files.get("rewrite_failures") > 0)) return LOG_ERROR;
    if ((gate.reasons & SNAPSHOT_FAILS) !== 0) return "this node cannot write its snapshot";
    // In a quorum, a member has no replicas until the hand-over is complete.
    const hasOwnReplicas = replication.primary === null && this.context.groups === null;
    if (hasOwnReplicas && (gate.reasons & NO_REPLICAS) !== 0 && gate.lacksReplicas()) {
      return "this node has fewer replicas than min-replicas-to-write";
    }
    if (hasOwnReplicas && this.context.syncGuard.lacksReplicas) {
      return "this node has fewer replicas than min-sync-replicas";
    }
    return null;
  }

  /** Calls back with null once all finished writes are safe, or with the reason why they are not. */
  secure(done: Done): void {
    const { host } = this;
    // A replica does not wait for its own replicas, since it cannot send them a GETACK.
    const replicas = this.context.replication.primary === null ? host.primary.onlineReplicas : [];
    host.findOffset((offset) =>
      host.syncLog((error) => {
        if (error === null) this.awaitCopies(replicas, offset, done);
        else done(`${LOG_ERROR}: ${error}`);
      }),
    );
  }

  private awaitCopies(replicas: readonly Replica[], offset: number, done: Done): void {
    const { primary, soon } = this.host;
    let problem: string | null = null;
    const isOver = (): boolean => {
      const isAnyLost = replicas.some(({ isGone }) => isGone);
      problem = this.obstacle() ?? (isAnyLost ? "a replica of this node was lost" : null);
      return problem !== null || this.isReached(replicas, offset);
    };
    if (replicas.length > 0) primary.askAll();
    if (isOver()) done(problem);
    else primary.progress.when(isOver, NO_LIMIT, () => soon(() => done(problem)));
  }

  private isReached(replicas: readonly Replica[], offset: number): boolean {
    const { config, replicationStatus: status, groups, syncGuard } = this.context;
    const { progress, syncReplicas } = this.host.primary;
    if (syncGuard.isOn && groups === null && syncReplicas.confirmedOffset() < offset) return false;
    if (config.appendOnly && status.get("log_synced") < offset) return false;
    return replicas.every((replica) => progress.offsetOf(replica) >= offset);
  }
}

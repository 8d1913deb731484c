/**
 * Pauses of client writes that a member's main thread orders, such as during a failover or until
 * the first follower connects. Pauses may overlap, so the threads are told the latest deadline.
 */
import type { ClusterThreads } from "../server/threads/control/cluster-rpc.ts";

export class WritePauses {
  private readonly threads: Pick<ClusterThreads, "publish">;
  private readonly pauses: Set<{ readonly endMs: number }> = new Set();

  constructor(threads: Pick<ClusterThreads, "publish">) {
    this.threads = threads;
  }

  /** Pauses writes until the returned function is called, or until `endMs` (monotonic clock). */
  add(endMs: number = Number.MAX_SAFE_INTEGER): () => void {
    const pause = { endMs };
    this.pauses.add(pause);
    this.publish();
    return () => {
      if (this.pauses.delete(pause)) this.publish();
    };
  }

  private publish(): void {
    const endMs = Math.max(0, ...Array.from(this.pauses, (pause) => pause.endMs));
    this.threads.publish({ kind: "failover-pause", endMs });
  }
}

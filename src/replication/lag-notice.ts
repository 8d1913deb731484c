/**
 * In a cluster, a replica stands for election right after a crash unless it knows that it lags. So
 * before the primary acknowledges a write that it could not send to a replica, because the socket
 * was full or the link had ended, it announces on the bus an offset that the replica lacks.
 */
import type { ReplicationStatus } from "../observe/replication-status.ts";
import type { Topic } from "../server/threads/control/rpc.ts";
import type { Replica } from "./replica.ts";

/**
 * A long poll by the main thread, answered when writes are waiting for a lag notice. The main
 * thread then announces the offset, which advances `announced_offset`, and asks again.
 */
export const LAG_NOTICE: Topic<null, null> = { name: "lag-notice" };

export class LagNotice {
  /** Tells the main thread to announce the offset; null while it is doing so. */
  request: (() => void) | null = null;
  private readonly status: ReplicationStatus;
  private readonly replicas: ReadonlyMap<number, Replica>;
  /** The sent offsets of disconnected replicas. */
  private lost: number[] = [];

  constructor(status: ReplicationStatus, replicas: ReadonlyMap<number, Replica>) {
    this.status = status;
    this.replicas = replicas;
  }

  replicaLost(replica: Replica): void {
    this.lost = [...new Set([...this.lost, replica.sentOffset])];
  }

  /** True if a replica that receives no stream has yet to be told that it lags. */
  get isOwed(): boolean {
    const announced = this.status.get("announced_offset");
    for (const { isStreaming, offset } of this.replicas.values())
      if (!isStreaming && offset >= announced) return true;
    return this.lost.some((offset) => offset >= announced);
  }

  /**
   * Returns the offset up to which writes may be acknowledged. Requests a notice for later writes.
   */
  noticedOffset(logEnd: number): number {
    const announced = this.status.get("announced_offset");
    let safe = logEnd;
    for (const { sentOffset } of this.replicas.values()) {
      if (sentOffset >= announced) safe = Math.min(safe, sentOffset);
    }
    if (this.lost.length > 0) {
      this.lost = this.lost.filter((offset) => offset >= announced);
      safe = Math.min(safe, ...this.lost);
    }
    const { request } = this;
    if (safe < logEnd && request !== null) {
      this.request = null;
      request();
    }
    return safe;
  }
}

/**
 * Tells whether this server holds its data as safely as its settings ask: in its append-only file
 * and on its online replicas. A slot or scope may change owner only then. There is no timeout: a
 * wait ends with success, or with the error that rules success out.
 */
import type { Done } from "../env/disk.ts";
import type { ThreadContext } from "../server/context.ts";
import { LOG_FAILS, NO_REPLICAS, SNAPSHOT_FAILS } from "../server/dispatch/gate.ts";

export type DurabilityHost = {
  /** Calls back with the offset after all finished writes. */
  findOffset(found: (offset: number) => void): void;
  syncLog(done: Done): void;
  /** Asks the replicas for their offsets. */
  askAll(): void;
  /** With `min-sync-replicas`: the offset up to which writes are replicated. */
  replicatedOffset(): number;
};

/** `rows` are those of the replicas that were online when the wait began. */
type Wait = { readonly offset: number; readonly rows: readonly number[]; readonly done: Done };

const LOG_ERROR = "this node cannot write its append-only file";

export class Durability {
  private readonly context: ThreadContext;
  private readonly host: DurabilityHost;
  private readonly waits: Wait[] = [];

  constructor(context: ThreadContext, host: DurabilityHost) {
    this.context = context;
    this.host = host;
  }

  /** Why this server cannot keep new data safely now, or null. */
  obstacle(): string | null {
    const { config, files, gate, replication } = this.context;
    const lacksBase = config.flag("appendonly") && !files.isLogWhole;
    const isFailing = (gate.reasons & LOG_FAILS) !== 0;
    if (isFailing || (lacksBase && files.get("rewrite_failures") > 0)) return LOG_ERROR;
    if ((gate.reasons & SNAPSHOT_FAILS) !== 0) return "this node cannot write its snapshot";
    // The members of a quorum gain their replicas only after a hand-over.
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
    // A replica cannot ask its own replicas for their offsets.
    const rows = this.context.replication.primary === null ? this.onlineRows() : [];
    host.findOffset((offset) =>
      host.syncLog((error) => {
        if (error !== null) {
          done(`${LOG_ERROR}: ${error}`);
          return;
        }
        this.waits.push({ offset, rows, done });
        if (rows.length > 0) host.askAll();
        this.poll();
      }),
    );
  }

  /** A replica or the file has come further, or time has passed. */
  poll(): void {
    for (const wait of this.waits.splice(0)) {
      const problem = this.obstacle() ?? this.lostReplica(wait);
      if (problem !== null || this.isReached(wait)) wait.done(problem);
      else this.waits.push(wait);
    }
  }

  private onlineRows(): number[] {
    const { replicas } = this.context.replication;
    return replicas.filter(({ state }) => state === "online").map(({ row }) => row);
  }

  private lostReplica({ rows }: Wait): string | null {
    const online = this.onlineRows();
    return rows.every((row) => online.includes(row)) ? null : "a replica of this node was lost";
  }

  private isReached({ offset, rows }: Wait): boolean {
    const { config, replicationStatus: status, groups, syncGuard } = this.context;
    if (syncGuard.isOn && groups === null && this.host.replicatedOffset() < offset) return false;
    if (config.flag("appendonly") && status.get("log_synced") < offset) return false;
    return rows.every((row) => status.appliedBy(row) >= offset);
  }
}

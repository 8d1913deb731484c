/** Tells all threads where the log begins and ends. */
import type { LogReader, StreamLog } from "../journal/log/stream-log.ts";
import type { ReplicationStatus } from "../observe/replication-status.ts";

export class LogWatcher implements LogReader {
  offset = 0;
  readonly mustHaveAll = false;
  readonly hasCopied = true;
  readonly isAwaited = false;
  private readonly status: ReplicationStatus;
  private log: StreamLog | null = null;

  constructor(status: ReplicationStatus) {
    this.status = status;
  }

  watch(log: StreamLog): void {
    this.log = log;
    this.offset = log.end;
    log.add(this);
    this.show();
  }

  stop(): void {
    this.log?.remove(this);
    this.log = null;
  }

  show(): void {
    if (this.log === null) return;
    this.status.set("log_start", this.log.keptFrom);
    this.status.set("log_end", this.log.end);
  }

  take(_source: Uint8Array, start: number, end: number): number {
    this.show();
    return end - start;
  }

  lost(): void {}
}

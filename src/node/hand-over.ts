/** When the primary of a cluster shard or of a quorum asks a replica to take its place. */
import type { Config } from "../config/config.ts";
import type { Timers } from "../env/env.ts";
import { CLUSTER_MANUAL_FAILOVER_MS } from "../limits.ts";
import type { FileStatus } from "../observe/file-status.ts";
import type { Transfers } from "../quorum/transfers.ts";

export type Primary = {
  readonly isPrimary: boolean;
  handOver(limitMs: number, done: (failure: string | null) => void): void;
};

/** After a hand-over, clients get this long to be sent to the new primary. */
const REDIRECT_MS = 200;
const DISK_POLL_MS = 500;
/** The log tries again every second, so a disk that is full for a moment causes no failover. */
const FAILING_MS = 2000;

/** A member of a quorum as the primary of its scopes. */
export function ownerOfScopes(transfers: Transfers): Primary {
  return {
    get isPrimary(): boolean {
      return transfers.ownScopes.length > 0;
    },
    handOver: (limitMs, done) => transfers.relieve(limitMs, done),
  };
}

/** From now on, a primary that cannot write its append-only file hands over. */
export function handOverOnLogFailure(
  member: Primary,
  files: FileStatus,
  timers: Timers,
  log: (level: string, text: string) => void,
): void {
  const poll = (failingMs: number, lastFailure: string | null): void => {
    const again = (ms: number, failure: string | null): void => {
      timers.after(DISK_POLL_MS, () => poll(ms, failure));
    };
    if (files.get("log_failed") === 0 || !member.isPrimary) again(0, null);
    else if (failingMs < FAILING_MS) again(failingMs + DISK_POLL_MS, lastFailure);
    else
      member.handOver(CLUSTER_MANUAL_FAILOVER_MS, (failure) => {
        const outcome = failure === null ? "a replica has taken over" : `no hand-over: ${failure}`;
        if (failure === null || failure !== lastFailure)
          log("warning", `This primary cannot write its append-only file; ${outcome}`);
        again(0, failure);
      });
  };
  poll(0, null);
}

/** Calls `done` when the shutdown may go on, whether or not a replica has taken over. */
export function handOverBeforeShutdown(
  member: Primary,
  config: Config,
  timers: Timers,
  log: (level: string, text: string) => void,
  done: () => void,
): void {
  const limitMs = Math.min(config.number("shutdown-timeout") * 1000, CLUSTER_MANUAL_FAILOVER_MS);
  if (limitMs === 0 || !member.isPrimary) {
    done();
    return;
  }
  member.handOver(limitMs, (failure) => {
    if (failure === null) {
      log("notice", "A replica has taken over before the shutdown");
      timers.after(REDIRECT_MS, done);
    } else {
      log("notice", `Shutting down without a hand-over: ${failure}`);
      done();
    }
  });
}

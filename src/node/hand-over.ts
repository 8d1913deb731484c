/** The hand-over before a shutdown, as the members of a cluster and of a quorum share it. */
import type { Config } from "../config/config.ts";
import type { Timers } from "../env/env.ts";
import { CLUSTER_MANUAL_FAILOVER_MS } from "../limits.ts";

export type Primary = {
  readonly isPrimary: boolean;
  handOver(limitMs: number, done: (failure: string | null) => void): void;
};

/** After a hand-over, clients get this long to be sent to the new primary. */
const REDIRECT_MS = 200;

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

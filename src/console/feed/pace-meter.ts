/** A node's calls a second and their 99th percentile, from the change in its counters. */
import type { Peers } from "../../client/peers.ts";
import { infoOf, mapOf, numberOf, pairsOf } from "../../client/reply-values.ts";
import { nowMs } from "../../env/client-time.ts";
import { sum } from "../../tool/wording.ts";

/** Subcommands and these are left out: on a quiet server, the console would only watch itself. */
const HOUSEKEEPING =
  /\||^(info|ping|auth|hello|command|replconf|psync|readonly|scan|type|pttl|ft\._list|ft\.info)$/i;

export class PaceMeter {
  calls = 0;
  p99: number | null = null;
  #last: { ms: number; calls: number } | null = null;
  /** Calls by the upper bound of their microseconds. Each bound is twice the one before. */
  #buckets: Map<number, number> | null = null;

  async read(peers: Peers, address: string): Promise<void> {
    const stats = Object.entries(infoOf(await peers.call(address, "INFO", "commandstats")));
    const counted = stats.filter(([name]) => !HOUSEKEEPING.test(name.replace("cmdstat_", "")));
    const now = { ms: nowMs(), calls: sum(counted, ([, text]) => Number(pairsOf(text)["calls"])) };
    if (this.#last !== null)
      this.calls = Math.max(
        0,
        Math.round((1000 * (now.calls - this.#last.calls)) / (now.ms - this.#last.ms)),
      );
    this.#last = now;
    const buckets = new Map<number, number>();
    for (const [name, entry] of mapOf(await peers.call(address, "LATENCY", "HISTOGRAM"))) {
      if (HOUSEKEEPING.test(name)) continue;
      let below = 0;
      for (const [bound, count] of mapOf(mapOf(entry).get("histogram_usec"))) {
        buckets.set(Number(bound), (buckets.get(Number(bound)) ?? 0) + numberOf(count) - below);
        below = numberOf(count);
      }
    }
    this.p99 = percentileMs(this.#buckets ?? buckets, buckets);
    this.#buckets = buckets;
  }
}

function percentileMs(
  before: ReadonlyMap<number, number>,
  now: ReadonlyMap<number, number>,
): number | null {
  const added = [...now].map(([usec, calls]) => ({
    usec,
    calls: Math.max(0, calls - (before.get(usec) ?? 0)),
  }));
  let slower = sum(added, ({ calls }) => calls) / 100;
  for (const { usec, calls } of added.sort((a, b) => b.usec - a.usec)) {
    if (calls > slower) return Number(((usec * (1 - slower / calls / 2)) / 1000).toPrecision(2));
    slower -= calls;
  }
  return null;
}

/** A node's calls a second and their 99th percentile, from the change in its counters. */
import { isPrimary, type Member } from "../../client/cluster-view.ts";
import type { Peers } from "../../client/peers.ts";
import type { ServerReply } from "../../client/reply-reader.ts";
import {
  checked,
  infoOf,
  itemsOf,
  mapOf,
  numberOf,
  pairsOf,
  stringOf,
} from "../../client/reply-values.ts";
import { realTime } from "../../env/real-time.ts";
import { sum } from "../../tool/wording.ts";
import type { Extent, OwnClients } from "../own-clients.ts";
import type { Figure } from "../picture.ts";

/**
 * Subcommands and these are left out: they keep connections and replication going, or are the parts
 * of a call that another node counts.
 */
const HOUSEKEEPING =
  /\||^(info|ping|auth|hello|reset|command|replconf|psync|readonly|(ft|ts)\._.*)$/i;

/** What a primary sends its replicas besides writes. */
const REPLICATED = ["multi", "exec", "select", "publish", "spublish"];

/** A number of calls, or else the commands all of whose calls are taken for such. */
type Replayed = number | ReadonlySet<string>;

/** Turns the counters of commands into the calls a second that clients have made. */
class CallRate {
  perSecond: Figure = null;
  /** The commands that clients have called since the reading before. */
  readonly used = new Set<string>();
  #lastMs: number | null = null;
  #replayed = 0;
  /** By command: all calls, and the most that were not the console's. */
  #counts = new Map<string, { all: number; foreign: number }>();

  /** `replayed` of the calls have repeated the writes of another process. */
  update(calls: [string, number][], ownOf: (command: string) => number, replayed: Replayed): void {
    const [ms, before] = [realTime.nowMs(), this.#counts];
    const replays = typeof replayed === "number" ? replayed : 0;
    let added = -Math.max(0, replays - this.#replayed);
    this.#counts = new Map();
    this.used.clear();
    // After a reset, a command is not listed until its next call.
    const listed = new Map([...before.keys().map((name) => [name, 0] as const), ...calls]);
    for (const [command, all] of listed) {
      if (HOUSEKEEPING.test(command)) continue;
      const old = before.get(command);
      const foreign = all - ownOf(command);
      // The console counts a call as it leaves, so `foreign` can dip. A reset lowers `all`.
      const isAnew = this.#lastMs === null || all < (old?.all ?? 0);
      const base = isAnew ? foreign : (old?.foreign ?? 0);
      this.#counts.set(command, { all, foreign: Math.max(base, foreign) });
      if (foreign <= base || (typeof replayed !== "number" && replayed.has(command))) continue;
      added += foreign - base;
      this.used.add(command);
    }
    if (this.#lastMs !== null)
      this.perSecond = Math.max(0, Math.round((1000 * added) / (ms - this.#lastMs)));
    this.#lastMs = ms;
    this.#replayed = replays;
  }
}

export class PaceMeter {
  calls: Figure = null;
  /** Differs from `calls` for a shard owner, whose port is one of several. */
  processCalls: Figure = null;
  p99: Figure = null;
  #replicated: ReadonlySet<string> | null = null;
  readonly #port = new CallRate();
  readonly #process = new CallRate();
  /** By command: its calls by the upper bound of their microseconds. */
  #histograms: Map<string, Map<number, number>> | null = null;

  async read(peers: Peers, node: Member, own: OwnClients): Promise<void> {
    this.calls = this.processCalls = this.p99 = null;
    const ownOf = (extent: Extent) => (command: string) => own.calls(node, extent, command);
    const sections = node.info["zerohop_version"] ? ["commandstats", "threads"] : ["commandstats"];
    const [stats, latency] = await peers.send(node.address, [
      ["INFO", ...sections],
      ["LATENCY", "HISTOGRAM"],
    ]);
    const info = infoOf(checked(stats!));
    const replayed =
      "replay_commands" in info || isPrimary(node)
        ? Number(info["replay_commands"] ?? 0)
        : await this.#replicatedCommands(peers, node);
    const calls = Object.entries(info)
      .filter(([name]) => name.startsWith("cmdstat_"))
      .map(([name, text]): [string, number] => [
        name.replace("cmdstat_", "").toLowerCase(),
        Number(pairsOf(text)["calls"]),
      ]);
    this.#port.update(calls, ownOf("port"), "owner" in node.info ? 0 : replayed);
    this.calls = this.#port.perSecond;
    const timed = [...mapOf(checked(latency!))].map(
      ([name, entry]) => [name.toLowerCase(), mapOf(entry)] as const,
    );
    const all = timed.map(([name, entry]): [string, number] => [
      name,
      numberOf(entry.get("calls")),
    ]);
    this.#process.update(all, ownOf("process"), replayed);
    this.processCalls = this.#process.perSecond;
    const now = new Map(timed.map(([name, entry]) => [name, bucketsOf(entry)]));
    const before = this.#histograms ?? now;
    // The histograms also hold the replayed writes.
    if (this.processCalls) this.p99 = percentileMs(this.#merged(before), this.#merged(now));
    this.#histograms = now;
  }

  /** A replica of Redis or Valkey counts its primary's writes like a client's calls. */
  async #replicatedCommands(peers: Peers, { address }: Member): Promise<ReadonlySet<string>> {
    if (this.#replicated === null) {
      const writes = await peers.call(address, "COMMAND", "LIST", "FILTERBY", "ACLCAT", "write");
      const names = itemsOf(writes).map((name) => stringOf(name).toLowerCase());
      this.#replicated = new Set([...names, ...REPLICATED]);
    }
    return this.#replicated;
  }

  #merged(histograms: ReadonlyMap<string, Map<number, number>>): Map<number, number> {
    const buckets = new Map<number, number>();
    for (const command of this.#process.used)
      for (const [bound, count] of histograms.get(command) ?? [])
        buckets.set(bound, (buckets.get(bound) ?? 0) + count);
    return buckets;
  }
}

/** Each bound is twice the one before. */
function bucketsOf(entry: ReadonlyMap<string, ServerReply>): Map<number, number> {
  const buckets = new Map<number, number>();
  let below = 0;
  for (const [bound, count] of mapOf(entry.get("histogram_usec"))) {
    buckets.set(Number(bound), numberOf(count) - below);
    below = numberOf(count);
  }
  return buckets;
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

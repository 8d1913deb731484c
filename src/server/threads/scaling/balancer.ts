/**
 * On the main thread: samples the threads of `threads auto`, and carries out a policy's decisions.
 */
import type { Clock } from "../../../env/env.ts";
import { H_SNAPSHOT } from "../../../memory/layout.ts";
import { Stats } from "../../../observe/counters.ts";
import { FileStatus } from "../../../observe/file-status.ts";
import { ReplicationStatus } from "../../../observe/replication-status.ts";
import { allRows } from "../../../observe/rows.ts";
import { ThreadLoads } from "../../../observe/thread-loads.ts";
import type { Placement } from "../accepting/acceptor.ts";
import type { Workers } from "../main/workers.ts";
import type { SharedState } from "../shared-state.ts";
import type { Sample, ScalingPolicy } from "./scaler.ts";

/** The machine's idle time is read only while a thread has at least this load. */
const WORKING = 0.25;

export type BalancerParts = {
  readonly shared: SharedState;
  readonly policy: ScalingPolicy;
  readonly workers: Pick<Workers, "growTo" | "mayGrow" | "order" | "retire">;
  readonly clock: Pick<Clock, "monotonicMs">;
  /** Milliseconds of CPU time that the process has used. */
  cpuMs(): number;
  /** NaN if the system does not report it. */
  machineIdleMs(): number;
  isReplica(): boolean;
};

export class Balancer implements Placement {
  open = 1;
  private readonly parts: BalancerParts;
  private readonly loads: ThreadLoads;
  private readonly stats: Stats;
  private readonly files: FileStatus;
  private readonly replication: ReplicationStatus;
  private readonly control: Int32Array;
  private before: { readonly atMs: number; readonly cpuMs: number; readonly offset: number };
  private idleMs: number = Number.NaN;

  constructor(parts: BalancerParts) {
    const { files, loads, owners, replication, stats, threads } = parts.shared;
    this.parts = parts;
    this.control = new Int32Array(parts.shared.control);
    this.loads = new ThreadLoads(loads);
    this.stats = new Stats(stats, allRows(threads, owners), threads);
    this.files = new FileStatus(files);
    this.replication = new ReplicationStatus(replication);
    this.before = this.totals();
  }

  growTo(threads: number): boolean {
    const { workers } = this.parts;
    workers.growTo(threads);
    return workers.mayGrow;
  }

  step(): void {
    const { policy, workers } = this.parts;
    const { open, retired, sheds, wanted } = policy.step(this.sample());
    this.open = open;
    for (const { from, ...order } of sheds) workers.order(from, { kind: "shed", ...order });
    workers.growTo(wanted);
    if (retired !== null) workers.retire(retired);
  }

  private totals(): Balancer["before"] {
    const { clock, cpuMs } = this.parts;
    return { atMs: clock.monotonicMs(), cpuMs: cpuMs(), offset: this.replication.get("log_end") };
  }

  private sample(): Sample {
    const { before, files, loads, stats } = this;
    const now = this.totals();
    const ms = Math.max(1, now.atMs - before.atMs);
    this.before = now;
    const cpu = (now.cpuMs - before.cpuMs) / ms;
    const { idleMs } = this;
    const isWorking = loads.threads.some((thread) => loads.of(thread, now.atMs) >= WORKING);
    this.idleMs = isWorking ? this.parts.machineIdleMs() : Number.NaN;
    const isLoading = files.get("loading_since") !== 0;
    return {
      threads: loads.threads.map((thread) => ({
        thread,
        load: loads.of(thread, now.atMs),
        serial: loads.serialOf(thread),
        isStuck: loads.isStuck(thread, now.atMs),
        clients: stats.of(thread, "connections_current"),
      })),
      cpu,
      idleCores: (this.idleMs - idleMs) / ms,
      loadingBytes: isLoading ? Math.max(files.get("loading_bytes"), files.get("loaded_bytes")) : 0,
      readsLog: isLoading || (this.parts.isReplica() && now.offset > before.offset),
      isSaving: Atomics.load(this.control, H_SNAPSHOT) !== 0,
    };
  }
}

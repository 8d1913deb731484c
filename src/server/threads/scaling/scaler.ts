/**
 * Decides, ten times a second, how many threads `threads auto` needs and which of them shed load.
 * A pure state machine.
 *
 * Clients are spread over the first `active` threads. That number doubles when their clients
 * saturate those threads, and falls when the load has long been light. It also follows the cores
 * that the machine has left: a thread without a core of its own only adds CPU time.
 *
 * Serial load runs under one lock, so several threads would only wait for each other. The scaler
 * keeps serial load on one thread, and counts it only while there is other load too.
 *
 * Shared state is sized for the maximum number of threads. Any idle thread can end, which may leave
 * a gap in the numbers. Threads above the gap only serve their remaining clients until a new thread
 * fills it.
 */
import type { SerialShare } from "../../../observe/thread-loads.ts";
import type { ShedOrder } from "../../session/shedding.ts";

export const SAMPLE_MS = 100;

/** The mean load at which threads count as saturated. */
const SATURATED = 0.85;
/**
 * A thread with a load above BUSY moves clients to a thread whose load is at least GAP lower. GAP
 * is 1 - SATURATED, so a fully loaded thread has such a target unless all threads are saturated.
 */
const BUSY = 0.6;
const GAP = 0.15;
/** The load at which a thread counts as helping to replay a log. */
const HELPING = 0.25;
const IDLE = 0.05;
/** The amount of non-serial load that justifies a thread. */
const OTHER = 0.1;
/** The target load per thread when the number of threads is reduced. */
const PLANNED = 0.7;
/**
 * If CPU time is below this share of busy time, the threads are waiting for cores, locks or a disk.
 */
const RUNNING = 0.8;
/** If the process uses this much more CPU than its threads, V8's compiler is at work. */
const COMPILER_CPU = 0.25;
/** The fraction of a core that must be available to add a thread, and to keep one active. */
const CORE_TO_GROW = 0.75;
const CORE_TO_STAY = 0.5;
/** The dataset bytes per thread, which set how many threads start for loading. */
const LOAD_BYTES_PER_THREAD: number = 16 << 20;

// The durations below are counted in samples.
const GROW_AFTER = 3;
const GROW_COLD_AFTER = 20;
/** The wait between balancing steps, since a move takes this long to show in the loads. */
const SETTLE = 2;
const WINDOW = 4;
/** How long the load must be light, or the cores scarce, before the number of threads falls. */
const SHRINK_AFTER = 50;
const GATHER_EVERY = 10;
/**
 * The period of `joinSerial`. It is not a multiple of the balancing period, so the two do not
 * always coincide: a thread follows only one shed order at a time.
 */
const JOIN_EVERY = 4;
/** After this long at saturation, the spare threads count as in use, and are not retired. */
const FULL_AFTER = 10;
const END_AFTER = 300;

export type ThreadSample = {
  readonly thread: number;
  readonly load: number;
  readonly serial: SerialShare;
  readonly isStuck: boolean;
  readonly clients: number;
};

export type Sample = {
  /** The running threads, in ascending order. Numbers are missing where a thread has ended. */
  readonly threads: readonly ThreadSample[];
  /** Cores that the process has used since the last sample. */
  readonly cpu: number;
  /** Cores that no process has used meanwhile. Missing or NaN if that is not known. */
  readonly idleCores?: number;
  /** The size of the dataset that is being loaded, or 0. */
  readonly loadingBytes: number;
  /** The server is loading, or has applied some of its primary's log. All threads can help. */
  readonly readsLog: boolean;
  /** A snapshot is under way. */
  readonly isSaving?: boolean;
};

export type Decision = {
  /** The threads below this number should run. */
  readonly wanted: number;
  /** A thread that should end, or null. */
  readonly retired: number | null;
  /** New clients go to the threads below this number. */
  readonly open: number;
  readonly sheds: readonly (ShedOrder & { readonly from: number })[];
};

export type ScalingPolicy = { step(sample: Sample): Decision };

/** The threads numbered consecutively from 0. Threads after a gap get no new work. */
export function contiguous(threads: readonly ThreadSample[]): ThreadSample[] {
  return threads.filter(({ thread }, index) => thread === index);
}

function totalLoad(threads: readonly ThreadSample[]): number {
  return threads.reduce((sum, { load }) => sum + load, 0);
}

function serialLoad({ load, serial }: ThreadSample): number {
  return load * serial.share;
}

/** The threads whose serial load uses the same lock as the given thread's, the busiest first. */
function rivalsOf(one: ThreadSample, threads: readonly ThreadSample[]): ThreadSample[] {
  return threads
    .filter(({ serial }) => serial.share > 0 && serial.lock === one.serial.lock)
    .sort((a, b) => serialLoad(b) - serialLoad(a));
}

/**
 * The threads' total load, or 0 if nearly all of it needs one lock, so more threads cannot help.
 */
function demandOf(threads: readonly ThreadSample[]): number {
  const total = totalLoad(threads);
  const serial = threads.map((one) =>
    rivalsOf(one, threads).reduce((sum, rival) => sum + serialLoad(rival), 0),
  );
  return total - Math.max(...serial) < OTHER ? 0 : total;
}

/** A snapshot or V8's compiler is at work. The threads will be faster once it has finished. */
function hasSideWork({ cpu, isSaving = false, threads }: Sample): boolean {
  return isSaving || cpu - totalLoad(threads) > COMPILER_CPU;
}

/** The cores available to the threads: used plus idle. Infinite if the idle time is unknown. */
function coresOf({ cpu, idleCores = Number.NaN, threads }: Sample): number {
  return idleCores >= 0 ? Math.min(cpu, totalLoad(threads)) + idleCores : Number.POSITIVE_INFINITY;
}

export class Scaler implements ScalingPolicy {
  private readonly limit: number;
  private active = 1;
  private now = 0;
  /** The latest samples, taken since `active` last changed and with all active threads running. */
  private recent: Sample[] = [];
  private resizedAt = 0;
  private balancedAt = 0;
  private balancings = 0;
  private stuckFor = 0;
  /** When each thread was last in use. */
  private usedAt: Map<number, number> = new Map();

  constructor(limit: number) {
    this.limit = limit;
  }

  step(sample: Sample): Decision {
    const usable = contiguous(sample.threads);
    this.now++;
    if (usable.length >= this.active) {
      this.recent = [...this.recent.slice(1 - SHRINK_AFTER), sample];
      this.resize(sample);
    } else if (this.now - this.resizedAt > SHRINK_AFTER) {
      // The threads could not start.
      this.setActive(usable.length);
    }
    const wanted = Math.min(Math.max(this.active, this.helpers(sample, usable)), this.limit);
    const active = usable.slice(0, this.active);
    return {
      wanted,
      retired: this.longIdle(sample, wanted),
      // Under saturation, spare threads take new clients too, since not every client can move.
      open: Math.max(
        active.length,
        this.isSaturated(1) ? Math.min(usable.length, this.affordable) : 0,
      ),
      sheds: [
        ...this.balance(active),
        ...this.joinSerial(active),
        ...this.gather(sample.threads, active),
      ],
    };
  }

  private heldFor(count: number, holds: (sample: Sample) => boolean): boolean {
    return this.recent.length >= count && this.recent.slice(-count).every(holds);
  }

  /** The mean over the last `WINDOW` samples. */
  private average(of: (sample: Sample) => number): number {
    const samples = this.recent.slice(-WINDOW);
    return samples.reduce((sum, sample) => sum + of(sample), 0) / samples.length;
  }

  private isSaturated(count: number): boolean {
    const { active } = this;
    const isFull = (sample: Sample): boolean =>
      sample.loadingBytes === 0 && demandOf(sample.threads.slice(0, active)) >= SATURATED * active;
    return this.heldFor(count, isFull);
  }

  /** The number of threads for which the machine has cores now. */
  private get affordable(): number {
    const known = this.recent.slice(-WINDOW).map(coresOf).filter(Number.isFinite);
    if (known.length === 0) return this.limit;
    return Math.floor(known.reduce((a, b) => a + b) / known.length + 1 - CORE_TO_GROW);
  }

  private resize({ threads }: Sample): void {
    const { active } = this;
    const most = Math.min(2 * active, this.limit, this.affordable);
    if (most > active && this.needsMore(threads)) this.setActive(most);
    else this.shrink();
  }

  private needsMore(threads: readonly ThreadSample[]): boolean {
    const { active } = this;
    if (active >= threads.reduce((sum, thread) => sum + thread.clients, 0)) return false;
    const load = this.average((sample) => totalLoad(sample.threads));
    if (active > 1 && this.average((sample) => sample.cpu) < RUNNING * load) return false;
    const mayPass = this.average((sample) => Number(hasSideWork(sample))) >= 0.5;
    return this.isSaturated(mayPass ? GROW_COLD_AFTER : GROW_AFTER);
  }

  private shrink(): void {
    if (this.recent.length < SHRINK_AFTER) return;
    // Skip the highest samples, which may only reflect a garbage collection or a late report.
    const highest = (of: (sample: Sample) => number): number =>
      this.recent.map(of).sort((a, b) => b - a)[WINDOW]!;
    const needed = this.isSaturated(1)
      ? this.active
      : Math.ceil(highest(({ threads }) => demandOf(threads)) / PLANNED);
    const enough = Math.max(1, Math.min(needed, Math.ceil(highest(coresOf) - CORE_TO_STAY)));
    if (enough < this.active) this.setActive(enough);
  }

  private setActive(active: number): void {
    this.active = active;
    this.recent = [];
    this.resizedAt = this.now;
  }

  /** The number of threads needed for work other than the clients' load. */
  private helpers({ loadingBytes }: Sample, usable: readonly ThreadSample[]): number {
    const count = usable.length;
    // Add a thread if all stay stuck, so that new connections get an answer. If a connection
    // arrives sooner, the acceptor asks for the thread.
    this.stuckFor = usable.every(({ isStuck }) => isStuck) ? this.stuckFor + 1 : 0;
    if (this.stuckFor >= GROW_AFTER) return count + 1;
    const isReplaying = (sample: Sample): boolean => {
      const threads = contiguous(sample.threads);
      const haveWork = threads.every(
        ({ load, thread }) => load >= (thread === 0 ? SATURATED : HELPING),
      );
      return sample.readsLog && threads.length === count && haveWork;
    };
    const forLog = this.heldFor(GROW_AFTER, isReplaying) ? 2 * count : 1;
    return Math.max(forLog, Math.ceil(loadingBytes / LOAD_BYTES_PER_THREAD));
  }

  /**
   * Returns the highest thread, numbered `wanted` or above, that has long been unused; else null.
   */
  private longIdle({ readsLog, threads }: Sample, wanted: number): number | null {
    const { now } = this;
    const isFull = this.isSaturated(FULL_AFTER);
    const usedAt = threads.map(({ clients, thread }): [number, number] => {
      // Without clients, load counts only while a log is replayed. At other times it comes from
      // garbage collection or from waiting for a core.
      const helps = (sample: Sample): boolean =>
        sample.threads.some((one) => one.thread === thread && one.load > IDLE);
      const isUsed = clients > 0 || isFull || (readsLog && this.heldFor(WINDOW, helps));
      return [thread, isUsed ? now : (this.usedAt.get(thread) ?? now)];
    });
    this.usedAt = new Map(usedAt);
    return (
      usedAt.findLast(([thread, at]) => thread >= wanted && now - at >= END_AFTER)?.[0] ?? null
    );
  }

  /** Pairs the busy active threads with the least busy. */
  private balance(active: readonly ThreadSample[]): Decision["sheds"] {
    if (this.now - this.balancedAt <= SETTLE) return [];
    const targets = [...active].sort((a, b) => a.load - b.load);
    const least = targets[0]!.load;
    const sources = active.filter(
      ({ clients, load }) => load > BUSY && load - least >= GAP && clients > 1,
    );
    if (sources.length === 0) return [];
    this.balancedAt = this.now;
    // Rotate which source gets the least busy target, since some sources may have no movable load.
    const first = this.balancings++;
    return sources.flatMap(({ load, thread }, i) => {
      const target = targets[(first + i) % sources.length]!;
      const gap = load - target.load;
      return gap < GAP ? [] : [{ from: thread, to: target.thread, share: gap / 2 / load }];
    });
  }

  /** Moves the sessions that contend for one lock to the thread with the most load on that lock. */
  private joinSerial(active: readonly ThreadSample[]): Decision["sheds"] {
    if (this.now % JOIN_EVERY !== 0) return [];
    return active.flatMap((one) => {
      const [home = one] = rivalsOf(one, active);
      const moves = home !== one && serialLoad(one) > IDLE && !home.isStuck;
      return moves ? [{ from: one.thread, to: home.thread, share: "serial" as const }] : [];
    });
  }

  /**
   * Moves clients off the spare threads: at once from busy threads, and once a second from the
   * others.
   */
  private gather(
    threads: readonly ThreadSample[],
    active: readonly ThreadSample[],
  ): Decision["sheds"] {
    return threads.flatMap(({ clients, load, thread: from }) => {
      const to = from % active.length;
      const isDue = load > IDLE || this.now % GATHER_EVERY === 0;
      const moves = from >= this.active && clients > 0 && isDue && !active[to]!.isStuck;
      return moves ? [{ from, to, share: 1 }] : [];
    });
  }
}

/**
 * Decides, ten times a second, how many threads `threads auto` needs and which of them shed load.
 * A pure state machine.
 *
 * Clients are spread over the first `active` threads. That number doubles when they are saturated,
 * and falls when the process uses less CPU than fewer threads could: the load is light, or the
 * machine has no free core. Fewer threads are cheaper, but only their throughput shows that they
 * suffice. So each such step is a trial, and its result holds up the opposite step for a while.
 */
import type { ShedOrder } from "../session/shedding.ts";

export const SAMPLE_MS = 100;

/** Mean load from which threads are saturated. */
const SATURATED = 0.85;
/** Threads shed load above this, to one that has at least `GAP` less. */
const BUSY = 0.6;
const GAP = 0.25;
const IDLE = 0.05;
/** The share of a core that each of several threads is planned to use. */
const PLANNED_CPU = 0.7;
/** One thread has no traffic between cores, so it may do what takes several this much CPU. */
const ALONE_CPU = 1.35;
/** CPU beyond the threads' own that shows the compiler at work. */
const COMPILER_CPU = 0.25;
/** Fewer threads suffice if they reach this share of the throughput. */
const SUFFICIENT = 0.97;
/** Throughput that differs by this factor belongs to another load. */
const OTHER_LOAD = 2;
/** A thread is worth starting for this much data to load. */
const LOAD_BYTES_PER_THREAD: number = 16 << 20;

// In samples.
const GROW_AFTER = 3;
const GROW_COLD_AFTER = 20;
const SETTLE = 3;
const WINDOW = 5;
const TRY_FEWER_AFTER = 10;
const SHRINK_AFTER = 50;
const HOLD_MIN = 100;
const HOLD_MAX = 1600;
const END_AFTER = 300;

export type ThreadSample = {
  readonly load: number;
  readonly isStuck: boolean;
  readonly clients: number;
};

export type Sample = {
  /** The running threads. */
  readonly threads: readonly ThreadSample[];
  /** Cores that the process has used since the last sample. */
  readonly cpu: number;
  /** Commands a second. */
  readonly rate: number;
  /** The size of the dataset that is being loaded, or 0. */
  readonly loadingBytes: number;
  /** The first thread reads a log, from a file or a primary, and all threads can help it. */
  readonly readsLog: boolean;
};

export type Decision = {
  /** Threads that should run. */
  readonly wanted: number;
  /** New clients go to the threads below this number. */
  readonly open: number;
  readonly sheds: readonly (ShedOrder & { readonly from: number })[];
};

export type ScalingPolicy = { step(sample: Sample): Decision };

/** A trial has shown that a step does not pay at this throughput. */
type Hold = { readonly step: "more" | "fewer"; readonly rate: number; readonly length: number };

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

export class Scaler implements ScalingPolicy {
  private readonly most: number;
  private active = 1;
  private now = 0;
  /** The last samples since `active` has changed and its threads run. */
  private recent: Sample[] = [];
  /** Before the trial of fewer threads that is under way. */
  private trial: { readonly active: number; readonly rate: number } | null = null;
  private hold: Hold | null = null;
  private heldAt = 0;
  private resizedAt = 0;
  private balancedAt = 0;
  private stuckFor = 0;
  /** By thread: when it last had clients or load. */
  private readonly usedAt: number[] = [];

  constructor(most: number) {
    this.most = most;
  }

  step(sample: Sample): Decision {
    const { threads } = sample;
    this.now++;
    if (threads.length >= this.active) {
      this.recent = [...this.recent.slice(1 - SHRINK_AFTER), sample];
      this.resize();
    } else if (this.now - this.resizedAt > SHRINK_AFTER) {
      // The threads could not start.
      this.setActive(threads.length);
    }
    const isFull = this.isSaturated(1);
    const wanted = Math.max(
      this.active,
      this.helpers(sample),
      this.inUse(threads, this.isSaturated(WINDOW)),
    );
    return {
      wanted: Math.min(wanted, this.most),
      // A client that cannot move later must find the spare threads now.
      open: isFull ? threads.length : Math.min(this.active, threads.length),
      sheds: [...this.balance(threads), ...this.gather(threads)],
    };
  }

  /** The last `count` samples, or none if there are fewer. */
  private last(count: number): Sample[] {
    return this.recent.length < count ? [] : this.recent.slice(-count);
  }

  private heldFor(count: number, holds: (sample: Sample) => boolean): boolean {
    return this.recent.length >= count && this.last(count).every(holds);
  }

  private average(field: "cpu" | "rate", count: number = WINDOW): number {
    return mean(this.recent.slice(-count).map((sample) => sample[field]));
  }

  private loadOf({ threads }: Sample): number {
    return mean(threads.slice(0, this.active).map(({ load }) => load));
  }

  private isSaturated(count: number): boolean {
    return this.heldFor(count, (sample) => this.loadOf(sample) >= SATURATED);
  }

  private resize(): void {
    if (this.trial !== null) {
      if (this.recent.length >= SETTLE + WINDOW) this.endTrial(this.trial);
      return;
    }
    this.reviewHold();
    const { active } = this;
    // Threads that wait for cores, locks or the disk gain nothing from more threads.
    const getsCores = active === 1 || this.average("cpu", GROW_AFTER) >= PLANNED_CPU * active;
    const clients = this.recent.at(-1)!.threads.reduce((sum, thread) => sum + thread.clients, 0);
    const hasRoom = active < Math.min(this.most, clients) && getsCores && this.allows("more");
    if (hasRoom && this.isSaturated(this.isWarmingUp ? GROW_COLD_AFTER : GROW_AFTER))
      this.setActive(Math.min(2 * active, this.most));
    else if (!this.includePinned()) this.shrink();
  }

  /** V8's compiler is at work, so the threads are about to get faster. A new one would start cold. */
  private get isWarmingUp(): boolean {
    const beside = ({ cpu, threads }: Sample): number =>
      threads.reduce((rest, { load }) => rest - load, cpu);
    return mean(this.recent.slice(-GROW_AFTER).map(beside)) > COMPILER_CPU;
  }

  private setActive(active: number): void {
    this.active = active;
    this.recent = [];
    this.resizedAt = this.now;
  }

  /** Load that has not left a spare thread cannot move, so the thread counts as active. */
  private includePinned(): boolean {
    for (let thread = this.recent.at(-1)!.threads.length - 1; thread >= this.active; thread--) {
      const isServing = ({ threads }: Sample): boolean =>
        (threads[thread]?.load ?? 0) > BUSY && threads[thread]!.clients > 0;
      if (!this.heldFor(TRY_FEWER_AFTER, isServing)) continue;
      this.setHold("fewer");
      this.setActive(thread + 1);
      return true;
    }
    return false;
  }

  private shrink(): void {
    const { active } = this;
    const needed = (cpu: number): number => (cpu < ALONE_CPU ? 1 : Math.ceil(cpu / PLANNED_CPU));
    const fewer = needed(this.average("cpu", TRY_FEWER_AFTER));
    if (fewer >= active || !this.allows("fewer")) return;
    const wouldSaturate = (sample: Sample): boolean =>
      this.loadOf(sample) * active >= SATURATED * fewer;
    if (this.heldFor(TRY_FEWER_AFTER, wouldSaturate)) {
      this.trial = { active, rate: this.average("rate") };
      this.setActive(fewer);
    } else if (this.recent.length === SHRINK_AFTER) {
      const busiest = Math.max(...this.recent.map((sample) => this.loadOf(sample) * active));
      const enough = Math.max(fewer, Math.ceil(busiest / SATURATED));
      if (enough < active) this.setActive(enough);
    }
  }

  private endTrial(before: { readonly active: number; readonly rate: number }): void {
    this.trial = null;
    const suffices = this.average("rate") >= SUFFICIENT * before.rate;
    const load = mean(this.last(WINDOW).map((sample) => this.loadOf(sample)));
    // A load that has fallen meanwhile proves nothing.
    if (load < (suffices ? BUSY : SATURATED)) return;
    this.setHold(suffices ? "more" : "fewer");
    if (!suffices) this.setActive(before.active);
  }

  /** Each repeated result holds twice as long. */
  private setHold(step: Hold["step"]): void {
    const { hold } = this;
    const length = hold?.step === step ? Math.min(2 * hold.length, HOLD_MAX) : HOLD_MIN;
    this.hold = { step, rate: this.average("rate"), length };
    this.heldAt = this.now;
  }

  private allows(step: Hold["step"]): boolean {
    return this.hold?.step !== step || this.now - this.heldAt >= this.hold.length;
  }

  /** A trial says nothing about another load. After a mere pause, the same one may return. */
  private reviewHold(): void {
    if (this.hold === null) return;
    const { rate, step } = this.hold;
    const isOther = (sample: Sample): boolean =>
      sample.rate > rate * OTHER_LOAD || sample.rate < rate / OTHER_LOAD;
    const isPause = step === "more" && !this.isSaturated(GROW_AFTER);
    if (!isPause && this.heldFor(GROW_AFTER, isOther)) this.hold = null;
  }

  /** Threads for other work than the clients' load. */
  private helpers({ loadingBytes, readsLog, threads }: Sample): number {
    const count = threads.length;
    // A new connection must find a thread that answers. One that comes sooner asks for it.
    this.stuckFor = threads.every(({ isStuck }) => isStuck) ? this.stuckFor + 1 : 0;
    if (this.stuckFor >= GROW_AFTER) return count + 1;
    const isReplaying = (sample: Sample): boolean =>
      sample.threads.length === count &&
      sample.threads.every(({ load }, thread) => load >= (thread === 0 ? SATURATED : GAP));
    const forLog = readsLog && this.heldFor(GROW_AFTER, isReplaying) ? 2 * count : 1;
    return Math.max(forLog, Math.ceil(loadingBytes / LOAD_BYTES_PER_THREAD));
  }

  /** The number of threads without the last ones that have long been idle. */
  private inUse(threads: readonly ThreadSample[], isFull: boolean): number {
    const { now, usedAt } = this;
    usedAt.length = Math.min(usedAt.length, threads.length);
    for (const [thread, { clients }] of threads.entries()) {
      // A single sample may show a collection of garbage, or a wait for a core.
      const hasLoad = this.heldFor(WINDOW, (sample) => (sample.threads[thread]?.load ?? 0) > IDLE);
      if (thread === usedAt.length || clients > 0 || hasLoad || isFull) usedAt[thread] = now;
    }
    return usedAt.findLastIndex((at) => now - at < END_AFTER) + 1;
  }

  /** Pairs the busiest active threads with the least busy. */
  private balance(threads: readonly ThreadSample[]): Decision["sheds"] {
    // A load shows a move only in the second sample after it.
    if (this.now - this.balancedAt < SETTLE) return [];
    const ranked = threads
      .slice(0, this.active)
      .map((sample, thread) => ({ ...sample, thread }))
      .sort((a, b) => b.load - a.load);
    const sources = ranked.filter(({ clients, load }) => load > BUSY && clients > 1);
    const sheds = sources.flatMap(({ load, thread }, i) => {
      const target = ranked.at(-1 - i)!;
      const gap = load - target.load;
      return gap < GAP ? [] : [{ from: thread, to: target.thread, share: gap / 2 / load }];
    });
    if (sheds.length > 0) this.balancedAt = this.now;
    return sheds;
  }

  /** Empties the spare threads: the busy ones at once, the others once a second. */
  private gather(threads: readonly ThreadSample[]): Decision["sheds"] {
    const isDue = (load: number): boolean => load > IDLE || this.now % TRY_FEWER_AFTER === 0;
    return threads.flatMap(({ clients, load }, from) => {
      const to = from % this.active;
      const moves = from >= this.active && clients > 0 && isDue(load) && !threads[to]!.isStuck;
      return moves ? [{ from, to, share: 1 }] : [];
    });
  }
}

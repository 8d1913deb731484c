/** A server for the scaler's tests. Its threads start at once, and its load moves as it is told. */
import { assert } from "../../base/assert.ts";
import { type Decision, type Sample, Scaler } from "./scaler.ts";

export type World = {
  /** The cores that the clients could keep busy together. */
  readonly demand: number;
  /** The cores that the machine has left for the server. */
  readonly cores: number;
  /** The share of one thread's work that several do with the same CPU time. */
  readonly efficiency?: number;
  /** Commands for each second of CPU time. */
  readonly speed?: number;
  readonly clients?: number;
  /** All demand comes from one of the clients. */
  readonly isOneClient?: boolean;
};

/** The cores' worth of work that is done with the demand spread like this. */
function workOf({ cores, demand, efficiency = 1 }: World, shares: readonly number[]): number {
  const used = shares.filter((share) => share > 0).length;
  const cost = used > 1 ? 1 / efficiency : 1;
  const load = shares.reduce((sum, share) => sum + Math.min(1, share * demand * cost), 0);
  return Math.min(cores, load) / cost;
}

/** What the best fixed number of threads achieves. */
export function bestWork(world: World, most: number): number {
  const counts = Array.from({ length: world.isOneClient ? 1 : most }, (_, n) => n + 1);
  return Math.max(...counts.map((count) => workOf(world, new Array(count).fill(1 / count))));
}

export class LoadModel {
  readonly scaler: Scaler;
  /** Each thread's share of the clients. */
  shares: number[] = [1];
  decision!: Decision;
  /** How often clients have moved. */
  moves = 0;

  constructor(most: number) {
    this.scaler = new Scaler(most);
  }

  get inUse(): number {
    return this.shares.filter((share) => share > 0).length;
  }

  /** Returns the mean work, in cores. */
  run(seconds: number, world: World, more: Partial<Sample> = {}): number {
    const steps = Math.round(seconds * 10);
    let total = 0;
    for (let n = 0; n < steps; n++) total += this.step(world, more);
    return total / steps;
  }

  private step(world: World, more: Partial<Sample>): number {
    const { clients = 50, cores, demand, efficiency = 1, isOneClient, speed = 1 } = world;
    const { shares } = this;
    const busy = isOneClient ? shares.map((_, thread) => Number(thread === 0)) : shares;
    const cost = !isOneClient && this.inUse > 1 ? 1 / efficiency : 1;
    const wishes = busy.map((share) => Math.min(1, share * demand * cost));
    const wished = wishes.reduce((a, b) => a + b);
    // A thread that waits for a core counts as busy.
    const delay = Math.max(1, wished / cores);
    const threads = wishes.map((wish, thread) => ({
      thread,
      load: Math.min(1, wish * delay),
      isStuck: false,
      clients: Math.ceil(shares[thread]! * clients),
    }));
    const work = workOf(world, busy);
    const cpu = Math.min(cores, wished);
    const sample = { threads, cpu, rate: speed * work, loadingBytes: 0, readsLog: false, ...more };
    this.decision = this.scaler.step(sample);
    const { retired, sheds, wanted } = this.decision;
    for (const { from, share, to } of sheds) {
      // Half of one client's load cannot move.
      if (isOneClient && share < 1) continue;
      const moved = shares[from]! * share;
      shares[from]! -= moved;
      shares[to]! += moved;
      this.moves++;
    }
    while (shares.length < wanted) shares.push(0);
    if (retired === shares.length - 1) assert(shares.pop() === 0, "a thread ends with clients");
    return work;
  }
}

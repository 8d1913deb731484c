/** A server for the scaler's tests. Its threads start at once, and its load moves as it is told. */
import { assert } from "../../../base/assert.ts";
import { type Decision, type Sample, Scaler, type ThreadSample } from "./scaler.ts";

export type World = {
  /** The cores that the clients could keep busy together. */
  readonly demand: number;
  /** Like `demand`, for additional clients that all need the same lock. */
  readonly serial?: number;
  /** The cores that the machine has left for the server. */
  readonly cores: number;
  /** The throughput per CPU second with several threads, relative to one thread. */
  readonly efficiency?: number;
  readonly clients?: number;
  /** All demand comes from one of the clients. */
  readonly isOneClient?: boolean;
};

/** The throughput of serial load on several threads, relative to one: they contend for the lock. */
const CONTENDED = 0.7;

/** The work done, in cores, when the demand is spread according to `shares`. */
function workOf({ cores, demand, efficiency = 1 }: World, shares: readonly number[]): number {
  const used = shares.filter((share) => share > 0).length;
  const cost = used > 1 ? 1 / efficiency : 1;
  const load = shares.reduce((sum, share) => sum + Math.min(1, share * demand * cost), 0);
  return Math.min(cores, load) / cost;
}

/** Like `workOf`, with serial load, on a machine with a core for each thread. */
function mixedWork(threads: readonly ThreadSample[]): number {
  const serial = threads.map(({ load, serial }) => load * serial.share).filter((one) => one > 0);
  const wanted = serial.reduce((a, b) => a + b, 0);
  const other = threads.reduce((sum, { load }) => sum + load, 0) - wanted;
  return other + Math.min(wanted, serial.length > 1 ? CONTENDED : 1);
}

function move(shares: number[], from: number, to: number, share: number): void {
  const moved = shares[from]! * share;
  shares[from]! -= moved;
  shares[to]! += moved;
}

/** The work done with the best fixed number of threads. */
export function bestWork(world: World, limit: number): number {
  const counts = Array.from({ length: world.isOneClient ? 1 : limit }, (_, n) => n + 1);
  return Math.max(...counts.map((count) => workOf(world, new Array(count).fill(1 / count))));
}

export class LoadModel {
  readonly scaler: Scaler;
  /** Each thread's share of the clients. */
  shares: number[] = [1];
  /** Each thread's share of the serial clients. */
  serialShares: number[] = [1];
  decision!: Decision;
  /** The number of times that clients have moved. */
  moves = 0;

  constructor(limit: number) {
    this.scaler = new Scaler(limit);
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
    const { clients = 50, cores, demand, efficiency = 1, isOneClient } = world;
    const { serial = 0 } = world;
    const { serialShares, shares } = this;
    const busy = isOneClient ? shares.map((_, thread) => Number(thread === 0)) : shares;
    const cost = !isOneClient && this.inUse > 1 ? 1 / efficiency : 1;
    const loads = busy.map((share, thread) =>
      Math.min(1, share * demand * cost + serialShares[thread]! * serial),
    );
    const totalLoad = loads.reduce((a, b) => a + b);
    // A thread that waits for a core counts as busy.
    const delay = Math.max(1, totalLoad / cores);
    const threads = loads.map((load, thread) => {
      const own = serialShares[thread]! * serial;
      return {
        thread,
        load: Math.min(1, load * delay),
        serial: { lock: 0, share: own && own / (own + busy[thread]! * demand * cost) },
        isStuck: false,
        clients: Math.ceil(shares[thread]! * clients) + Math.ceil(own && serialShares[thread]! * 8),
      };
    });
    const work = serial === 0 ? workOf(world, busy) : mixedWork(threads);
    const cpu = Math.min(cores, totalLoad);
    const sample = {
      threads,
      cpu,
      idleCores: cores - cpu,
      loadingBytes: 0,
      readsLog: false,
      ...more,
    };
    this.decision = this.scaler.step(sample);
    const { retired, sheds, wanted } = this.decision;
    for (const { from, share, to } of sheds) {
      if (share === "serial" || share === 1) move(serialShares, from, to, 1);
      // Half of one client's load cannot move.
      if (share === "serial" || (isOneClient && share < 1)) continue;
      move(shares, from, to, Math.min(1, share / (1 - threads[from]!.serial.share)));
      this.moves++;
    }
    while (shares.length < wanted) for (const all of [shares, serialShares]) all.push(0);
    if (retired === shares.length - 1)
      assert(shares.pop() === 0 && serialShares.pop() === 0, "a thread ends with clients");
    return work;
  }
}

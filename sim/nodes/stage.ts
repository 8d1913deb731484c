/** What the machines of one run share: the seed's numbers, the time, the network and the record. */
import { Random } from "../../src/base/random.ts";
import { type Machine, MemoryNetwork } from "../../src/testing/machine/memory-network.ts";
import { Scheduler } from "../../src/testing/machine/scheduler.ts";
import type { ElectionEvent } from "../../src/topology/election-event.ts";
import { SimDns } from "./dns.ts";
import { Votes } from "./votes.ts";

const POLL_MS = 100;
const GIVE_UP_MS = 120_000;

export type Election = ElectionEvent & { readonly server: Machine; readonly atMs: number };

export class Stage {
  readonly random: Random;
  readonly time: Scheduler = new Scheduler();
  readonly network: MemoryNetwork = new MemoryNetwork(this.time);
  readonly dns: SimDns = new SimDns(this.time);
  readonly events: string[] = [];
  readonly elections: Election[] = [];
  readonly votes: Votes = new Votes();
  /** The world draws `OF_CALLS` beside its own faults. */
  hasFaultyCalls = false;
  /** Servers run in containers, and `OF_SHORTAGES` strike them beside the faults of the world. */
  hasShortages = false;
  /** How often each thing has happened, so that a test can tell a run in which nothing did. */
  readonly counts: Map<string, number> = new Map();
  /** Drawn apart from `random`: a seed without slow reads runs the same whatever they draw. */
  readonly hasSlowReads: boolean;
  /** Pairs whose heartbeats do not get through, although their other links work. */
  readonly unheard: Set<(from: Machine, to: Machine) => boolean> = new Set();
  private readonly cuts: Set<(from: Machine, to: Machine) => boolean> = new Set();
  private readonly beganMs = this.time.nowMs;

  constructor(seed: string) {
    const random = new Random(seed);
    const mostMs = random.pick([0.2, 2, 10]);
    const splits = random.pick([0, 0.2]);
    this.random = random;
    this.hasSlowReads = new Random(`${seed} reads`).chance(0.5);
    this.network.delayMs = () => random.float() * mostMs;
    this.network.readBytes = (waiting) =>
      random.chance(splits) ? 1 + random.below(waiting) : waiting;
  }

  note(text: string): void {
    this.events.push(`${this.elapsed(this.time.nowMs).padStart(8)} ${text}`);
  }

  /** A time as the record shows it. */
  elapsed(atMs: number): string {
    return (atMs - this.beganMs).toFixed(1);
  }

  /** True if nothing that `from` sends arrives, on any connection. */
  isCut(from: Machine, to: Machine): boolean {
    return [...this.cuts].some((cut) => cut(from, to));
  }

  /** True if the heartbeats between the two are stopped, in either direction. */
  areApart(a: Machine, b: Machine): boolean {
    const rules = [...this.cuts, ...this.unheard, this.network.isRefused];
    return a !== b && rules.some((rule) => rule(a, b) || rule(b, a));
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /** Adds a cut to the others. Returns the function that ends it. */
  cut(isCut: (from: Machine, to: Machine) => boolean): () => void {
    const apply = (): void => {
      const cuts = [...this.cuts];
      this.network.cut((from, to) => cuts.some((cut) => cut(from, to)));
    };
    this.cuts.add(isCut);
    apply();
    return () => {
      this.cuts.delete(isCut);
      apply();
    };
  }

  /** Lets time pass until `obstacle` finds none. Throws with the last one if that never happens. */
  until(obstacle: () => string | null): void {
    const endMs = this.time.nowMs + GIVE_UP_MS;
    for (let reason = obstacle(), looks = 0; reason !== null; reason = obstacle()) {
      if (this.time.nowMs > endMs) throw new Error(`no rest: ${reason}`);
      this.time.run(Math.min(5 * 2 ** looks, POLL_MS + 10 * looks++));
    }
  }
}

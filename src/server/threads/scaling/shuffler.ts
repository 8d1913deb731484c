/**
 * Takes the scaler's place under `ZEROHOP_SHUFFLE`, for tests: whatever the load, threads start and
 * end and sessions move at random.
 */
import type { RandomSource } from "../../../env/env.ts";
import { contiguous, type Decision, type Sample, type ScalingPolicy } from "./scaler.ts";

export const SHUFFLE_MS = 2;
/** The mean number of samples between changes of the number of threads. A start is costly. */
const RESIZE_EVERY = 700;
const THREADS_MOST = 6;
/** An order for a part of the load is rare, since a thread ignores others while it times turns. */
const PART_EVERY = 16;

export class Shuffler implements ScalingPolicy {
  private readonly limit: number;
  private readonly random: RandomSource;
  private wanted = 2;

  constructor(limit: number, random: RandomSource) {
    this.limit = Math.min(limit, THREADS_MOST);
    this.random = random;
  }

  step({ threads }: Sample): Decision {
    const { random } = this;
    if (random.below(RESIZE_EVERY) === 0) this.wanted = 1 + random.below(this.limit);
    const usable = contiguous(threads);
    const wanted = usable.every(({ isStuck }) => isStuck) ? usable.length + 1 : this.wanted;
    const open = Math.min(this.wanted, usable.length);
    const sheds = threads
      .filter(({ clients }) => clients > 0)
      .map(({ thread }) => ({ from: thread, to: random.below(open), share: this.share() }))
      .filter(({ from, to }) => from !== to);
    const spare = threads.filter(({ thread }) => thread >= wanted);
    const retired = spare.length === 0 ? null : spare[random.below(spare.length)]!.thread;
    return { wanted, retired, open, sheds };
  }

  private share(): number {
    return this.random.below(PART_EVERY) === 0 ? 0.9 : 1;
  }
}

/**
 * Takes the scaler's place under `ZEROHOP_SHUFFLE`, for tests: whatever the load, threads start and
 * end and sessions move at random.
 */
import type { RandomSource } from "../../env/env.ts";
import type { Decision, Sample, ScalingPolicy } from "./scaler.ts";

export const SHUFFLE_MS = 2;
/** The mean number of samples between changes of the number of threads. A start is costly. */
const RESIZE_EVERY = 700;
const THREADS_MOST = 6;

export class Shuffler implements ScalingPolicy {
  private readonly most: number;
  private readonly random: RandomSource;
  private wanted = 2;

  constructor(most: number, random: RandomSource) {
    this.most = Math.min(most, THREADS_MOST);
    this.random = random;
  }

  step({ threads }: Sample): Decision {
    const { random } = this;
    if (random.below(RESIZE_EVERY) === 0) this.wanted = 1 + random.below(this.most);
    const isStuck = threads.every((thread) => thread.isStuck);
    const open = Math.min(this.wanted, threads.length);
    const sheds = threads
      .map((_, from) => ({ from, to: random.below(open), share: 1 }))
      .filter(({ from, to }) => from !== to && threads[from]!.clients > 0);
    return { wanted: isStuck ? threads.length + 1 : this.wanted, open, sheds };
  }
}

/** Runs a target in a thread of its own, under a cap on memory and on the time for one input. */
import { Worker } from "node:worker_threads";

/** Each round has a seed, and servers of its own. */
export const ROUND_INPUTS = 5000;
const HEAP_MB = 512;
const RESIDENT_BYTES = 2 ** 31;
/** Processor time, so that a busy machine is no hang. */
const INPUT_SECONDS = 20;
const SHOWN_BYTES = 4096;

export type Plan = { readonly target: string; readonly seed: number; readonly inputs: number };

export class Progress {
  /** Steps so far, the seed, and the length of the input. */
  private readonly words: Int32Array;
  private readonly bytes: Buffer;

  constructor(shared: SharedArrayBuffer) {
    this.words = new Int32Array(shared, 0, 3);
    this.bytes = Buffer.from(shared, 12);
  }

  get steps(): number {
    return Atomics.load(this.words, 0);
  }

  begin(seed: number, input: string): void {
    this.words[1] = seed;
    this.words[2] = this.bytes.write(input, "latin1");
    Atomics.add(this.words, 0, 1);
  }

  describe(target: string): string {
    const input = JSON.stringify(this.bytes.toString("latin1", 0, this.words[2]));
    const replay = `--target ${target} --seed ${this.words[1]} --inputs ${ROUND_INPUTS}`;
    return `npm run fuzz -- ${replay}\nlast input: ${input.replace(/(?:\\u0000){20,}/g, "…")}`;
  }
}

/** Rejects at the first finding, with the command that repeats it. */
export function fuzz(plan: Plan): Promise<void> {
  const shared = new SharedArrayBuffer(SHOWN_BYTES);
  const progress = new Progress(shared);
  const worker = new Worker(new URL("./worker.js", import.meta.url), {
    workerData: { plan, shared },
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
  });
  return new Promise((resolve, reject) => {
    const fail = (what: string): void => {
      reject(new Error(`${progress.describe(plan.target)}\n${what}`));
      void worker.terminate();
    };
    let [steps, since] = [0, process.cpuUsage()];
    const watch = setInterval(() => {
      if (progress.steps !== steps) [steps, since] = [progress.steps, process.cpuUsage()];
      if (process.cpuUsage(since).user > INPUT_SECONDS * 1e6) fail("it hangs");
      if (process.memoryUsage.rss() > RESIDENT_BYTES) fail("it takes too much memory");
    }, 200);
    worker.on("error", (error: Error) => fail(error.stack ?? String(error)));
    worker.on("exit", (code) => {
      clearInterval(watch);
      if (code === 0) resolve();
      else fail(`it has ended with code ${code}`);
    });
  });
}

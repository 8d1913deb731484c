/** Measures time without the part that a busy machine has given to other programs. */
import { realTime, repeat } from "../../env/real-time.ts";
import { isWindows } from "../../env/runtime.ts";

/** The longest that a timer of 1 ms takes on an idle machine. */
const TICK_MS = isWindows ? 17 : 2;

function cpuMs(): number {
  const { system, user } = process.threadCpuUsage?.() ?? process.cpuUsage();
  return (system + user) / 1000;
}

/** A thread that is served either computes, or sees its timers fire. */
export class ServedTime implements Disposable {
  readonly #beganMs = realTime.nowMs();
  readonly #beganCpuMs = cpuMs();
  #ticks = 0;
  readonly #stop = repeat(1, () => this.#ticks++);

  get realMs(): number {
    return realTime.nowMs() - this.#beganMs;
  }

  get ms(): number {
    return Math.min(this.realMs, this.#ticks * TICK_MS + cpuMs() - this.#beganCpuMs);
  }

  [Symbol.dispose](): void {
    this.#stop();
  }
}

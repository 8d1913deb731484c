/** What the process takes, as the system tells. */
import { readdirSync } from "node:fs";
import { totalmem } from "node:os";
import { isMac, isWindows } from "../runtime.ts";
import { readKernelFile } from "./kernel-file.ts";

export type Usage = {
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly residentBytes: number;
  /** Memory of the machine. */
  readonly systemMemoryBytes: number;
  /** Of the main thread alone; null where the system does not tell. */
  readonly mainThread: CpuTime | null;
};

export type CpuTime = { readonly userSeconds: number; readonly systemSeconds: number };

/** The kernel counts processor time for user space in hundredths of a second. */
const TICKS_PER_SECOND = 100;
/** Positions of user and system time after the name, which stands in parentheses. */
const USER_AT = 11;
const SYSTEM_AT = 12;

/** The main thread has the number of the process. */
function readMainThread(): CpuTime | null {
  const stat = readKernelFile(`/proc/self/task/${process.pid}/stat`);
  if (stat === null) return null;
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return {
    userSeconds: Number(fields[USER_AT]) / TICKS_PER_SECOND,
    systemSeconds: Number(fields[SYSTEM_AT]) / TICKS_PER_SECOND,
  };
}

/** Each read of a file in /proc costs more than all the rest of INFO. Redis samples as often. */
const SAMPLE_MS = 100;

function sampled<Value>(read: () => Value): () => Value {
  let last: { readonly atMs: number; readonly value: Value } | null = null;
  return () => {
    const atMs = 1000 * process.uptime();
    if (last === null || atMs - last.atMs >= SAMPLE_MS) last = { atMs, value: read() };
    return last.value;
  };
}

const mainThread = sampled(readMainThread);
const sampledResident = sampled(readResident);

/** Raises a shared count of ticks to `seconds`, and returns it in seconds. */
function raise(ticks: Int32Array, index: number, seconds: number): number {
  const own = Math.round(seconds * TICKS_PER_SECOND);
  let seen = Atomics.load(ticks, index);
  while (seen < own) seen = Atomics.compareExchange(ticks, index, seen, own);
  return seen / TICKS_PER_SECOND;
}

/** Threads sample at different times, so each reports the highest sample of all. */
function highestOfMainThread(ticks: Int32Array): CpuTime | null {
  const own = mainThread();
  if (own === null) return null;
  return {
    userSeconds: raise(ticks, 0, own.userSeconds),
    systemSeconds: raise(ticks, 1, own.systemSeconds),
  };
}

let residentBytes = 0;

/** Reading it takes a descriptor; without one, what was read last or its peak is the answer. */
function readResident(): number {
  try {
    residentBytes = process.memoryUsage.rss();
  } catch {
    // EMFILE
    residentBytes ||= process.resourceUsage().maxRSS * 1024;
  }
  return residentBytes;
}

/** Reads a file; the machine keeps its memory. */
let machineBytes = 0;

/** What is asked for is read when it is asked for, and once: each part is a call of the system. */
class SystemUsage implements Usage {
  readonly #resident: () => number;
  readonly #readMainThread: () => CpuTime | null;
  #processor: CpuTime | null = null;
  #residentBytes = -1;
  #mainThread: CpuTime | null | undefined;

  constructor(resident: () => number, ofMainThread: () => CpuTime | null) {
    this.#readMainThread = ofMainThread;
    this.#resident = resident;
  }

  get userSeconds(): number {
    return this.#cpuTime().userSeconds;
  }

  get systemSeconds(): number {
    return this.#cpuTime().systemSeconds;
  }

  get residentBytes(): number {
    if (this.#residentBytes < 0) this.#residentBytes = this.#resident();
    return this.#residentBytes;
  }

  get systemMemoryBytes(): number {
    machineBytes ||= totalmem();
    return machineBytes;
  }

  get mainThread(): CpuTime | null {
    if (this.#mainThread === undefined) this.#mainThread = this.#readMainThread();
    return this.#mainThread;
  }

  #cpuTime(): CpuTime {
    if (this.#processor === null) {
      const { user, system } = process.cpuUsage();
      this.#processor = { userSeconds: user / 1e6, systemSeconds: system / 1e6 };
    }
    return this.#processor;
  }
}

/** Usage from now on: of a moment, ask for all parts at once. */
export function systemUsage(): Usage {
  return new SystemUsage(readResident, mainThread);
}

/** The argument of `sampledUsage`, one for all threads. */
export function makeMainThreadTicks(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(8));
}

/** Like `systemUsage`, for frequent calls: the resident memory may be `SAMPLE_MS` old. */
export function sampledUsage(mainThreadTicks: Int32Array): Usage {
  return new SystemUsage(sampledResident, () => highestOfMainThread(mainThreadTicks));
}

/** Files and sockets that the process has open; 0 where that is not known. */
export function openFiles(): number {
  if (isWindows) return 0;
  try {
    // One of them is the folder itself.
    return readdirSync(isMac ? "/dev/fd" : "/proc/self/fd").length - 1;
  } catch {
    // There is no such folder, or no descriptor left to read it with.
    return 0;
  }
}

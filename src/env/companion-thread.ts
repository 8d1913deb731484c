/** A thread that serves sockets while its parent blocks, and is stopped without an event loop. */
import { parentPort, Worker, workerData } from "node:worker_threads";
import { THREAD_CODE_MB, THREAD_YOUNG_MB } from "../limits.ts";
import { addressSpaceLeft } from "./process-limits.ts";

const STARTING = 0;
const RUNNING = 1;
const STOPPED = 2;
const STOP_MS = 10_000;

type Start<Data> = { readonly data: Data; readonly state: Int32Array };

/**
 * Does nothing if the thread cannot start. The returned function blocks until the thread has closed
 * what it has opened; a thread that is still starting then opens nothing.
 */
export function startCompanion(file: string, data: unknown): () => void {
  // Under `ulimit -v`, V8 ends the process if it finds no room for the thread.
  if (addressSpaceLeft() !== Number.POSITIVE_INFINITY) return () => {};
  const state = new Int32Array(new SharedArrayBuffer(4));
  let worker: Worker;
  try {
    worker = new Worker(file, {
      workerData: { data, state },
      // Without the application's flags and preloads, which might need the blocked thread.
      execArgv: [],
      env: { ZEROHOP_IO: process.env["ZEROHOP_IO"] ?? "" },
      resourceLimits: {
        codeRangeSizeMb: THREAD_CODE_MB,
        maxYoungGenerationSizeMb: THREAD_YOUNG_MB,
      },
    });
    worker.on("error", () => undefined).unref();
  } catch {
    return () => {};
  }
  return () => {
    if (Atomics.compareExchange(state, 0, STARTING, STOPPED) !== RUNNING) return;
    worker.postMessage(null);
    Atomics.wait(state, 0, RUNNING, STOP_MS);
  };
}

/** On the companion. `close` runs however the thread ends, also if `open` throws. */
export function runCompanion<Data>(open: (data: Data) => void, close: () => void): void {
  const { data, state } = workerData as Start<Data>;
  if (Atomics.compareExchange(state, 0, STARTING, RUNNING) !== STARTING) return;
  process.on("exit", () => {
    close();
    Atomics.store(state, 0, STOPPED);
    Atomics.notify(state, 0);
  });
  parentPort!.on("message", () => process.exit());
  open(data);
}

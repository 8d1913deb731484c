/** A thread that another one starts for a piece of work, and ends again. */
import { type MessagePort, parentPort, Worker } from "node:worker_threads";
import { THREAD_CODE_MB, THREAD_YOUNG_MB } from "../limits.ts";
import { isPackageReplaced, PACKAGE_REPLACED } from "./process/bundle-watch.ts";
import { addressSpaceLeft } from "./process/process-limits.ts";

export type SideThread<Request, Reply> = {
  /** False while it starts, and for good if it cannot. */
  readonly isReady: boolean;
  /** One request at a time. */
  ask(request: Request, answered: (reply: Reply) => void): void;
  /** No request may be under way: the thread stops wherever it is. */
  end(): void;
  /** Like `end`, but the thread may be kept for later work. */
  release?(): void;
};

const resourceLimits = {
  codeRangeSizeMb: THREAD_CODE_MB,
  maxYoungGenerationSizeMb: THREAD_YOUNG_MB,
};

/** Null if none can start. Under `ulimit -v`, V8 would end the process if it found no room. */
export function startSideThread<Request, Reply>(
  url: string,
  workerData: object,
  notStarted: (error: unknown) => void,
): SideThread<Request, Reply> | null {
  if (addressSpaceLeft() !== Number.POSITIVE_INFINITY) return null;
  let worker: Worker;
  try {
    if (isPackageReplaced()) throw new Error(PACKAGE_REPLACED);
    worker = new Worker(new URL(url), { workerData, resourceLimits });
  } catch (error) {
    notStarted(error);
    return null;
  }
  let waiting = (_: Reply): void => {
    thread.isReady = true;
  };
  const thread = {
    isReady: false,
    ask(request: Request, answered: (reply: Reply) => void): void {
      waiting = answered;
      worker.postMessage(request);
    },
    end: (): void => void worker.terminate(),
  };
  worker.on("message", (reply: Reply) => waiting(reply));
  worker.on("error", (error) => {
    if (thread.isReady) throw error;
    notStarted(error);
  });
  return thread;
}

/** On the side thread: reports that it is ready, and answers requests until it is ended. */
export function answerRequests<Request, Reply>(answer: (request: Request) => Reply): void {
  const port = parentPort as MessagePort;
  port.on("message", (request: Request) => port.postMessage(answer(request)));
  port.postMessage(null);
}

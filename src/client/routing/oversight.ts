/** The signal and the trace of one call of the application, which may have several parts. */
import { parseAddress } from "../addresses.ts";
import { ConnectionError } from "../client-errors.ts";
import type { CallTrace } from "./client-types.ts";

/** A piece of work that an abort must end. */
export type Part = {
  /** Returns whether it may have written. */
  abort(reason: unknown): boolean;
};

/** One listener serves all calls of a signal, since each new listener scans the others. */
const aborts = new WeakMap<AbortSignal, Set<() => void>>();

function abortAll(this: AbortSignal): void {
  for (const abort of aborts.get(this) ?? []) abort();
}

/** Calls `abort` at the signal, unless the returned function is called. */
export function onAbort(signal: AbortSignal, abort: () => void): () => void {
  const all = aborts.get(signal) ?? new Set();
  if (all.size === 0) signal.addEventListener("abort", abortAll);
  aborts.set(signal, all.add(abort));
  return () => {
    if (all.delete(abort) && all.size === 0) signal.removeEventListener("abort", abortAll);
  };
}

export class Oversight {
  readonly signal: AbortSignal | undefined;
  /** A blocking command settles by itself after an abort, so that no element is lost. */
  isBlocking = false;
  readonly #trace: CallTrace | null;
  readonly #parts: Part[] = [];

  constructor(signal: AbortSignal | undefined, trace: CallTrace | null) {
    this.signal = signal;
    this.#trace = trace;
  }

  add(part: Part): void {
    if (this.signal !== undefined) this.#parts.push(part);
  }

  /** For a part that has the same trace, but ends at another signal. */
  withSignal(signal: AbortSignal | undefined): Oversight {
    return new Oversight(signal, this.#trace);
  }

  /** A call with several parts is a hit only if all of them are. */
  noteCache(outcome: "hit" | "miss"): void {
    if (this.#trace !== null && this.#trace.cache !== "miss") this.#trace.cache = outcome;
  }

  noteServer(address: string): void {
    if (this.#trace === null) return;
    const { host, port } = parseAddress(address);
    this.#trace.serverAddress = host;
    this.#trace.serverPort = host.includes("/") ? undefined : port;
  }

  /** Settles like the promise of `start`, or rejects at the signal. */
  run(command: string, start: () => Promise<unknown>): Promise<unknown> {
    const { signal } = this;
    if (signal === undefined) return start();
    if (signal.aborted) return Promise.reject(signal.reason);
    const work = start();
    return new Promise((resolve, reject) => {
      const stop = onAbort(signal, () => {
        const { reason } = signal;
        const mayHaveRun = this.#parts.filter((part) => part.abort(reason)).length > 0;
        if (this.isBlocking) return;
        const text = `${command} was aborted after it was sent, and may have run`;
        reject(mayHaveRun ? new ConnectionError("LOST", text, { cause: reason, command }) : reason);
      });
      const end = (): void => {
        stop();
        resolve(work);
      };
      work.then(end, end);
    });
  }
}

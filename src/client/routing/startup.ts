/** Holds the calls that are made before the client knows its servers and their commands. */
import { realTime } from "../../env/real-time.ts";
import { ConnectionError, closedError, withCallers } from "../client-errors.ts";
import { LOGIN_GAP_MS, pauseMsAfter } from "./back-off.ts";
import { backlogFullError, WAITING_MAX } from "./call-backlog.ts";
import type { Oversight } from "./oversight.ts";
import { OUTDATED } from "./retry-rules.ts";

type Early = { readonly endMs: number; go(): void; fail(error: Error): void };

export class Startup {
  phase: "idle" | "trying" | "done" | "closed" = "idle";
  readonly #timeoutMs: number;
  readonly #calls = new Set<Early>();
  #refusedMs: number = Infinity;
  #attempt: () => Promise<void> = async () => {};

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Repeats `attempt`, which calls `finish` if it succeeds. */
  keepTrying(attempt: () => Promise<void>): void {
    this.#attempt = attempt;
    void this.#try();
  }

  /** After a refused login, a further call tries again at once, and this does so slowly. */
  retryLogin(): void {
    if (realTime.nowMs() - this.#refusedMs >= LOGIN_GAP_MS) void this.#try();
  }

  async #try(): Promise<void> {
    if (this.phase !== "idle") return;
    this.phase = "trying";
    for (let failures = 1; this.phase === "trying"; failures++) {
      const error = await this.#attempt().catch((thrown: Error) => thrown);
      if (!error || this.phase !== "trying") return;
      const isUnreachable = error instanceof ConnectionError;
      if (!isUnreachable && !OUTDATED.test(error.message)) {
        this.phase = "idle";
        this.#refusedMs = realTime.nowMs();
        this.#fail(error, Infinity);
        return;
      }
      this.#fail(
        isUnreachable ? new ConnectionError("UNREACHABLE", error.message) : error,
        realTime.nowMs(),
      );
      await realTime.sleep(pauseMsAfter(failures));
    }
  }

  /** Calls `start` once the client is ready, in the order of these calls. */
  after(command: string, oversight: Oversight, start: () => Promise<unknown>): Promise<unknown> {
    if (this.#calls.size >= WAITING_MAX) throw backlogFullError();
    void this.#try();
    return new Promise((resolve, reject) => {
      const call: Early = {
        endMs: realTime.nowMs() + this.#timeoutMs,
        go: () => resolve(Promise.try(start)),
        fail: (error) => resolve(withCallers(error, command)),
      };
      this.#calls.add(call);
      oversight.add({
        abort: (reason) => {
          if (this.#calls.delete(call)) reject(reason);
          return false;
        },
      });
    });
  }

  finish(): void {
    if (this.phase === "closed") throw closedError();
    this.phase = "done";
    for (const call of this.#calls) call.go();
    this.#calls.clear();
  }

  close(): void {
    this.phase = "closed";
    this.#fail(closedError(), Infinity);
  }

  #fail(error: Error, untilMs: number): void {
    for (const call of this.#calls) {
      if (call.endMs > untilMs) return;
      this.#calls.delete(call);
      call.fail(error);
    }
  }
}

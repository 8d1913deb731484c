/**
 * The rules and recordings of one server, which outlast its restarts. A cluster's nodes share some.
 */
import type { SentCommand } from "../types.ts";
import type { Batching, ClientTap, Orders } from "./client-tap.ts";
import type { Recorder } from "./recorder.ts";
import type { Effect, Rule } from "./rule.ts";

/** A call of `tryFaults` or `tryRaces`, as its server sees it. */
export type RunningTrial = {
  readonly batching: Batching;
  /** Its test has ended, though its last run may still go on. */
  readonly isOver: boolean;
  /** Resolves once the trial has left the server. Does nothing if the trial calls it. */
  interrupt(): Promise<void>;
};

export class Traffic implements Orders {
  isCutOff = false;
  trial: RunningTrial | null = null;
  #rules: Rule[] = [];
  #recorders: Recorder[] = [];
  /** Null until the first order, so that a server without any keeps its fast path. */
  #tap: ClientTap | null = null;
  readonly #newTap: () => ClientTap | null;

  /** `newTap` returns null while the server is down. */
  constructor(newTap: () => ClientTap | null) {
    this.#newTap = newTap;
  }

  /** Null while the server is down. */
  get tap(): ClientTap | null {
    this.#tap ??= this.#newTap();
    return this.#tap;
  }

  get batching(): Batching {
    return this.trial?.batching ?? "off";
  }

  get isWatched(): boolean {
    if (this.trial !== null) return true;
    return [...this.#rules, ...this.#recorders].some(({ isActive }) => isActive);
  }

  /** The server has started or ended. */
  renew(): void {
    this.#tap = this.isWatched || this.isCutOff ? this.#newTap() : null;
  }

  addRule(rule: Rule): void {
    this.#rules = [...this.#rules.filter(({ isActive }) => isActive), rule];
    this.#tap ??= this.#newTap();
  }

  addRecorder(recorder: Recorder): void {
    this.#recorders = [...this.#recorders.filter(({ isActive }) => isActive), recorder];
    this.#tap ??= this.#newTap();
  }

  setCutOff(isCutOff: boolean): void {
    if (isCutOff === this.isCutOff) return;
    this.isCutOff = isCutOff;
    this.tap?.followCutOff();
  }

  isNamed(command: string): boolean {
    return this.#rules.some((rule) => rule.names(command));
  }

  mayFail(sent: SentCommand): boolean {
    return this.#rules.some((rule) => rule.mayMatch(sent));
  }

  /** The oldest rule that selects the request decides. */
  effectFor(sent: SentCommand): Effect | null {
    return this.#rules.reduce<Effect | null>((effect, rule) => effect ?? rule.take(sent), null);
  }

  record(sent: SentCommand): void {
    for (const recorder of this.#recorders) if (recorder.isActive) recorder.add(sent);
  }

  endFaults(): void {
    for (const rule of this.#rules.splice(0)) rule.remove();
    this.setCutOff(false);
    this.#tap?.endFaults();
  }

  /** The test file has ended. */
  end(): void {
    void this.trial?.interrupt();
    for (const recorder of this.#recorders.splice(0)) recorder.stop();
    this.endFaults();
  }
}

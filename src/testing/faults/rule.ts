/** One call of `fault()`: which requests it selects, what happens to them, and how often. */
import { toBinary } from "../../base/bytes.ts";
import type { Fault, FaultRule, SentCommand } from "../types.ts";
import { checkFields, SELECTOR_FIELDS, Selector } from "./selector.ts";

export type Effect =
  | { readonly kind: "error"; readonly text: string }
  | { readonly kind: "delay"; readonly ms: number }
  | { readonly kind: "close" | "silence"; readonly runs: boolean }
  /** The request's whole batch runs, and the connection closes without any of its replies. */
  | { readonly kind: "lose replies" }
  /** The request runs as usual, after the connections of all subscribers have closed. */
  | { readonly kind: "drop subscribers" };

const EFFECTS = ["error", "delay", "close", "silence"] as const;

function effectOf(fault: Fault): Effect {
  const [kind, other] = EFFECTS.filter((name) => fault[name] !== undefined);
  if (kind === undefined || other !== undefined)
    throw new TypeError(`fault() takes exactly one of: ${EFFECTS.join(", ")}`);
  const value = fault[kind];
  if (kind === "error") {
    if (typeof value === "string" && /^[^\r\n]+$/.test(value))
      return { kind, text: toBinary(value.replace(/^-/, "")) };
    throw new TypeError('error is one line of text, such as "READONLY You cannot write"');
  }
  if (kind === "delay") {
    if (Number.isFinite(value) && Number(value) >= 0) return { kind, ms: Number(value) };
    throw new RangeError("delay takes milliseconds, 0 or more");
  }
  if (value === "before" || value === "after") return { kind, runs: value === "after" };
  if (kind === "close" && value === "subscribers") return { kind: "drop subscribers" };
  const more = kind === "close" ? ', or "subscribers"' : "";
  throw new TypeError(`${kind} is "before" or "after" the command has run${more}`);
}

/** `isCommand` tells whether the server has a command of this name. */
export function ruleOf(
  fault: Fault,
  isCommand: (name: string) => boolean,
  dropSubscribers: () => void,
): Rule {
  checkFields("fault", fault, [...SELECTOR_FIELDS, ...EFFECTS, "times"]);
  const { times = 1 } = fault;
  if (!(times >= 1 && (Number.isInteger(times) || times === Infinity)))
    throw new RangeError("times is a whole number from 1, or Infinity");
  const effect = effectOf(fault);
  const selector = new Selector(fault);
  const unknown = selector.names?.find((name) => !isCommand(name));
  if (unknown !== undefined) throw new TypeError(`fault(): there is no command ${unknown}`);
  const hit = effect.kind === "drop subscribers" ? dropSubscribers : undefined;
  return new Rule(selector, effect, times, hit);
}

export class Rule implements FaultRule {
  hits = 0;
  readonly #effect: Effect;
  readonly #selector: Selector;
  /** 0 once the rule is removed. */
  #times: number;
  readonly #hit: ((sent: SentCommand) => void) | undefined;

  /** `hit` is called outside the server's turn, before the effect. */
  constructor(
    selector: Selector,
    effect: Effect,
    times: number,
    hit?: (sent: SentCommand) => void,
  ) {
    this.#selector = selector;
    this.#effect = effect;
    this.#times = times;
    this.#hit = hit;
  }

  get isActive(): boolean {
    return this.hits < this.#times;
  }

  names(command: string): boolean {
    return this.isActive && this.#selector.names?.includes(command) === true;
  }

  mayMatch(sent: SentCommand): boolean {
    return this.isActive && this.#selector.mayMatch(sent);
  }

  /** Counts a request that the rule selects, and returns what happens to it. */
  take(sent: SentCommand): Effect | null {
    try {
      if (!this.isActive || !this.#selector.matches(sent)) return null;
    } catch (error) {
      const reason = String(error).replace(/\s+/g, " ");
      return { kind: "error", text: toBinary(`ERR the function of a fault has thrown: ${reason}`) };
    }
    this.hits++;
    this.#hit?.(sent);
    return this.#effect;
  }

  remove(): void {
    this.#times = 0;
  }

  [Symbol.dispose](): void {
    this.remove();
  }
}

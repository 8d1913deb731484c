/**
 * Coroutines. A script that uses them has its functions compiled as generators. Each also has a
 * plain form, for callers that cannot yield, such as `pcall` and metamethods.
 */

import { budget } from "./budget.ts";
import { CALLBACKS_MAX, callable, callWith, pendingCall, TAIL, TAIL_DEPTH, tail } from "./call.ts";
import { frames } from "./environment.ts";
import { LuaError, NATIVE } from "./errors.ts";
import {
  type Environment,
  type LuaFunction,
  LuaObject,
  type LuaResult,
  type LuaValue,
} from "./table.ts";

type Steps = Generator<LuaResult, LuaResult, LuaResult>;

export class Coroutine extends LuaObject {
  status: "suspended" | "running" | "normal" | "dead" = "suspended";
  readonly #body: LuaFunction;
  #steps: Steps | undefined;
  /** Its call depth, saved while it is suspended. */
  #depth = 0;
  #frames: Environment[] = [];

  constructor(body: LuaFunction) {
    super("thread");
    this.#body = body;
  }

  /** Runs to the next `yield` or to the end. */
  resume(values: readonly LuaValue[]): LuaResult {
    if (this.status !== "suspended") {
      throw new LuaError(`cannot resume ${this.status} coroutine`, 0);
    }
    if (budget.callbacks >= CALLBACKS_MAX) throw new LuaError("C stack overflow", 0);
    const resumer = running;
    const { depth } = budget;
    const frameCount = frames.length;
    if (resumer !== undefined) resumer.status = "normal";
    running = this;
    this.status = "running";
    budget.depth += this.#depth;
    budget.callbacks++;
    frames.push(...this.#frames);
    try {
      const { done, value } = this.#next(values);
      this.status = done === true ? "dead" : "suspended";
      return value;
    } finally {
      if (this.status === "running") this.status = "dead";
      this.#depth = budget.depth - depth;
      this.#frames = frames.splice(frameCount);
      budget.depth = depth;
      budget.callbacks--;
      running = resumer;
      if (resumer !== undefined) resumer.status = "running";
    }
  }

  #next(values: readonly LuaValue[]): IteratorResult<LuaResult, LuaResult> {
    if (this.#steps !== undefined) return this.#steps.next(values);
    this.#steps = settling(stepsOf(this.#body)(...values));
    return this.#steps.next();
  }
}

let running: Coroutine | undefined;

export function runningCoroutine(): Coroutine | undefined {
  return running;
}

/** Resets the coroutine state after the host has stopped a script. */
export function forgetCoroutine(): void {
  running = undefined;
  frames.length = 0;
}

/** A function of a script that can yield. */
export function resumable(steps: (...parameters: LuaValue[]) => Steps): LuaFunction {
  const plain: LuaFunction = (...parameters) => {
    const started = steps(...parameters);
    let step = started.next();
    // The error comes from the `yield`, where the script may catch it.
    while (step.done !== true) step = started.throw(cannotYield());
    return step.value;
  };
  return Object.assign(plain, { resumable: steps });
}

export function cannotYield(): LuaError {
  return new LuaError("attempt to yield across metamethod/C-call boundary", 1, NATIVE);
}

/** Wraps the result of a non-yielding function as a finished iterator. */
function finished(result: LuaResult): Iterable<LuaResult, LuaResult, LuaResult> {
  const end = { done: true, value: result } as const;
  return { [Symbol.iterator]: () => ({ next: () => end }) };
}

/**
 * Adapts a callee for `yield*`. `isLast` marks a tail call, which may be deferred to the caller.
 */
export function stepsOf(
  callee: LuaValue,
  isLast = false,
): (...values: LuaValue[]) => Iterable<LuaResult, LuaResult, LuaResult> {
  const called = callable(callee);
  if (isLast && budget.depth >= TAIL_DEPTH) {
    return (...parameters) => finished(tail(called, parameters));
  }
  return called.resumable ?? ((...parameters) => finished(callWith(called, parameters)));
}

/** Runs pending tail calls. */
export function* settleSteps(): Steps {
  let result: LuaResult = TAIL;
  while (result === TAIL) {
    const [callee, parameters] = pendingCall();
    result = yield* stepsOf(callee)(...parameters);
  }
  return result;
}

function* settling(steps: Iterable<LuaResult, LuaResult, LuaResult>): Steps {
  const result = yield* steps;
  return result === TAIL ? yield* settleSteps() : result;
}

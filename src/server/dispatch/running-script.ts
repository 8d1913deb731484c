/**
 * The state of a thread's running script, shared as one word of flags. Once a script exceeds its
 * time limit, commands waiting for a lock get -BUSY, and it can be killed unless it has written.
 */
import type { Args } from "../../base/args.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { LateFunction, RunningHost } from "../../commands/core/hosts/scripting.ts";
import { rangeOf, SIDE_RUNNING, type SideTables } from "../../keyspace/tables/side-table.ts";
import { H_LATE_SCRIPTS, SCRIPT_CALLER, SCRIPT_STATE, scriptRow } from "../../memory/layout.ts";
import type { ThreadContext } from "../context.ts";

const RUNS = 1;
const IS_FUNCTION = 2;
const IS_LATE = 4;
const HAS_WRITTEN = 8;
const MUST_END = 16;
/** The bits from here up hold a count that distinguishes one run from the next. */
const RUN_SHIFT = 8;
const RESPOND_EVERY_MS = 20;
const COMMIT_EVERY_MS = 1;

function stateWord(thread: number): number {
  return scriptRow(thread) + SCRIPT_STATE;
}

export function isScriptLate(control: Int32Array): boolean {
  return Atomics.load(control, H_LATE_SCRIPTS) > 0;
}

/** Identifies a thread's current script run; 0 if there is none. */
export function scriptRunOn(control: Int32Array, thread: number): number {
  const state = Atomics.load(control, stateWord(thread));
  return state === 0 ? 0 : (state >>> RUN_SHIFT) + 1;
}

/**
 * Like `scriptRunOn`, but 0 unless the script is overdue and its write flag equals `hasWritten`.
 */
export function lateRunOn(control: Int32Array, thread: number, hasWritten: boolean): number {
  const state = Atomics.load(control, stateWord(thread));
  const wanted = hasWritten ? IS_LATE | HAS_WRITTEN : IS_LATE;
  return (state & (IS_LATE | HAS_WRITTEN)) === wanted ? (state >>> RUN_SHIFT) + 1 : 0;
}

/** Whether this client waits for the reply of the script that runs on its thread. */
export function awaitsScript(control: Int32Array, client: { thread: number; id: number }): boolean {
  return Atomics.load(control, scriptRow(client.thread) + SCRIPT_CALLER) === (client.id | 0);
}

/** Kills the overdue scripts that have not written. False if there are none. */
export function killLateReads(control: Int32Array, threads: number): boolean {
  let hasKilled = false;
  for (let thread = 0; thread < threads; thread++) {
    const word = stateWord(thread);
    const state = Atomics.load(control, word);
    if ((state & (IS_LATE | HAS_WRITTEN)) !== IS_LATE) continue;
    if (Atomics.compareExchange(control, word, state, state | MUST_END) === state) hasKilled = true;
  }
  return hasKilled;
}

const NOTBUSY = "NOTBUSY No scripts in execution right now.";
const UNKILLABLE =
  "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either " +
  "wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.";

function busy(word: string): string {
  return `BUSY Redis is busy running a script. You can only call ${word} KILL or SHUTDOWN NOSAVE.`;
}

const BUSY_SCRIPT: string = busy("SCRIPT");
const BUSY_FUNCTION: string = busy("FUNCTION");

function rowOf(thread: number): ReturnType<typeof rangeOf> {
  return rangeOf(latin1Bytes(String(thread)));
}

/** Bytes of an argument that FUNCTION STATS shows. */
const SHOWN_BYTES = 128;

export type RunningParts = {
  readonly context: ThreadContext;
  readonly tables: SideTables;
  /**
   * Set if no client could send SCRIPT KILL, as in an embedded store. An overdue script is then
   * killed automatically, unless it has written.
   */
  readonly endsLateReads: boolean;
  /** Wakes the other threads to answer their waiting clients. */
  wakeAll(): void;
  /** Answers the clients of this thread, most of them with this error. */
  serveOwn(busy: string): void;
  /** Gives the journal a turn, and sends the replies that have waited for it. */
  commit(): void;
};

export class RunningScript implements RunningHost {
  /** The last script has run past `busy-reply-threshold`. */
  wasLate = false;
  private readonly parts: RunningParts;
  private readonly control: Int32Array;
  /** The index of this thread's state word. */
  private readonly word: number;
  private beganMs = 0;
  private servedMs = 0;
  private committedMs = 0;
  private runs = 0;
  private name = "";
  private callerId = 0;
  private args: Args | null = null;

  constructor(parts: RunningParts) {
    this.parts = parts;
    this.control = parts.context.store.control;
    this.word = stateWord(parts.context.thread);
  }

  /** The script's locks must be held. */
  begin(name: string, isFunction: boolean, args: Args, callerId: number): void {
    this.callerId = callerId;
    this.name = name;
    this.args = args;
    this.beganMs = this.parts.context.store.clock.monotonicMs();
    this.runs = (this.runs + 1) & 0x3fff;
    const run = this.runs << RUN_SHIFT;
    Atomics.store(this.control, this.word, run | (isFunction ? RUNS | IS_FUNCTION : RUNS));
  }

  get elapsedMs(): number {
    return this.parts.context.store.clock.monotonicMs() - this.beganMs;
  }

  /** Marks the script as having written, before its first write. False if it is already killed. */
  write(): boolean {
    return (Atomics.or(this.control, this.word, HAS_WRITTEN) & MUST_END) === 0;
  }

  end(): void {
    this.args = null;
    const state = Atomics.exchange(this.control, this.word, 0);
    this.wasLate = (state & IS_LATE) !== 0;
    if (!this.wasLate) return;
    Atomics.sub(this.control, H_LATE_SCRIPTS, 1);
    this.showCaller(0);
    if ((state & IS_FUNCTION) !== 0) {
      const { context, tables } = this.parts;
      tables.lock();
      const p = tables.find(SIDE_RUNNING, rowOf(context.thread));
      if (p !== 0) tables.remove(SIDE_RUNNING, p);
      tables.unlock();
    }
    this.parts.wakeAll();
  }

  /**
   * Publishes the caller's ID for `awaitsScript`, so that the main thread keeps it connected. Pass
   * 0 to clear it.
   */
  showCaller(id: number): void {
    Atomics.store(this.control, scriptRow(this.parts.context.thread) + SCRIPT_CALLER, id);
  }

  /** Publishes the running function for other threads. */
  private tell(): void {
    const { beganMs, name } = this;
    const args = this.args!;
    const words = Array.from({ length: args.count }, (_, i) => args.head(i, SHOWN_BYTES));
    const { context, tables } = this.parts;
    const text = latin1Bytes(JSON.stringify({ beganMs, name, words }));
    tables.lock();
    // If memory is short, the function is simply not shown.
    tables.addText(SIDE_RUNNING, rowOf(context.thread), 0, text);
    tables.unlock();
  }

  late(): LateFunction | string | null {
    const refusal = this.refusal();
    if (refusal !== BUSY_FUNCTION) return refusal;
    const { context, tables } = this.parts;
    tables.lock();
    let p = 0;
    for (let thread = 0; thread < context.threads; thread++)
      p ||= tables.find(SIDE_RUNNING, rowOf(thread));
    const bytes = p === 0 ? null : tables.textOf(p);
    tables.unlock();
    if (bytes === null) return null;
    const { beganMs, name, words } = JSON.parse(latin1(bytes, 0, bytes.length));
    return { name, words, ms: Math.floor(context.store.clock.monotonicMs() - beganMs) };
  }

  mustEnd(): boolean {
    const { context, endsLateReads, wakeAll } = this.parts;
    const state = Atomics.load(this.control, this.word);
    const nowMs = context.store.clock.monotonicMs();
    if (nowMs - Math.max(this.beganMs, this.committedMs) >= COMMIT_EVERY_MS) {
      this.parts.commit();
      this.committedMs = context.store.clock.monotonicMs();
    }
    if ((state & IS_LATE) !== 0) return this.isKilled();
    const threshold = context.config.number("busy-reply-threshold");
    const ms = nowMs - this.beganMs;
    if (threshold <= 0 || ms < threshold) return false;
    const word = (state & IS_FUNCTION) === 0 ? "SCRIPT" : "FUNCTION";
    context.log(
      "warning",
      `Slow script detected: still in execution after ${Math.floor(ms)} milliseconds. You can try ` +
        `killing the script using the ${word} KILL command. Script name is: ${this.name}.`,
    );
    if ((state & IS_FUNCTION) !== 0) this.tell();
    this.showCaller(this.callerId);
    Atomics.or(this.control, this.word, IS_LATE);
    Atomics.add(this.control, H_LATE_SCRIPTS, 1);
    wakeAll();
    return endsLateReads && (state & HAS_WRITTEN) === 0;
  }

  private isKilled(): boolean {
    const { clock } = this.parts.context.store;
    if (clock.monotonicMs() - this.servedMs >= RESPOND_EVERY_MS) {
      this.parts.serveOwn(this.refusal()!);
      this.servedMs = clock.monotonicMs();
    }
    return (Atomics.load(this.control, this.word) & MUST_END) !== 0;
  }

  refusalOfAll(): string | null {
    const busy = this.refusal();
    return busy !== null && this.parts.context.config.text("script-busy-scope") === "process"
      ? busy
      : null;
  }

  refusal(): string | null {
    const { control } = this;
    if (control[H_LATE_SCRIPTS] === 0) return null;
    for (let thread = 0; thread < this.parts.context.threads; thread++) {
      const state = Atomics.load(control, stateWord(thread));
      if ((state & IS_LATE) !== 0) return (state & IS_FUNCTION) === 0 ? BUSY_SCRIPT : BUSY_FUNCTION;
    }
    return null;
  }

  /** Kills all overdue scripts that can be killed. Fails only if there are none. */
  kill(isFunction: boolean): string | null {
    let problem: string | null = NOTBUSY;
    for (let thread = 0; thread < this.parts.context.threads; thread++) {
      const own = this.killOn(stateWord(thread), isFunction);
      if (own === null || problem === NOTBUSY) problem = own;
    }
    return problem;
  }

  private killOn(word: number, isFunction: boolean): string | null {
    for (;;) {
      const state = Atomics.load(this.control, word);
      if ((state & IS_LATE) === 0) return NOTBUSY;
      if ((state & HAS_WRITTEN) !== 0) return UNKILLABLE;
      if (isFunction !== ((state & IS_FUNCTION) !== 0)) {
        return isFunction ? BUSY_SCRIPT : BUSY_FUNCTION;
      }
      if (Atomics.compareExchange(this.control, word, state, state | MUST_END) === state)
        return null;
    }
  }
}

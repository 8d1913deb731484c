/**
 * Scripts of EVAL and SCRIPT LOAD. Their texts are shared by all threads, in the side shard, by
 * their SHA-1; each thread compiles what it runs.
 *
 * Those of SCRIPT LOAD stay. Those of EVAL have a table of their own, where the number in front of
 * a text is what `H_SCRIPTS` was at its last use; the oldest is evicted. That word is raised with
 * every change, so while it stands still a thread knows that what it has compiled is still there.
 */
import type { ViewedRange } from "../base/byte-range.ts";
import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { ScriptCounts } from "../commands/core/hosts/scripting.ts";
import { sha1Hex } from "../env/sha1.ts";
import {
  rangeOf,
  SIDE_EVAL_SCRIPTS,
  SIDE_SCRIPTS,
  type SideTables,
} from "../keyspace/tables/side-table.ts";
import { LuaError } from "../lua/errors.ts";
import type { LuaFunction } from "../lua/table.ts";
import { H_SCRIPT_BYTES, H_SCRIPTS } from "../memory/layout.ts";
import { statIndex } from "../observe/counters.ts";
import { OOM } from "../protocol/errors.ts";
import type { ThreadContext } from "../server/context.ts";
import type { Script } from "../server/scripts.ts";
import { confinementOf, UNCONFINED } from "./confinement.ts";
import { KEY_LOCKING, parseShebang } from "./shebang.ts";

/** Scripts of EVAL that are kept, as in Redis. */
const SCRIPTS_MAX = 500;
/** JavaScript heap that a thread spends on compiled scripts, by the estimate of `weightOf`. */
const COMPILED_BYTES_MAX = 48 << 20;
/** A thread looks for scripts to forget each time it has compiled this much more. */
const SWEEP_BYTES = 4 << 20;
const USED_MASK = 0x7fffffff;

const EVICTED = statIndex("evicted_scripts");

export type CompiledScript = Script & {
  readonly text: string;
  readonly main: LuaFunction;
  /** `H_SCRIPTS` when its text was seen last. */
  seen: number;
};

export type Problem = { readonly error: string };

export class SharedScripts {
  private readonly context: ThreadContext;
  private readonly tables: SideTables;
  private readonly compileText: (text: string) => LuaFunction;
  private readonly control: Int32Array;
  /** What this thread has compiled, by SHA-1 and by text. */
  private readonly bySha: Map<string, CompiledScript> = new Map();
  private readonly byText: Map<string, CompiledScript> = new Map();
  private bytesSinceSweep = 0;

  constructor(
    context: ThreadContext,
    tables: SideTables,
    compileText: (text: string) => LuaFunction,
  ) {
    this.context = context;
    this.tables = tables;
    this.compileText = compileText;
    this.control = context.store.control;
  }

  /** The script with this SHA-1, in lower case; null if there is none. */
  find(sha: string): CompiledScript | Problem | null {
    const known = this.bySha.get(sha);
    if (known !== undefined && known.seen === this.control[H_SCRIPTS]) return known;
    const text = this.use(sha, known?.text);
    if (text === null) return null;
    return known ?? this.compile(text, sha, true);
  }

  /** The script with this text, which is there from now on. */
  add(text: string, isKept: boolean, isHttp: boolean): CompiledScript | Problem {
    let known = this.byText.get(text);
    if (!isHttp && known?.flags?.has(KEY_LOCKING)) known = undefined;
    if (!isKept && known !== undefined && known.seen === this.control[H_SCRIPTS]) return known;
    const script = known ?? this.compile(text, sha1Hex(latin1Bytes(text)), isHttp);
    if ("error" in script) return script;
    return this.share(script, isKept) ? script : { error: OOM };
  }

  private compile(text: string, sha: string, isHttp: boolean): CompiledScript | Problem {
    const shebang = parseShebang(text, isHttp);
    if ("error" in shebang) return { error: `ERR ${shebang.error}` };
    const { flags, length } = shebang;
    try {
      const { commands, threads } = this.context;
      const main = this.compileText(text.slice(length));
      const script = {
        name: sha,
        isFunction: false,
        ...(threads > 1 ? confinementOf(text.slice(length), commands) : UNCONFINED),
        flags,
        text,
        main,
        seen: this.serial(),
      };
      if (this.bytesSinceSweep > SWEEP_BYTES) this.sweep();
      this.bytesSinceSweep += weightOf(script);
      this.bySha.set(sha, script);
      this.byText.set(text, script);
      return script;
    } catch (thrown) {
      if (!(thrown instanceof LuaError)) throw thrown;
      return { error: `ERR Error compiling script (new function): ${String(thrown.value)}` };
    }
  }

  /**
   * Forgets the scripts that are gone, and random ones beyond the budget: forgetting the oldest
   * would miss every time if clients call more scripts than fit in turn.
   */
  private sweep(): void {
    this.bytesSinceSweep = 0;
    const kept: CompiledScript[] = [];
    for (const script of this.bySha.values()) {
      if (this.has(script.name)) kept.push(script);
      else this.forget(script);
    }
    let bytes = kept.reduce((sum, script) => sum + weightOf(script), 0);
    while (bytes > COMPILED_BYTES_MAX) {
      const script = kept.splice(this.context.store.below(kept.length), 1)[0]!;
      bytes -= weightOf(script);
      this.forget(script);
    }
  }

  private forget(script: CompiledScript): void {
    this.bySha.delete(script.name);
    this.byText.delete(script.text);
  }

  private serial(): number {
    return this.control[H_SCRIPTS]!;
  }

  /** Notes that a script is used. Its text, `known` if this thread has it; null if it is gone. */
  private use(sha: string, known: string | undefined): string | null {
    const { tables } = this;
    tables.lock();
    const p = this.rowOf(nameOf(sha));
    let text: string | null = null;
    if (p !== 0) {
      tables.setNumber(p, this.serial() & USED_MASK);
      const bytes = known === undefined ? tables.textOf(p) : null;
      text = bytes === null ? (known ?? null) : latin1(bytes, 0, bytes.length);
    }
    const serial = this.serial();
    tables.unlock();
    const script = this.bySha.get(sha);
    if (script !== undefined && text !== null) script.seen = serial;
    return text;
  }

  /** The row of a script in either table, or 0. The side shard is locked. */
  private rowOf(name: ViewedRange): number {
    return this.tables.find(SIDE_SCRIPTS, name) || this.tables.find(SIDE_EVAL_SCRIPTS, name);
  }

  /** False when memory is out. */
  private share(script: CompiledScript, isKept: boolean): boolean {
    const { control, tables } = this;
    const name = nameOf(script.name);
    tables.lock();
    const p = isKept ? tables.find(SIDE_SCRIPTS, name) : this.rowOf(name);
    let isThere = true;
    if (p === 0) {
      const serial = (Atomics.add(control, H_SCRIPTS, 1) + 1) & USED_MASK;
      const table = isKept ? SIDE_SCRIPTS : SIDE_EVAL_SCRIPTS;
      isThere = tables.addText(table, name, serial, latin1Bytes(script.text));
      const duplicate = isKept && isThere ? tables.find(SIDE_EVAL_SCRIPTS, name) : 0;
      if (isThere) control[H_SCRIPT_BYTES]! += script.text.length;
      if (duplicate !== 0) this.removeEvalScript(duplicate);
      if (tables.count(SIDE_EVAL_SCRIPTS) > SCRIPTS_MAX) this.evict();
    } else {
      tables.setNumber(p, this.serial() & USED_MASK);
    }
    script.seen = this.serial();
    tables.unlock();
    return isThere;
  }

  /** Removes the least recently used script of EVAL. */
  private evict(): void {
    const { context, tables } = this;
    const now = this.serial();
    let oldest = "";
    let age = -1;
    tables.each(SIDE_EVAL_SCRIPTS, (p, { source, start, end }) => {
      const own = (now - tables.numberOf(p)) & USED_MASK;
      if (own <= age) return;
      age = own;
      oldest = latin1(source, start, end);
    });
    this.removeEvalScript(tables.find(SIDE_EVAL_SCRIPTS, nameOf(oldest)));
    Atomics.add(this.control, H_SCRIPTS, 1);
    context.stats.add(EVICTED, 1);
  }

  private removeEvalScript(p: number): void {
    this.control[H_SCRIPT_BYTES]! -= this.tables.textLength(p);
    this.tables.remove(SIDE_EVAL_SCRIPTS, p);
  }

  textOf(sha: string): string | null {
    return this.use(sha, undefined);
  }

  has(sha: string): boolean {
    const { tables } = this;
    tables.lock();
    const p = this.rowOf(nameOf(sha));
    tables.unlock();
    return p !== 0;
  }

  flush(): void {
    const { tables } = this;
    tables.lock();
    tables.clear(SIDE_SCRIPTS);
    tables.clear(SIDE_EVAL_SCRIPTS);
    Atomics.add(this.control, H_SCRIPTS, 1);
    this.control[H_SCRIPT_BYTES] = 0;
    tables.unlock();
    this.forgetCompiled();
  }

  forgetCompiled(): void {
    this.bySha.clear();
    this.byText.clear();
  }

  counts(): ScriptCounts {
    const { tables } = this;
    tables.lock();
    const scriptBytes = this.control[H_SCRIPT_BYTES]! >>> 0;
    const scripts = tables.count(SIDE_SCRIPTS) + tables.count(SIDE_EVAL_SCRIPTS);
    tables.unlock();
    return { scripts, scriptBytes };
  }
}

function weightOf({ text }: CompiledScript): number {
  return 2048 + 12 * text.length;
}

function nameOf(sha: string): ViewedRange {
  return rangeOf(latin1Bytes(sha));
}

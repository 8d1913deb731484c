/**
 * Matches Lua patterns by walking their steps (pattern-steps.ts). Only a run of variable length
 * backtracks. That can take very long, so it counts against the script's budget.
 */

import { spend } from "../budget.ts";
import { fail } from "../errors.ts";
import type { LuaValue } from "../table.ts";
import { type ByteSet, type CaptureState, Step } from "./pattern-steps.ts";

const FAILED = -1;
const CACHE_ENTRIES = 64;
const CACHED_PATTERN_BYTES = 128;

const parsed = new Map<string, Step>();

function firstStep(pattern: string): Step {
  if (pattern.length > CACHED_PATTERN_BYTES) return new Step(pattern);
  let step = parsed.get(pattern);
  if (step === undefined) {
    // Copies the text, because a slice would keep its parent string alive.
    const copy = [...pattern].join("");
    step = new Step(copy);
    if (parsed.size === CACHE_ENTRIES) parsed.clear();
    parsed.set(copy, step);
  }
  return step;
}

export class Matcher {
  readonly text: string;
  readonly isAnchored: boolean;
  readonly #pattern: string;
  #first: Step | null = null;
  /** The captures of the last match. Each attempt overwrites the bounds, so none are undone. */
  #states: readonly CaptureState[] = [];
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];

  /** With `canAnchor`, a leading ^ anchors the pattern. A pattern ends at its first zero byte. */
  constructor(text: string, pattern: string, canAnchor: boolean) {
    const end = pattern.indexOf("\0");
    this.text = text;
    this.isAnchored = canAnchor && pattern.startsWith("^");
    this.#pattern = pattern.slice(this.isAnchored ? 1 : 0, end < 0 ? undefined : end);
  }

  /** The end of a match that begins at `at`, or -1. */
  match(at: number): number {
    this.#first ??= firstStep(this.#pattern);
    return this.#walk(this.#first, at);
  }

  /** The captures of a match, or the whole match if there are none. */
  captures(start: number, end: number): LuaValue[] {
    return this.#states.length === 0 ? [this.text.slice(start, end)] : this.foundCaptures();
  }

  foundCaptures(): LuaValue[] {
    return this.#states.map((_, i) => this.capture(i, 0, 0));
  }

  capture(i: number, start: number, end: number): string | number {
    const state = this.#states[i];
    if (state === "closed") return this.text.slice(this.#starts[i], this.#ends[i]);
    if (state === "position") return this.#starts[i]! + 1;
    if (state === "open") fail("unfinished capture");
    return i === 0 ? this.text.slice(start, end) : fail("invalid capture index");
  }

  #walk(step: Step, at: number): number {
    for (; ; step = step.next) {
      spend(1);
      const { operation } = step;
      switch (operation.kind) {
        case "accept":
          this.#states = step.captures;
          return operation.atEndOnly && at < this.text.length ? FAILED : at;
        case "open":
        case "position":
          this.#starts[operation.capture] = at;
          break;
        case "close":
          this.#ends[operation.capture] = at;
          break;
        case "reference":
          at = this.#skipCopy(step, operation.capture, at);
          break;
        case "balanced":
          at = skipBalanced(this.text, at, operation.opening, operation.closing);
          break;
        case "frontier":
          if (!isFrontier(this.text, at, operation.set)) return FAILED;
          break;
        case "run": {
          const longest = skipRun(this.text, at, operation.set, operation.max);
          at += operation.min;
          if (longest < at) return FAILED;
          // Try the longest run first. The shortest needs no recursion: the outer loop continues
          // with it.
          for (let end = longest; end > at; end--) {
            const found = this.#walk(step.next, end);
            if (found !== FAILED) return found;
          }
          break;
        }
        case "lazyRun":
          for (; skipRun(this.text, at, operation.set, 1) > at; at++) {
            const found = this.#walk(step.next, at);
            if (found !== FAILED) return found;
          }
          break;
      }
      if (at === FAILED) return FAILED;
    }
  }

  /** `%1`: the text of a capture once more. A position has no text and never matches. */
  #skipCopy(step: Step, capture: number, at: number): number {
    if (step.captures[capture] === "position") return FAILED;
    const copy = this.text.slice(this.#starts[capture], this.#ends[capture]);
    spend(copy.length);
    return this.text.startsWith(copy, at) ? at + copy.length : FAILED;
  }
}

function skipRun(text: string, start: number, set: ByteSet, max: number): number {
  const limit = Math.min(text.length, start + max);
  let end = start;
  while (end < limit && set[text.charCodeAt(end)] === 1) end++;
  spend(end - start);
  return end;
}

/** `%bxy`: from an x to the y that closes it. */
function skipBalanced(text: string, start: number, opening: number, closing: number): number {
  if (text.charCodeAt(start) !== opening) return FAILED;
  let end = start + 1;
  let depth = 1;
  for (; depth > 0 && end < text.length; end++) {
    const byte = text.charCodeAt(end);
    depth += byte === closing ? -1 : Number(byte === opening);
  }
  spend(end - start);
  return depth === 0 ? end : FAILED;
}

/** `%f[set]`: the set begins here. The bytes before and after the text count as zero. */
function isFrontier(text: string, at: number, set: ByteSet): boolean {
  return set[text.charCodeAt(at - 1) || 0] === 0 && set[text.charCodeAt(at) || 0] === 1;
}

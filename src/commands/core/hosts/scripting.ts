/**
 * What SCRIPT and FUNCTION ask of the room that runs scripts. Texts have one character per byte.
 */

/** How much there is, for INFO. */
export type ScriptCounts = {
  readonly scripts: number;
  /** Bytes of their texts. */
  readonly scriptBytes: number;
};

export type ScriptsHost = {
  /** Keeps a script for EVALSHA until SCRIPT FLUSH. Its SHA-1, or the error. */
  load(text: string, isHttp: boolean): { readonly sha: string } | { readonly error: string };
  has(sha: string): boolean;
  /** Null if there is no such script. */
  textOf(sha: string): string | null;
  flush(): void;
  counts(): ScriptCounts;
};

export type FunctionInfo = {
  readonly name: string;
  readonly description: string | null;
  readonly flags: ReadonlySet<string>;
};

export type LibraryInfo = {
  readonly name: string;
  readonly text: string;
  readonly functions: readonly FunctionInfo[];
};

export type LibraryCounts = { readonly libraries: number; readonly functions: number };

/** Libraries of functions. Whoever changes them has all shards locked. */
export type FunctionsHost = {
  libraries(): readonly LibraryInfo[];
  /** Needs no shard, and never shows another thread's unfinished changes. */
  counts(): LibraryCounts;
  /** Until `endChanges`, `counts` stays as it is for other threads. The calls may nest. */
  beginChanges(): void;
  endChanges(): void;
  /** The library's name, or the error. `isRedisOnly` refuses Upstash's own flag. */
  load(
    text: string,
    replaces: boolean,
    isRedisOnly?: boolean,
  ): { readonly name: string } | { readonly error: string };
  /** Adds several, or none of them; with `isOnly` all others go. Null, or the error. */
  restore(texts: readonly string[], replaces: boolean, isOnly: boolean): string | null;
  /** False if there is none. */
  delete(name: string): boolean;
  /**
   * Like `delete`, through one of so many shard owners. They share their libraries, so the same
   * request then succeeds once for each of the others.
   */
  deleteAsOwner(name: string, owners: number): "deleted" | "repeated" | "missing";
  flush(): void;
};

/** A function that is past its time. */
export type LateFunction = {
  readonly name: string;
  /** The call. */
  readonly words: readonly string[];
  readonly ms: number;
};

/** The scripts and the function that run, on whatever threads. */
export type RunningHost = {
  /** -BUSY while it is past its time, else null. */
  refusal(): string | null;
  /** Like `refusal`, for commands that need none of its shards. */
  refusalOfAll(): string | null;
  /** Makes it end if it is past its time. Null, or why that is not done. */
  kill(isFunction: boolean): string | null;
  /** The function that is past its time, or null; the error that is answered if it is a script. */
  late(): LateFunction | string | null;
};

/** Blocking commands, as promises. Waiting calls are served in the order of their arrival. */

import type { ListEnd, PoppedElements } from "./list.ts";
import { type PreparedCall, prepare } from "./methods.ts";
import { checkOptions, kindOf, optionKinds } from "./options.ts";
import type { Scored } from "./sorted-set.ts";
import type { CountOption, StreamEntry, StreamIds, TextFields } from "./stream.ts";
import type { XreadgroupOptions } from "./stream-groups.ts";
import { withText } from "./text.ts";
import type { Text, Word } from "./words.ts";

const WAIT_OPTIONS = optionKinds(["timeout", "signal"], []);

export type WaitOptions = {
  /** In seconds, which may be fractional. With 0, the default, the call waits forever. */
  timeout?: number | undefined;
  /** Aborts the wait and rejects with the signal's reason, unless the call already has a result. */
  signal?: AbortSignal | undefined;
};

/** One key, or several in the order in which they are tried. */
export type Keys = Text | readonly Text[];

export interface BlockingMethods {
  /** Like `lpop`, but waits for an element. Resolves with [key, element], or null on timeout. */
  blpop(keys: Keys, options?: WaitOptions): Promise<[key: string, element: string] | null>;

  blpopBuffer(keys: Keys, options?: WaitOptions): Promise<[Buffer, Buffer] | null>;

  /** Like `blpop`, from the right end. */
  brpop(keys: Keys, options?: WaitOptions): Promise<[key: string, element: string] | null>;

  brpopBuffer(keys: Keys, options?: WaitOptions): Promise<[Buffer, Buffer] | null>;

  /** Like `lmove`, but waits for an element. */
  blmove(
    source: Text,
    destination: Text,
    from: ListEnd,
    to: ListEnd,
    options?: WaitOptions,
  ): Promise<string | null>;

  blmoveBuffer(
    source: Text,
    destination: Text,
    from: ListEnd,
    to: ListEnd,
    options?: WaitOptions,
  ): Promise<Buffer | null>;

  /** Like `lmpop`, but waits for an element. */
  blmpop(
    keys: readonly Text[],
    end: ListEnd,
    count?: number,
    options?: WaitOptions,
  ): Promise<PoppedElements<string> | null>;

  /** Like `zpopmin`, but waits for a member. Resolves with null on timeout. */
  bzpopmin(
    keys: Keys,
    options?: WaitOptions,
  ): Promise<[key: string, member: string, score: number] | null>;

  /** Like `zpopmax`, but waits for a member. Resolves with null on timeout. */
  bzpopmax(
    keys: Keys,
    options?: WaitOptions,
  ): Promise<[key: string, member: string, score: number] | null>;

  /** Like `zmpop`, but waits for a member. */
  bzmpop(
    keys: readonly Text[],
    end: "MIN" | "MAX",
    count?: number,
    options?: WaitOptions,
  ): Promise<[key: string, members: Scored<string>[]] | null>;

  /** Like `xread`, but waits for an entry. Resolves with an empty Map on timeout. */
  xreadBlock(
    ids: StreamIds,
    options?: CountOption & WaitOptions,
  ): Promise<Map<string, StreamEntry<TextFields>[]>>;

  /** Like `xreadgroup`, but waits for an entry. */
  xreadgroupBlock(
    group: Text,
    consumer: Text,
    ids: StreamIds,
    options?: XreadgroupOptions & WaitOptions,
  ): Promise<Map<string, StreamEntry<TextFields | null>[]>>;
}

/** @internal Resolves with the RESP3 reply, with Buffers for strings. */
export type Wait<Self> = (self: Self, words: Word[], signal?: AbortSignal) => Promise<unknown>;

/** @internal The methods for the store or the client, which differ in how they wait. */
export function blockingMethods<Self>(wait: Wait<Self>): BlockingMethods & ThisType<Self> {
  const run = async <T>(self: Self, call: Timed, options: WaitOptions): Promise<T> =>
    call.decode(await wait(self, call.words(secondsOf(options)), options.signal)) as T;
  return {
    blpop(keys, options = {}) {
      return run(this, popAny("BLPOP", keys, withText), options);
    },
    blpopBuffer(keys, options = {}) {
      return run(this, popAny("BLPOP", keys), options);
    },
    brpop(keys, options = {}) {
      return run(this, popAny("BRPOP", keys, withText), options);
    },
    brpopBuffer(keys, options = {}) {
      return run(this, popAny("BRPOP", keys), options);
    },
    blmove(source, destination, from, to, options = {}) {
      return run(this, blocking(prepare("lmove", [source, destination, from, to]), 4), options);
    },
    blmoveBuffer(source, destination, from, to, options = {}) {
      const call = prepare("lmoveBuffer", [source, destination, from, to]);
      return run(this, blocking(call, 4), options);
    },
    blmpop(keys, end, count = 1, options = {}) {
      return run(this, blocking(prepare("lmpop", [keys, end, count]), 0), options);
    },
    bzpopmin(keys, options = {}) {
      return run(this, popAny("BZPOPMIN", keys, withText), options);
    },
    bzpopmax(keys, options = {}) {
      return run(this, popAny("BZPOPMAX", keys, withText), options);
    },
    bzmpop(keys, end, count = 1, options = {}) {
      return run(this, blocking(prepare("zmpop", [keys, end, count]), 0), options);
    },
    xreadBlock(ids, options) {
      const { timeout, signal, ...others } = options ?? {};
      return run(this, readAny(prepare("xread", [ids, others])), { timeout, signal });
    },
    xreadgroupBlock(group, consumer, ids, options) {
      const { timeout, signal, ...others } = options ?? {};
      const call = prepare("xreadgroup", [group, consumer, ids, others]);
      return run(this, readAny(call), { timeout, signal });
    },
  };
}

/** A call that still needs its timeout. */
type Timed = { words(seconds: number): Word[]; readonly decode: PreparedCall["decode"] };

function popAny(name: string, keys: Keys, decode: Timed["decode"] = (reply) => reply): Timed {
  return { words: (seconds) => [name, keys, seconds].flat(), decode };
}

/** The blocking form of a command, with the timeout after `at` arguments. */
function blocking({ words: [name, ...rest], decode }: PreparedCall, at: number): Timed {
  return { words: (seconds) => [`B${name}`, ...rest.toSpliced(at, 0, seconds)], decode };
}

function readAny({ words, decode }: PreparedCall): Timed {
  const at = words[1] === "GROUP" ? 4 : 1;
  return { words: (seconds) => words.toSpliced(at, 0, "BLOCK", Math.ceil(seconds * 1000)), decode };
}

function secondsOf(options: WaitOptions): number {
  checkOptions(options, WAIT_OPTIONS, "blpop(key, { timeout: 5 })");
  const { timeout = 0 } = options;
  if (typeof timeout === "number") return timeout;
  throw new TypeError(`option timeout is ${kindOf(timeout)}: a number of seconds`);
}

/** Blocking commands, as promises. Waiting calls are served in the order of their arrival. */

import type { ListEnd, PoppedElements } from "../api/list.ts";
import { type PreparedCall, prepare } from "../api/methods.ts";
import { checkOptions, kindOf, optionKinds } from "../api/options.ts";
import type { Scored } from "../api/sorted-set.ts";
import type { CountOption, StreamEntry, StreamIds, TextFields } from "../api/stream.ts";
import type { XreadgroupOptions } from "../api/stream-groups.ts";
import { withText } from "../api/text.ts";
import type { Text } from "../api/words.ts";
import type { Caller } from "./caller.ts";
import { waitFor } from "./sessions/wait.ts";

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

/** @internal */
export const BLOCKING_METHODS: BlockingMethods & ThisType<{ caller: Caller }> = {
  blpop(keys, options = {}) {
    return popAny(this.caller, "BLPOP", keys, options, withText);
  },
  blpopBuffer(keys, options = {}) {
    return popAny(this.caller, "BLPOP", keys, options, (reply) => reply);
  },
  brpop(keys, options = {}) {
    return popAny(this.caller, "BRPOP", keys, options, withText);
  },
  brpopBuffer(keys, options = {}) {
    return popAny(this.caller, "BRPOP", keys, options, (reply) => reply);
  },
  blmove(source, destination, from, to, options = {}) {
    return waitAs(
      this.caller,
      "BLMOVE",
      prepare("lmove", [source, destination, from, to]),
      4,
      options,
    );
  },
  blmoveBuffer(source, destination, from, to, options = {}) {
    return waitAs(
      this.caller,
      "BLMOVE",
      prepare("lmoveBuffer", [source, destination, from, to]),
      4,
      options,
    );
  },
  blmpop(keys, end, count = 1, options = {}) {
    return waitAs(this.caller, "BLMPOP", prepare("lmpop", [keys, end, count]), 0, options);
  },
  bzpopmin(keys, options = {}) {
    return popAny(this.caller, "BZPOPMIN", keys, options, withText);
  },
  bzpopmax(keys, options = {}) {
    return popAny(this.caller, "BZPOPMAX", keys, options, withText);
  },
  bzmpop(keys, end, count = 1, options = {}) {
    return waitAs(this.caller, "BZMPOP", prepare("zmpop", [keys, end, count]), 0, options);
  },
  xreadBlock(ids, options) {
    const { timeout, signal, ...others } = options ?? {};
    return readAny(this.caller, prepare("xread", [ids, others]), { timeout, signal });
  },
  xreadgroupBlock(group, consumer, ids, options) {
    const { timeout, signal, ...others } = options ?? {};
    return readAny(this.caller, prepare("xreadgroup", [group, consumer, ids, others]), {
      timeout,
      signal,
    });
  },
};

function popAny<T>(
  caller: Caller,
  name: string,
  keys: Keys,
  options: WaitOptions,
  decode: PreparedCall["decode"],
): Promise<T> {
  const words = [name, keys].flat();
  return waitAs(caller, name, { words, decode }, words.length, options);
}

/** Runs a request under another name, with the timeout after `at` arguments. */
async function waitAs<T>(
  caller: Caller,
  name: string,
  { words, decode }: PreparedCall,
  at: number,
  options: WaitOptions,
): Promise<T> {
  const request = [name, ...words.slice(1).toSpliced(at, 0, secondsOf(options))];
  return decode(await waitFor(caller, request, options.signal)) as T;
}

async function readAny<T>(
  caller: Caller,
  { words, decode }: PreparedCall,
  options: WaitOptions,
): Promise<T> {
  const at = words[1] === "GROUP" ? 4 : 1;
  const request = words.toSpliced(at, 0, "BLOCK", Math.ceil(secondsOf(options) * 1000));
  return decode(await waitFor(caller, request, options.signal)) as T;
}

function secondsOf(options: WaitOptions): number {
  checkOptions(options, WAIT_OPTIONS, "blpop(key, { timeout: 5 })");
  const { timeout = 0 } = options;
  if (typeof timeout === "number") return timeout;
  throw new TypeError(`option timeout is ${kindOf(timeout)}: a number of seconds`);
}

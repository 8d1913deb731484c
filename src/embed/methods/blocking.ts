/** Commands that wait until a key has something, as promises. First come, first served. */
import { checkOptions, kindOf, optionKinds } from "../checks.ts";
import { waitFor } from "../sessions/wait.ts";
import type { Text } from "../types.ts";
import { type Deferred, decoded, defer } from "./deferred.ts";
import type { ListEnd, PoppedElements } from "./list.ts";
import { SortMethods } from "./sort.ts";
import type { Scored } from "./sorted-set.ts";
import type { CountOption, StreamEntry, StreamIds, TextFields } from "./stream.ts";
import type { XreadgroupOptions } from "./stream-groups.ts";

const WAIT_OPTIONS = optionKinds(["timeout", "signal"], []);

export type WaitOptions = {
  /** Seconds, with a fraction if need be. Without it, or with 0, the call waits for ever. */
  timeout?: number | undefined;
  /** Rejects the promise with the signal's reason, unless the call has taken something by then. */
  signal?: AbortSignal | undefined;
};

/** One key, or several in the order in which they are tried. */
export type Keys = Text | readonly Text[];

export class BlockingMethods extends SortMethods {
  /** Takes the first element of a list as soon as there is one; null when the time is up. */
  blpop(keys: Keys, options: WaitOptions = {}): Promise<[key: string, element: string] | null> {
    return this.popAny("BLPOP", keys, options, decoded);
  }

  blpopBuffer(keys: Keys, options: WaitOptions = {}): Promise<[Buffer, Buffer] | null> {
    return this.popAny("BLPOP", keys, options, (reply) => reply);
  }

  /** Like `blpop`, from the right end. */
  brpop(keys: Keys, options: WaitOptions = {}): Promise<[key: string, element: string] | null> {
    return this.popAny("BRPOP", keys, options, decoded);
  }

  brpopBuffer(keys: Keys, options: WaitOptions = {}): Promise<[Buffer, Buffer] | null> {
    return this.popAny("BRPOP", keys, options, (reply) => reply);
  }

  /** Like `lmove`, but waits for an element. */
  blmove(
    source: Text,
    destination: Text,
    from: ListEnd,
    to: ListEnd,
    options: WaitOptions = {},
  ): Promise<string | null> {
    return this.waitAs("BLMOVE", defer("lmove", [source, destination, from, to]), 4, options);
  }

  blmoveBuffer(
    source: Text,
    destination: Text,
    from: ListEnd,
    to: ListEnd,
    options: WaitOptions = {},
  ): Promise<Buffer | null> {
    return this.waitAs("BLMOVE", defer("lmoveBuffer", [source, destination, from, to]), 4, options);
  }

  /** Like `lmpop`, but waits for an element. */
  blmpop(
    keys: readonly Text[],
    end: ListEnd,
    count = 1,
    options: WaitOptions = {},
  ): Promise<PoppedElements<string> | null> {
    return this.waitAs("BLMPOP", defer("lmpop", [keys, end, count]), 0, options);
  }

  /** Takes the member with the lowest score as soon as there is one. */
  bzpopmin(
    keys: Keys,
    options: WaitOptions = {},
  ): Promise<[key: string, member: string, score: number] | null> {
    return this.popAny("BZPOPMIN", keys, options, decoded);
  }

  /** Takes the member with the highest score as soon as there is one. */
  bzpopmax(
    keys: Keys,
    options: WaitOptions = {},
  ): Promise<[key: string, member: string, score: number] | null> {
    return this.popAny("BZPOPMAX", keys, options, decoded);
  }

  /** Like `zmpop`, but waits for a member. */
  bzmpop(
    keys: readonly Text[],
    end: "MIN" | "MAX",
    count = 1,
    options: WaitOptions = {},
  ): Promise<[key: string, members: Scored<string>[]] | null> {
    return this.waitAs("BZMPOP", defer("zmpop", [keys, end, count]), 0, options);
  }

  /** Like `xread`, but waits for an entry; an empty map when the time is up. */
  xreadBlock(
    ids: StreamIds,
    options?: CountOption & WaitOptions,
  ): Promise<Map<string, StreamEntry<TextFields>[]>> {
    const { timeout, signal, ...others } = options ?? {};
    return this.readAny(defer("xread", [ids, others]), { timeout, signal });
  }

  /** Like `xreadgroup`, but waits for an entry. */
  xreadgroupBlock(
    group: Text,
    consumer: Text,
    ids: StreamIds,
    options?: XreadgroupOptions & WaitOptions,
  ): Promise<Map<string, StreamEntry<TextFields | null>[]>> {
    const { timeout, signal, ...others } = options ?? {};
    return this.readAny(defer("xreadgroup", [group, consumer, ids, others]), { timeout, signal });
  }

  /** @internal */
  private popAny<T>(
    name: string,
    keys: Keys,
    options: WaitOptions,
    result: Deferred["result"],
  ): Promise<T> {
    const words = [name, keys].flat();
    return this.waitAs(name, { words, result }, words.length, options);
  }

  /** @internal Runs a request under another name, with the time-out behind `at` arguments. */
  private async waitAs<T>(
    name: string,
    { words, result }: Deferred,
    at: number,
    options: WaitOptions,
  ): Promise<T> {
    const request = [name, ...words.slice(1).toSpliced(at, 0, secondsOf(options))];
    return result(await waitFor(this.caller, request, options.signal)) as T;
  }

  /** @internal */
  private async readAny<T>({ words, result }: Deferred, options: WaitOptions): Promise<T> {
    const at = words[1] === "GROUP" ? 4 : 1;
    const request = words.toSpliced(at, 0, "BLOCK", Math.ceil(secondsOf(options) * 1000));
    return result(await waitFor(this.caller, request, options.signal)) as T;
  }
}

function secondsOf(options: WaitOptions): number {
  checkOptions(options, WAIT_OPTIONS, "blpop(key, { timeout: 5 })");
  const { timeout = 0 } = options;
  if (typeof timeout === "number") return timeout;
  throw new TypeError(`option timeout is ${kindOf(timeout)}: a number of seconds`);
}

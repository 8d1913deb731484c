/**
 * Commands on the entries of streams, as methods. An entry is its ID and its fields, which are an
 * object as those of a hash; methods named ...Buffer give a Map of bytes, where a name may come
 * twice.
 */
import { checkOptions, optionKinds } from "../checks.ts";
import { commandName } from "../request.ts";
import type { Text, Word } from "../types.ts";
import { GeoMethods } from "./geo.ts";
import { type Pairs, pairWords } from "./string.ts";

const XADD = commandName("XADD");
const XDEL = commandName("XDEL");
const XDELEX = commandName("XDELEX");
const XLEN = commandName("XLEN");
const XRANGE = commandName("XRANGE");
const XREAD = commandName("XREAD");
const XREVRANGE = commandName("XREVRANGE");
const XSETID = commandName("XSETID");
const XTRIM = commandName("XTRIM");

const TRIM = ["MAXLEN", "MINID", "LIMIT"] as const;
const TRIM_OPTIONS = optionKinds(TRIM, ["APPROXIMATE"]);
const ADD_OPTIONS = optionKinds([...TRIM, "ID"], ["APPROXIMATE", "NOMKSTREAM"]);
const COUNT_OPTION = optionKinds(["COUNT"], []);
const SETID_OPTIONS = optionKinds(["ENTRIESADDED", "MAXDELETEDID"], []);

/** Leave a deleted entry pending in groups, remove it from them, or keep it while they need it. */
export type DeletePolicy = "KEEPREF" | "DELREF" | "ACKED";

/** One of MAXLEN and MINID. */
export type TrimOptions = {
  /** Leave so many of the last entries. */
  MAXLEN?: number | undefined;
  /** Leave entries from this ID on. */
  MINID?: string | undefined;
  /** Leave some more where that is less work. */
  APPROXIMATE?: boolean | undefined;
  /** With APPROXIMATE: most entries that go. */
  LIMIT?: number | undefined;
};

export type XaddOptions = TrimOptions & {
  /**
   * Of the entry, greater than all before: "5-1", or "5-*". One is made from the time if not said.
   */
  ID?: string | undefined;
  /** Only if there is such a stream. */
  NOMKSTREAM?: boolean | undefined;
};

/** An entry; `fields` are null where it was deleted, which only a consumer hears of. */
export type StreamEntry<Fields> = { id: string; fields: Fields };

export type TextFields = Record<string, string>;
export type BufferFields = Map<Buffer, Buffer>;

export type CountOption = {
  /** Most entries; for several streams, of each. */
  COUNT?: number | undefined;
};

/** IDs by key: an object, a Map, or any list of pairs. */
export type StreamIds = Pairs;

/** What an entry is in a reply. */
export type RawEntry = [id: string | Buffer, texts: (string | Buffer)[] | null];

export function entryOf<Fields>([id, texts]: RawEntry, asBuffers: boolean): StreamEntry<Fields> {
  return { id: String(id), fields: (texts === null ? null : fieldsOf(texts, asBuffers)) as Fields };
}

function fieldsOf(texts: readonly (string | Buffer)[], asBuffers: boolean): unknown {
  const map = new Map<unknown, unknown>();
  // A field may be called "__proto__".
  const object = Object.create(null) as Record<string, unknown>;
  for (let i = 0; i < texts.length; i += 2) {
    if (asBuffers) map.set(texts[i], texts[i + 1]);
    else object[texts[i] as string] = texts[i + 1];
  }
  return asBuffers ? map : object;
}

/** Entries by the name of their stream. */
export function streamsOf<Fields>(
  reply: Map<string | Buffer, RawEntry[]> | null,
  asBuffers: boolean,
): Map<string, StreamEntry<Fields>[]> {
  const streams = new Map<string, StreamEntry<Fields>[]>();
  for (const [key, entries] of reply ?? []) {
    const list = entries.map((entry) => entryOf<Fields>(entry, asBuffers));
    streams.set(String(key), list);
  }
  return streams;
}

/** STREAMS with the keys, then their IDs. */
export function streamWords(ids: StreamIds): Word[] {
  const pairs = pairWords(ids);
  const keys = pairs.filter((_, i) => i % 2 === 0);
  return ["STREAMS", ...keys, ...pairs.filter((_, i) => i % 2 === 1)];
}

export function countWords(options: CountOption, example: string): Word[] {
  checkOptions(options, COUNT_OPTION, example);
  return options.COUNT === undefined ? [] : ["COUNT", options.COUNT];
}

function trimWords({ APPROXIMATE, LIMIT, MAXLEN, MINID }: TrimOptions): Word[] {
  const words: Word[] = [];
  const sign = APPROXIMATE === true ? "~" : "=";
  if (MAXLEN !== undefined) words.push("MAXLEN", sign, MAXLEN);
  if (MINID !== undefined) words.push("MINID", sign, MINID);
  if (LIMIT !== undefined) words.push("LIMIT", LIMIT);
  return words;
}

export class StreamMethods extends GeoMethods {
  /** Adds an entry. Its ID; null if NOMKSTREAM did not hold. */
  xadd(key: Text, fields: Pairs, options: XaddOptions = {}): string | null {
    checkOptions(options, ADD_OPTIONS, "xadd(key, { field: value }, { MAXLEN: 1000 })");
    const words = [key, ...trimWords(options)];
    if (options.NOMKSTREAM === true) words.push("NOMKSTREAM");
    words.push(options.ID ?? "*", ...pairWords(fields));
    return this.caller.reply(XADD, false, words) as string | null;
  }

  /** Number of entries, 0 without a key. */
  xlen(key: Text): number {
    return this.caller.integer(XLEN, key) as number;
  }

  /**
   * Entries from `start` to `end`, both included: "-" is the first, "+" the last, "(5-1" behind it.
   */
  xrange(key: Text, start = "-", end = "+", options: CountOption = {}): StreamEntry<TextFields>[] {
    return this.entriesBetween(XRANGE, false, [key, start, end], options);
  }

  xrangeBuffer(
    key: Text,
    start = "-",
    end = "+",
    options: CountOption = {},
  ): StreamEntry<BufferFields>[] {
    return this.entriesBetween(XRANGE, true, [key, start, end], options);
  }

  /** As `xrange`, the last one first. */
  xrevrange(
    key: Text,
    end = "+",
    start = "-",
    options: CountOption = {},
  ): StreamEntry<TextFields>[] {
    return this.entriesBetween(XREVRANGE, false, [key, end, start], options);
  }

  xrevrangeBuffer(
    key: Text,
    end = "+",
    start = "-",
    options: CountOption = {},
  ): StreamEntry<BufferFields>[] {
    return this.entriesBetween(XREVRANGE, true, [key, end, start], options);
  }

  /** @internal */
  private entriesBetween<Fields>(
    name: number,
    asBuffers: boolean,
    words: Word[],
    options: CountOption,
  ): StreamEntry<Fields>[] {
    words.push(...countWords(options, 'xrange(key, "-", "+", { COUNT: 10 })'));
    const entries = this.caller.reply(name, asBuffers, words) as RawEntry[] | null;
    return (entries ?? []).map((entry) => entryOf<Fields>(entry, asBuffers));
  }

  /**
   * Entries behind an ID of each stream, by key: `xread({ key: "0" })`. Only streams with some
   * come.
   */
  xread(ids: StreamIds, options: CountOption = {}): Map<string, StreamEntry<TextFields>[]> {
    return streamsOf(this.readStreams(false, ids, options), false);
  }

  xreadBuffer(ids: StreamIds, options: CountOption = {}): Map<string, StreamEntry<BufferFields>[]> {
    return streamsOf(this.readStreams(true, ids, options), true);
  }

  /** @internal */
  private readStreams(
    asBuffers: boolean,
    ids: StreamIds,
    options: CountOption,
  ): Map<string | Buffer, RawEntry[]> | null {
    const words = [
      ...countWords(options, 'xread({ key: "0" }, { COUNT: 10 })'),
      ...streamWords(ids),
    ];
    return this.caller.reply(XREAD, asBuffers, words) as Map<string | Buffer, RawEntry[]> | null;
  }

  /** Removes entries; how many of them there were. */
  xdel(key: Text, ...ids: string[]): number {
    return this.caller.integer(XDEL, key, ...ids) as number;
  }

  /** For each ID: 1 if it was deleted, -1 if there is no such entry, 2 if a group needs it. */
  xdelex(key: Text, policy: DeletePolicy, ...ids: string[]): number[] {
    return this.caller.reply(XDELEX, false, [key, policy, "IDS", ids.length, ...ids]) as number[];
  }

  /** Removes the first entries; how many. */
  xtrim(key: Text, options: TrimOptions): number {
    checkOptions(options, TRIM_OPTIONS, "xtrim(key, { MAXLEN: 1000 })");
    return this.caller.integer(XTRIM, key, ...trimWords(options)) as number;
  }

  /** Says which ID was the last one. */
  xsetid(
    key: Text,
    lastId: string,
    options: { ENTRIESADDED?: number | undefined; MAXDELETEDID?: string | undefined } = {},
  ): "OK" {
    checkOptions(options, SETID_OPTIONS, 'xsetid(key, "5-0", { ENTRIESADDED: 9 })');
    const words: Word[] = [key, lastId];
    if (options.ENTRIESADDED !== undefined) words.push("ENTRIESADDED", options.ENTRIESADDED);
    if (options.MAXDELETEDID !== undefined) words.push("MAXDELETEDID", options.MAXDELETEDID);
    return this.caller.reply(XSETID, false, words) as "OK";
  }
}

/**
 * Stream methods. An entry has an ID and an object of fields. Methods named ...Buffer return the
 * fields as a Map of Buffers, in which a name may occur twice.
 */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import type { ReplyDecoder } from "./reply-decoder.ts";
import { type Pairs, pairWords, type ValuePairs } from "./string.ts";
import { countedList, keyAndList, listOf, type Many, type Text, type Word } from "./words.ts";

const TRIM = ["MAXLEN", "MINID", "LIMIT", "POLICY"] as const;
const TRIM_OPTIONS = optionKinds(TRIM, ["APPROXIMATE"]);
const ADD_OPTIONS = optionKinds([...TRIM, "ID", "IDMP", "IDMPAUTO"], ["APPROXIMATE", "NOMKSTREAM"]);
const CFGSET_OPTIONS = optionKinds(["DURATION", "MAXSIZE"], []);
const COUNT_OPTION = optionKinds(["COUNT"], []);
const RANGE_EXAMPLE = 'xrange(key, "-", "+", { COUNT: 10 })';
const SETID_OPTIONS = optionKinds(["ENTRIESADDED", "MAXDELETEDID"], []);

/**
 * KEEPREF leaves a deleted entry pending in its groups, and DELREF removes it from them. ACKED
 * deletes only entries that every group has acknowledged.
 */
export type DeletePolicy = "KEEPREF" | "DELREF" | "ACKED";

/** Give either MAXLEN or MINID. */
export type TrimOptions = {
  /** Keep this many of the newest entries. */
  MAXLEN?: number | undefined;
  /** Keep the entries with this ID or a greater one. */
  MINID?: string | undefined;
  /** Keep some extra entries if that is faster, like `~` in Redis. */
  APPROXIMATE?: boolean | undefined;
  /** With APPROXIMATE, remove at most this many entries. */
  LIMIT?: number | undefined;
  /** How to treat entries that groups still refer to; "KEEPREF" by default. */
  POLICY?: DeletePolicy | undefined;
};

export type XaddOptions = TrimOptions & {
  /**
   * The entry's ID, such as "5-1" or "5-*". It must exceed all earlier IDs. By default it is
   * generated from the clock.
   */
  ID?: string | undefined;
  /** Do not create the stream if it is missing. */
  NOMKSTREAM?: boolean | undefined;
  /** A repeated call with the same pair adds nothing and returns the first entry's ID. */
  IDMP?: readonly [producer: Text, idempotentId: Text] | undefined;
  /** Like IDMP for this producer, with a hash of the fields as the idempotent ID. */
  IDMPAUTO?: Text | undefined;
};

export type XcfgsetOptions = {
  /** Seconds for which an idempotent ID is kept. */
  DURATION?: number | undefined;
  /** The most idempotent IDs to keep for each producer. */
  MAXSIZE?: number | undefined;
};

/** A stream entry. `fields` is null if `xreadgroup` returns a pending entry that was deleted. */
export type StreamEntry<Fields> = {
  id: string;
  fields: Fields;
  /** The idle time and the delivery count are set only by `xreadgroup` with CLAIM. */
  idleMs?: number;
  deliveries?: number;
};

export type TextFields = Record<string, string>;
export type BufferFields = Map<Buffer, Buffer>;

export type CountOption = {
  /** The most entries to return from each stream. */
  COUNT?: number | undefined;
};

/** IDs by key: an object, a Map, or any list of pairs. */
export type StreamIds = Pairs;

/** An entry as it appears in a reply. */
export type RawEntry = [
  id: string | Buffer,
  texts: (string | Buffer)[] | null,
  idleMs?: number,
  deliveries?: number | bigint,
];

/** @internal What XREAD and XREADGROUP reply. */
export type RawStreams = Map<string | Buffer, RawEntry[]> | null;

function entryOf<Fields>(
  [id, texts, idleMs, deliveries]: RawEntry,
  asBuffers: boolean,
): StreamEntry<Fields> {
  const entry = {
    id: String(id),
    fields: (texts === null ? null : fieldsOf(texts, asBuffers)) as Fields,
  };
  return idleMs === undefined ? entry : { ...entry, idleMs, deliveries: Number(deliveries) };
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

/** Like `textEntries`, without a list for each entry. */
function readEntries(reply: ReplyDecoder): StreamEntry<TextFields>[] {
  reply.readValue();
  const entries: StreamEntry<TextFields>[] = [];
  for (let left = reply.count; left > 0; left--) {
    reply.readValue();
    entries.push({ id: reply.value(false) as string, fields: reply.record() });
  }
  return entries;
}

/** @internal Entries by the name of their stream. */
export function streamsOf<Fields>(
  reply: RawStreams,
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

function trimWords({ APPROXIMATE, LIMIT, MAXLEN, MINID, POLICY }: TrimOptions): Word[] {
  const words: Word[] = [];
  const sign = APPROXIMATE === true ? "~" : "=";
  if (MAXLEN !== undefined) words.push("MAXLEN", sign, MAXLEN);
  if (MINID !== undefined) words.push("MINID", sign, MINID);
  if (LIMIT !== undefined) words.push("LIMIT", LIMIT);
  if (POLICY !== undefined) words.push(POLICY);
  return words;
}

export interface StreamMethods {
  /** Appends an entry and returns its ID, or null if NOMKSTREAM is set and the key is missing. */
  xadd(key: Text, fields: ValuePairs, options?: XaddOptions): string | null;

  /** Returns the number of entries, or 0 if the key is missing. */
  xlen(key: Text): number;

  /**
   * Returns the entries from `start` to `end`, inclusive. The defaults, "-" and "+", are the first
   * and last entries. "(5-1" excludes that ID.
   */
  xrange(key: Text, start?: string, end?: string, options?: CountOption): StreamEntry<TextFields>[];

  xrangeBuffer(
    key: Text,
    start?: string,
    end?: string,
    options?: CountOption,
  ): StreamEntry<BufferFields>[];

  /** Like `xrange`, newest first. Note that `end` comes before `start`. */
  xrevrange(
    key: Text,
    end?: string,
    start?: string,
    options?: CountOption,
  ): StreamEntry<TextFields>[];

  xrevrangeBuffer(
    key: Text,
    end?: string,
    start?: string,
    options?: CountOption,
  ): StreamEntry<BufferFields>[];

  /**
   * Returns the entries after each stream's ID, by key: `xread({ key: "0" })`. Streams without such
   * entries are left out.
   */
  xread(ids: StreamIds, options?: CountOption): Map<string, StreamEntry<TextFields>[]>;

  xreadBuffer(ids: StreamIds, options?: CountOption): Map<string, StreamEntry<BufferFields>[]>;

  /** Deletes entries, and returns how many existed. */
  xdel(key: Text, ...ids: Many<string>): number;

  /** Deletes entries. Returns for each 1 (deleted), -1 (no such entry) or 2 (a group needs it). */
  xdelex(key: Text, policy: DeletePolicy, ...ids: Many<string>): number[];

  /** Removes the oldest entries, and returns how many it removed. */
  xtrim(key: Text, options: TrimOptions): number;

  /** Sets the limits of idempotent `xadd`. Changing them clears the stored idempotent IDs. */
  xcfgset(key: Text, options: XcfgsetOptions): "OK";

  /** Sets the stream's last generated ID. */
  xsetid(
    key: Text,
    lastId: string,
    options?: { ENTRIESADDED?: number | undefined; MAXDELETEDID?: string | undefined },
  ): "OK";
}

export const STREAM_CODECS: Codecs<StreamMethods> = {
  xadd: asText("XADD", (key, fields, options = {}) => {
    checkOptions(options, ADD_OPTIONS, "xadd(key, { field: value }, { MAXLEN: 1000 })");
    const words: Word[] = [key, ...trimWords(options)];
    if (options.NOMKSTREAM === true) words.push("NOMKSTREAM");
    const { IDMP, IDMPAUTO } = options;
    if (IDMP !== undefined && (!Array.isArray(IDMP) || IDMP.length !== 2)) {
      throw new TypeError("option IDMP is a pair: [producer, idempotentId]");
    }
    if (IDMP !== undefined) words.push("IDMP", ...IDMP);
    if (IDMPAUTO !== undefined) words.push("IDMPAUTO", IDMPAUTO);
    words.push(options.ID ?? "*");
    return pairWords(fields, words);
  }),
  xlen: asText("XLEN", (key) => [key]),
  xrange: { ...asText("XRANGE", rangeWords("-", "+"), textEntries), read: readEntries },
  xrangeBuffer: asBytes("XRANGE", rangeWords("-", "+"), bufferEntries),
  xrevrange: { ...asText("XREVRANGE", rangeWords("+", "-"), textEntries), read: readEntries },
  xrevrangeBuffer: asBytes("XREVRANGE", rangeWords("+", "-"), bufferEntries),
  xread: asText("XREAD", readWords, (reply: RawStreams) => streamsOf<TextFields>(reply, false)),
  xreadBuffer: asBytes("XREAD", readWords, (reply: RawStreams) =>
    streamsOf<BufferFields>(reply, true),
  ),
  xdel: asText("XDEL", keyAndList),
  xdelex: asText("XDELEX", (key, policy, ...ids) => [
    key,
    policy,
    "IDS",
    ...countedList(listOf(ids)),
  ]),
  xtrim: asText("XTRIM", (key, options) => {
    checkOptions(options, TRIM_OPTIONS, "xtrim(key, { MAXLEN: 1000 })");
    return [key, ...trimWords(options)];
  }),
  xcfgset: asText("XCFGSET", (key, options) => {
    checkOptions(options, CFGSET_OPTIONS, "xcfgset(key, { DURATION: 300 })");
    const words: Word[] = [key];
    if (options.DURATION !== undefined) words.push("IDMP-DURATION", options.DURATION);
    if (options.MAXSIZE !== undefined) words.push("IDMP-MAXSIZE", options.MAXSIZE);
    return words;
  }),
  xsetid: asText("XSETID", (key, lastId, options = {}) => {
    checkOptions(options, SETID_OPTIONS, 'xsetid(key, "5-0", { ENTRIESADDED: 9 })');
    const words: Word[] = [key, lastId];
    if (options.ENTRIESADDED !== undefined) words.push("ENTRIESADDED", options.ENTRIESADDED);
    if (options.MAXDELETEDID !== undefined) words.push("MAXDELETEDID", options.MAXDELETEDID);
    return words;
  }),
};

/** `first` and `last` are the default ends, in the command's order. */
function rangeWords(first: string, last: string) {
  return (key: Text, from = first, to = last, options: CountOption = {}): Word[] => [
    key,
    from,
    to,
    ...countWords(options, RANGE_EXAMPLE),
  ];
}

function textEntries(reply: RawEntry[] | null): StreamEntry<TextFields>[] {
  return entriesOf<TextFields>(reply, false);
}

function bufferEntries(reply: RawEntry[] | null): StreamEntry<BufferFields>[] {
  return entriesOf<BufferFields>(reply, true);
}

function readWords(ids: StreamIds, options: CountOption = {}): Word[] {
  return [...countWords(options, 'xread({ key: "0" }, { COUNT: 10 })'), ...streamWords(ids)];
}

export function entriesOf<Fields>(
  reply: RawEntry[] | null,
  asBuffers: boolean,
): StreamEntry<Fields>[] {
  return (reply ?? []).map((entry) => entryOf<Fields>(entry, asBuffers));
}

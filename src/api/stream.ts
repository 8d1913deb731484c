/**
 * Commands on the entries of streams, as methods. An entry is its ID and its fields, which are an
 * object as those of a hash; methods named ...Buffer give a Map of bytes, where a name may come
 * twice.
 */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import { type Pairs, pairWords } from "./string.ts";
import type { Text, Word } from "./words.ts";

const TRIM = ["MAXLEN", "MINID", "LIMIT", "POLICY"] as const;
const TRIM_OPTIONS = optionKinds(TRIM, ["APPROXIMATE"]);
const ADD_OPTIONS = optionKinds([...TRIM, "ID", "IDMP", "IDMPAUTO"], ["APPROXIMATE", "NOMKSTREAM"]);
const CFGSET_OPTIONS = optionKinds(["DURATION", "MAXSIZE"], []);
const COUNT_OPTION = optionKinds(["COUNT"], []);
const RANGE_EXAMPLE = 'xrange(key, "-", "+", { COUNT: 10 })';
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
  /** What becomes of entries that groups still refer to; KEEPREF by default. */
  POLICY?: DeletePolicy | undefined;
};

export type XaddOptions = TrimOptions & {
  /**
   * Of the entry, greater than all before: "5-1", or "5-*". One is made from the time if not said.
   */
  ID?: string | undefined;
  /** Only if there is such a stream. */
  NOMKSTREAM?: boolean | undefined;
  /** A repeated call with the same pair adds nothing and returns the first entry's ID. */
  IDMP?: readonly [producer: Text, idempotentId: Text] | undefined;
  /** As IDMP for this producer, with a hash of the fields as the idempotent ID. */
  IDMPAUTO?: Text | undefined;
};

export type XcfgsetOptions = {
  /** Seconds for which an idempotent ID is kept. */
  DURATION?: number | undefined;
  /** Most idempotent IDs that are kept of one producer. */
  MAXSIZE?: number | undefined;
};

/** An entry; `fields` are null where it was deleted, which only a consumer hears of. */
export type StreamEntry<Fields> = {
  id: string;
  fields: Fields;
  /** Only from `xreadgroup` with CLAIM: the time since its last delivery, and those so far. */
  idleMs?: number;
  deliveries?: number;
};

export type TextFields = Record<string, string>;
export type BufferFields = Map<Buffer, Buffer>;

export type CountOption = {
  /** Most entries; for several streams, of each. */
  COUNT?: number | undefined;
};

/** IDs by key: an object, a Map, or any list of pairs. */
export type StreamIds = Pairs;

/** What an entry is in a reply. */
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
  /** Adds an entry. Its ID; null if NOMKSTREAM did not hold. */
  xadd(key: Text, fields: Pairs, options?: XaddOptions): string | null;

  /** Number of entries, 0 without a key. */
  xlen(key: Text): number;

  /**
   * Entries from `start` to `end`, both included: "-" is the first, "+" the last, "(5-1" after it.
   * Defaults: `start` "-", `end` "+".
   */
  xrange(key: Text, start?: string, end?: string, options?: CountOption): StreamEntry<TextFields>[];

  xrangeBuffer(
    key: Text,
    start?: string,
    end?: string,
    options?: CountOption,
  ): StreamEntry<BufferFields>[];

  /** As `xrange`, the last one first. Defaults: `end` "+", `start` "-". */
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
   * Entries after an ID of each stream, by key: `xread({ key: "0" })`. Only streams with some
   * come.
   */
  xread(ids: StreamIds, options?: CountOption): Map<string, StreamEntry<TextFields>[]>;

  xreadBuffer(ids: StreamIds, options?: CountOption): Map<string, StreamEntry<BufferFields>[]>;

  /** Removes entries; how many of them there were. */
  xdel(key: Text, ...ids: string[]): number;

  /** For each ID: 1 if it was deleted, -1 if there is no such entry, 2 if a group needs it. */
  xdelex(key: Text, policy: DeletePolicy, ...ids: string[]): number[];

  /** Removes the first entries; how many. */
  xtrim(key: Text, options: TrimOptions): number;

  /** Sets the limits of idempotent `xadd`. A change forgets the IDs so far. */
  xcfgset(key: Text, options: XcfgsetOptions): "OK";

  /** Says which ID was the last one. */
  xsetid(
    key: Text,
    lastId: string,
    options?: { ENTRIESADDED?: number | undefined; MAXDELETEDID?: string | undefined },
  ): "OK";
}

export const STREAM_CODECS: Codecs<StreamMethods> = {
  xadd: asText("XADD", (key, fields, options = {}) => {
    checkOptions(options, ADD_OPTIONS, "xadd(key, { field: value }, { MAXLEN: 1000 })");
    const words = [key, ...trimWords(options)];
    if (options.NOMKSTREAM === true) words.push("NOMKSTREAM");
    const { IDMP, IDMPAUTO } = options;
    if (IDMP !== undefined && (!Array.isArray(IDMP) || IDMP.length !== 2)) {
      throw new TypeError("option IDMP is a pair: [producer, idempotentId]");
    }
    if (IDMP !== undefined) words.push("IDMP", ...IDMP);
    if (IDMPAUTO !== undefined) words.push("IDMPAUTO", IDMPAUTO);
    words.push(options.ID ?? "*", ...pairWords(fields));
    return words;
  }),
  xlen: asText("XLEN", (key) => [key]),
  xrange: asText("XRANGE", rangeWords("-", "+"), textEntries),
  xrangeBuffer: asBytes("XRANGE", rangeWords("-", "+"), bufferEntries),
  xrevrange: asText("XREVRANGE", rangeWords("+", "-"), textEntries),
  xrevrangeBuffer: asBytes("XREVRANGE", rangeWords("+", "-"), bufferEntries),
  xread: asText("XREAD", readWords, (reply: RawStreams) => streamsOf<TextFields>(reply, false)),
  xreadBuffer: asBytes("XREAD", readWords, (reply: RawStreams) =>
    streamsOf<BufferFields>(reply, true),
  ),
  xdel: asText("XDEL", (key, ...ids) => [key, ...ids]),
  xdelex: asText("XDELEX", (key, policy, ...ids) => [key, policy, "IDS", ids.length, ...ids]),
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

/** Bloom and Cuckoo filters. */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import { keyAndList, type Many, type Text, type Value, type Word } from "./words.ts";

export type BloomOptions = {
  /** How many times larger each new sub-filter is than the last. */
  EXPANSION?: number;
  /** Makes a full filter refuse items instead of growing. */
  NONSCALING?: boolean;
};

export type BloomInsertOptions = BloomOptions & {
  /** The capacity, if the filter is created. */
  CAPACITY?: number;
  /** The false positive rate, if the filter is created. */
  ERROR?: number;
  /** Throws if the filter is missing. */
  NOCREATE?: boolean;
};

export type CuckooOptions = { BUCKETSIZE?: number; MAXITERATIONS?: number; EXPANSION?: number };
export type CuckooInsertOptions = Pick<BloomInsertOptions, "CAPACITY" | "NOCREATE">;

/** A chunk of a dumped filter. `iterator` is 0 when no chunks are left. */
export type FilterChunk = { iterator: number; chunk: Buffer | null };

export interface FilterMethods {
  /** Creates a Bloom filter. */
  bfReserve(key: Text, errorRate: number, capacity: number, options?: BloomOptions): "OK";

  /** Adds an item. Returns false if it was probably present already. */
  bfAdd(key: Text, item: Value): boolean;

  /** Like `bfAdd`, for several items. */
  bfMadd(key: Text, ...items: Many<Value>): boolean[];

  /** Like `bfMadd`, with options for creating the filter. */
  bfInsert(key: Text, items: readonly Value[], options?: BloomInsertOptions): boolean[];

  /** Returns true if the item is probably present, and false if it is certainly absent. */
  bfExists(key: Text, item: Value): boolean;

  /** Like `bfExists`, for several items. */
  bfMexists(key: Text, ...items: Many<Value>): boolean[];

  /** Returns the number of items that were added as new. */
  bfCard(key: Text): number;

  /** Returns the fields of BF.INFO. */
  bfInfo(key: Text): Record<string, number | null>;

  /** Returns the next chunk of a filter's dump. Start with `iterator` 0. */
  bfScanDump(key: Text, iterator: number): FilterChunk;

  /** Restores a chunk from `bfScanDump`. */
  bfLoadChunk(key: Text, iterator: number, chunk: Text): "OK";

  /** Creates a Cuckoo filter. */
  cfReserve(key: Text, capacity: number, options?: CuckooOptions): "OK";

  /** Adds an item, even if it is already present. */
  cfAdd(key: Text, item: Value): boolean;

  /** Adds an item unless it is probably present. Returns true if it was added. */
  cfAddNx(key: Text, item: Value): boolean;

  /** Adds items. Returns false for each that did not fit. */
  cfInsert(key: Text, items: readonly Value[], options?: CuckooInsertOptions): boolean[];

  /** Like `cfAddNx`. Returns for each item 1 (added), 0 (probably present) or -1 (filter full). */
  cfInsertNx(key: Text, items: readonly Value[], options?: CuckooInsertOptions): number[];

  /** Returns true if the item is probably present, and false if it is certainly absent. */
  cfExists(key: Text, item: Value): boolean;

  /** Like `cfExists`, for several items. */
  cfMexists(key: Text, ...items: Many<Value>): boolean[];

  /** Returns how many times the item is in the filter. The estimate may be too high. */
  cfCount(key: Text, item: Value): number;

  /** Removes one copy of an item. Deleting an item that was never added may remove another. */
  cfDel(key: Text, item: Value): boolean;

  /** Returns the fields of CF.INFO. */
  cfInfo(key: Text): Record<string, number>;

  /** Like `bfScanDump`, for a Cuckoo filter. */
  cfScanDump(key: Text, iterator: number): FilterChunk;

  /** Restores a chunk from `cfScanDump`. */
  cfLoadChunk(key: Text, iterator: number, chunk: Text): "OK";
}

const BLOOM = { EXPANSION: "number", NONSCALING: "boolean" } as const;
const INSERT = { CAPACITY: "number", NOCREATE: "boolean" } as const;
const CUCKOO = { BUCKETSIZE: "number", MAXITERATIONS: "number", EXPANSION: "number" } as const;

type Options = Readonly<Record<string, number | boolean | undefined>>;

/** Encodes options as a name and a value, or as the name alone if the value is true. */
export function optionWords(
  options: Options,
  kinds: Record<string, "number" | "boolean">,
  example: string,
): Word[] {
  const named = (kind: string): string[] => Object.keys(kinds).filter((one) => kinds[one] === kind);
  checkOptions(options, optionKinds(named("number"), named("boolean")), example);
  return Object.entries(options).flatMap(([name, value]): Word[] => {
    if (typeof value === "boolean") return value ? [name] : [];
    return value === undefined ? [] : [name, value];
  });
}

export function listed<T>(items: readonly T[]): readonly T[] {
  if (!Array.isArray(items)) throw new TypeError("give the items as an array");
  return items;
}

export const asGiven = <Words extends Word[]>(...words: Words): Word[] => words;
export const asRecord = <T>(map: Map<string, T>): Record<string, T> => Object.fromEntries(map);

/** Throws the first error among the elements of a reply. */
export function allOrThrow<T>(replies: (T | Error)[]): T[] {
  for (const reply of replies) if (reply instanceof Error) throw reply;
  return replies as T[];
}

const asChunk = ([iterator, chunk]: [number, Buffer | null]): FilterChunk => ({
  iterator,
  chunk: iterator === 0 ? null : chunk,
});

const cuckooItems = (
  key: Text,
  items: readonly Value[],
  options: CuckooInsertOptions = {},
): Word[] => [
  key,
  ...optionWords(options, INSERT, 'cfInsert(key, ["a"], { CAPACITY: 1000 })'),
  "ITEMS",
  ...listed(items),
];

export const FILTER_CODECS: Codecs<FilterMethods> = {
  bfReserve: asText("BF.RESERVE", (key, errorRate, capacity, options = {}) => [
    key,
    errorRate,
    capacity,
    ...optionWords(options, BLOOM, "bfReserve(key, 0.01, 1000, { EXPANSION: 4 })"),
  ]),
  bfAdd: asText("BF.ADD", asGiven),
  bfMadd: asText("BF.MADD", keyAndList, allOrThrow<boolean>),
  bfInsert: asText(
    "BF.INSERT",
    (key, items, options = {}) => [
      key,
      ...optionWords(
        options,
        { ...BLOOM, ...INSERT, ERROR: "number" },
        'bfInsert(key, ["a"], { CAPACITY: 1000 })',
      ),
      "ITEMS",
      ...listed(items),
    ],
    allOrThrow<boolean>,
  ),
  bfExists: asText("BF.EXISTS", asGiven),
  bfMexists: asText("BF.MEXISTS", keyAndList),
  bfCard: asText("BF.CARD", asGiven),
  bfInfo: asText("BF.INFO", asGiven, asRecord<number | null>),
  bfScanDump: asBytes("BF.SCANDUMP", asGiven, asChunk),
  bfLoadChunk: asText("BF.LOADCHUNK", asGiven),
  cfReserve: asText("CF.RESERVE", (key, capacity, options = {}) => [
    key,
    capacity,
    ...optionWords(options, CUCKOO, "cfReserve(key, 1000, { BUCKETSIZE: 4 })"),
  ]),
  cfAdd: asText("CF.ADD", asGiven),
  cfAddNx: asText("CF.ADDNX", asGiven),
  cfInsert: asText("CF.INSERT", cuckooItems, allOrThrow<boolean>),
  cfInsertNx: asText("CF.INSERTNX", cuckooItems, allOrThrow<number>),
  cfExists: asText("CF.EXISTS", asGiven),
  cfMexists: asText("CF.MEXISTS", keyAndList),
  cfCount: asText("CF.COUNT", asGiven),
  cfDel: asText("CF.DEL", asGiven),
  cfInfo: asText("CF.INFO", asGiven, asRecord<number>),
  cfScanDump: asBytes("CF.SCANDUMP", asGiven, asChunk),
  cfLoadChunk: asText("CF.LOADCHUNK", asGiven),
};

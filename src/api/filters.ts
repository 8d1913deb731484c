/** Bloom and Cuckoo filters. */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import type { Text, Word } from "./words.ts";

export type BloomOptions = {
  /** By how much each further sub-filter is larger. */
  EXPANSION?: number;
  /** A full filter refuses items, instead of growing. */
  NONSCALING?: boolean;
};

export type BloomInsertOptions = BloomOptions & {
  /** Of a new filter. */
  CAPACITY?: number;
  /** A new filter's rate of false positives. */
  ERROR?: number;
  /** Throws if the filter is missing. */
  NOCREATE?: boolean;
};

export type CuckooOptions = { BUCKETSIZE?: number; MAXITERATIONS?: number; EXPANSION?: number };
export type CuckooInsertOptions = Pick<BloomInsertOptions, "CAPACITY" | "NOCREATE">;

/** The iterator is 0 after the last chunk. */
export type FilterChunk = { iterator: number; chunk: Buffer | null };

export interface FilterMethods {
  /** Creates a Bloom filter. */
  bfReserve(key: Text, errorRate: number, capacity: number, options?: BloomOptions): "OK";

  /** False if the item may have been there. */
  bfAdd(key: Text, item: Text): boolean;

  /** `bfAdd` for each item. */
  bfMadd(key: Text, ...items: Text[]): boolean[];

  /** `bfMadd`, with the settings of a new filter. */
  bfInsert(key: Text, items: readonly Text[], options?: BloomInsertOptions): boolean[];

  /** False is certain; true may be wrong. */
  bfExists(key: Text, item: Text): boolean;

  /** `bfExists` for each item. */
  bfMexists(key: Text, ...items: Text[]): boolean[];

  /** How many items were new to the filter. */
  bfCard(key: Text): number;

  /** The figures of BF.INFO, by Redis's names. */
  bfInfo(key: Text): Record<string, number | null>;

  /** The next chunk of a filter. Begin with 0. */
  bfScanDump(key: Text, iterator: number): FilterChunk;

  /** Takes what `bfScanDump` has returned. */
  bfLoadChunk(key: Text, iterator: number, chunk: Text): "OK";

  /** Creates a Cuckoo filter. */
  cfReserve(key: Text, capacity: number, options?: CuckooOptions): "OK";

  /** Adds the item, also if it is there. */
  cfAdd(key: Text, item: Text): boolean;

  /** False if the item may have been there. */
  cfAddNx(key: Text, item: Text): boolean;

  /** `cfAdd` for each item; false where the filter is full. */
  cfInsert(key: Text, items: readonly Text[], options?: CuckooInsertOptions): boolean[];

  /** For each item 1 if it was added, 0 if it may have been there, and -1 if the filter is full. */
  cfInsertNx(key: Text, items: readonly Text[], options?: CuckooInsertOptions): number[];

  /** False is certain; true may be wrong. */
  cfExists(key: Text, item: Text): boolean;

  /** `cfExists` for each item. */
  cfMexists(key: Text, ...items: Text[]): boolean[];

  /** At least how often the item is in the filter. */
  cfCount(key: Text, item: Text): number;

  /** Removes the item once. It must have been added, or another one may go. */
  cfDel(key: Text, item: Text): boolean;

  /** The figures of CF.INFO, by Redis's names. */
  cfInfo(key: Text): Record<string, number>;

  /** Like `bfScanDump`. */
  cfScanDump(key: Text, iterator: number): FilterChunk;

  /** Takes what `cfScanDump` has returned. */
  cfLoadChunk(key: Text, iterator: number, chunk: Text): "OK";
}

const BLOOM = { EXPANSION: "number", NONSCALING: "boolean" } as const;
const INSERT = { CAPACITY: "number", NOCREATE: "boolean" } as const;
const CUCKOO = { BUCKETSIZE: "number", MAXITERATIONS: "number", EXPANSION: "number" } as const;

type Options = Readonly<Record<string, number | boolean | undefined>>;

/** Each option is its name, and its value unless that is true. */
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

/** A reply's errors are its elements. */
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
  items: readonly Text[],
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
  bfMadd: asText("BF.MADD", asGiven, allOrThrow<boolean>),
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
  bfMexists: asText("BF.MEXISTS", asGiven),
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
  cfMexists: asText("CF.MEXISTS", asGiven),
  cfCount: asText("CF.COUNT", asGiven),
  cfDel: asText("CF.DEL", asGiven),
  cfInfo: asText("CF.INFO", asGiven, asRecord<number>),
  cfScanDump: asBytes("CF.SCANDUMP", asGiven, asChunk),
  cfLoadChunk: asText("CF.LOADCHUNK", asGiven),
};

/** The methods for SORT. */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import type { Text, Word } from "./words.ts";

const OPTIONS = optionKinds(["BY", "GET", "LIMIT"], ["ALPHA", "DESC"]);

/** In a pattern, `*` stands for the element, and `->` selects a hash field: "user:*->name". */
export type SortOptions = {
  /** Sort by the values of these keys. A pattern without `*` skips sorting. */
  BY?: Text | undefined;
  /** Return the values of these keys instead; "#" is the element itself. */
  GET?: Text | readonly Text[] | undefined;
  /** How many to skip, and how many to return. */
  LIMIT?: readonly [number, number] | undefined;
  /** Sort as strings, not as numbers. */
  ALPHA?: boolean | undefined;
  /** Sort in descending order. */
  DESC?: boolean | undefined;
};

export interface SortMethods {
  /**
   * Returns the sorted elements of a list, set or sorted set, with null where GET finds nothing.
   */
  sort(key: Text, options?: SortOptions): (string | null)[];

  sortBuffer(key: Text, options?: SortOptions): (Buffer | null)[];

  /** Stores the result of `sort` as a list in `destination`, and returns its length. */
  sortStore(destination: Text, key: Text, options?: SortOptions): number;
}

export const SORT_CODECS: Codecs<SortMethods> = {
  sort: asText("SORT_RO", (key, options = {}) => sortWords(key, options)),
  sortBuffer: asBytes("SORT_RO", (key, options = {}) => sortWords(key, options)),
  sortStore: asText("SORT", (destination, key, options = {}) => {
    const words = sortWords(key, options);
    return [...words, "STORE", destination];
  }),
};

function sortWords(key: Text, options: SortOptions): Word[] {
  checkOptions(options, OPTIONS, 'sort(key, { BY: "weight:*" })');
  const { BY, GET, LIMIT, ALPHA, DESC } = options;
  const words: Word[] = [key];
  if (BY !== undefined) words.push("BY", BY);
  if (LIMIT !== undefined) words.push("LIMIT", ...LIMIT);
  const patterns = Array.isArray(GET) ? (GET as readonly Text[]) : [GET as Text | undefined];
  for (const pattern of patterns) if (pattern !== undefined) words.push("GET", pattern);
  if (ALPHA === true) words.push("ALPHA");
  if (DESC === true) words.push("DESC");
  return words;
}

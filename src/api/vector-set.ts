/** Vector sets: named vectors, searched by cosine similarity. */
import { asText, type Codecs } from "./codec.ts";
import { optionWords } from "./filters.ts";
import type { Text, Word } from "./words.ts";

export type Vector = readonly number[] | Float32Array;

export type VectorAddOptions = {
  /** Attributes for filters, as JSON text. */
  SETATTR?: string;
  /** Store float32 instead of int8. Every call for the key must say the same. */
  NOQUANT?: boolean;
  /** Store only the signs. */
  BIN?: boolean;
  /** Candidates for the new element's links; default 200. */
  EF?: number;
  /** Links of each element; default 16. */
  M?: number;
};

export type VectorSearchOptions = {
  /** Default 10. */
  COUNT?: number;
  /** Such as `.year > 1990`. */
  FILTER?: string;
  /** Candidates that the search keeps; default 100. */
  EF?: number;
  /** Only scores of at least 1 minus this. */
  EPSILON?: number;
  /** Compare with every element. */
  TRUTH?: boolean;
};

/** A score is 1 for the same direction, and 0 for the opposite one. */
export type SimilarElement = { element: string; score: number };

export interface VectorSetMethods {
  /** Adds an element, or changes its vector. Returns true if it is new. */
  vadd(key: Text, element: Text, vector: Vector, options?: VectorAddOptions): boolean;

  /** Returns the elements most similar to a vector, or to the element that a string names. */
  vsim(key: Text, query: Vector | string, options?: VectorSearchOptions): SimilarElement[];

  /** Removes an element. Returns false if it was not there. */
  vrem(key: Text, element: Text): boolean;

  /** Returns the number of elements. */
  vcard(key: Text): number;

  /** Returns an element's vector, as far as its quantization has kept it. */
  vemb(key: Text, element: Text): number[] | null;

  /** Returns an element's attributes, as JSON text. */
  vgetattr(key: Text, element: Text): string | null;

  /** Sets an element's attributes. Returns false if it does not exist. */
  vsetattr(key: Text, element: Text, json: Text): boolean;
}

const ADD_OPTIONS = { NOQUANT: "boolean", BIN: "boolean", EF: "number", M: "number" } as const;
const SEARCH_OPTIONS = {
  COUNT: "number",
  EF: "number",
  EPSILON: "number",
  TRUTH: "boolean",
} as const;

function vectorWords(vector: Vector): Word[] {
  return ["FP32", new Uint8Array(new Float32Array(vector).buffer)];
}

export const VECTOR_SET_CODECS: Codecs<VectorSetMethods> = {
  vadd: asText("VADD", (key, element, vector, { SETATTR, ...options } = {}) => [
    key,
    ...vectorWords(vector),
    element,
    ...(SETATTR === undefined ? [] : ["SETATTR", SETATTR]),
    ...optionWords(options, ADD_OPTIONS, "vadd(key, element, vector, { M: 32 })"),
  ]),
  vsim: asText(
    "VSIM",
    (key, query, { FILTER, ...options } = {}) => [
      key,
      ...(typeof query === "string" ? ["ELE", query] : vectorWords(query)),
      "WITHSCORES",
      ...(FILTER === undefined ? [] : ["FILTER", FILTER]),
      ...optionWords(options, SEARCH_OPTIONS, "vsim(key, vector, { COUNT: 5 })"),
    ],
    (scores: Iterable<[string, number]>) =>
      [...scores].map(([element, score]) => ({ element, score })),
  ),
  vrem: asText("VREM", (key, element) => [key, element]),
  vcard: asText("VCARD", (key) => [key]),
  vemb: asText("VEMB", (key, element) => [key, element]),
  vgetattr: asText("VGETATTR", (key, element) => [key, element]),
  vsetattr: asText("VSETATTR", (key, element, json) => [key, element, json]),
};

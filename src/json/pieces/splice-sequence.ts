import { JSON_BYTES_MAX } from "../../limits.ts";
import { growthOf, type Splice } from "../splices.ts";

/** Each new splice is compared with all earlier ones. */
const SPLICES_MAX = 1024;

/** Writes that were all planned on one version of a document, and are applied one after another. */
export class SpliceSequence {
  readonly #earlier: { splice: Splice; growth: number }[] = [];
  #length: number;

  constructor(length: number) {
    this.#length = length;
  }

  /** The splices for the text after the earlier writes; null if they depend on one of those. */
  next(splices: readonly Splice[]): Splice[] | null {
    this.#length += growthOf(splices);
    if (this.#length > JSON_BYTES_MAX) return null;
    if (this.#earlier.length > 0 && this.#earlier.length + splices.length > SPLICES_MAX)
      return null;
    const shifted: Splice[] = [];
    for (const later of splices) {
      let shift = 0;
      for (const { splice, growth } of this.#earlier) {
        if (conflict(splice, later)) return null;
        if (splice.to <= later.from) shift += growth;
      }
      shifted.push({ from: later.from + shift, to: later.to + shift, parts: later.parts });
    }
    for (const splice of splices) this.#earlier.push({ splice, growth: growthOf([splice]) });
    return shifted;
  }
}

function conflict(a: Splice, b: Splice): boolean {
  if (a.from !== b.from) return a.from < b.to && b.from < a.to;
  // Only new members share a place: their parts are a comma unless the object is empty, and the
  // name.
  return a.to > a.from || a.parts[0] !== "," || a.parts[1] === b.parts[1];
}

/** Types and helpers shared by SCAN, HSCAN, SSCAN and ZSCAN. */
import { checkOptions, optionKinds } from "./options.ts";
import type { Text, Word } from "./words.ts";

const OPTIONS = optionKinds(["MATCH", "COUNT"], []);

/** The options of `hscan`, `sscan` and `zscan`. */
export type ElementScanOptions = {
  /** A glob pattern. */
  MATCH?: Text | undefined;
  /** How many elements to examine in one call; 10 by default. */
  COUNT?: number | undefined;
};

/** One page of a scan. `cursor` is "0" on the last page. */
export type ElementPage<Element> = { cursor: string; elements: Element[] };

/** @internal The reply to one step. */
export type RawPage<Item> = [cursor: Item, items: Item[]];

/** The encoder of one step. `method` is its name in error messages. */
export function elementScanWords(
  method: string,
  ...flags: string[]
): (key: Text, cursor: string | number, options?: ElementScanOptions) => Word[] {
  return (key, cursor, options = {}) => {
    checkOptions(options, OPTIONS, `${method}(key, cursor, { MATCH: "a*" })`);
    const words: Word[] = [key, cursor, ...flags];
    if (options.MATCH !== undefined) words.push("MATCH", options.MATCH);
    if (options.COUNT !== undefined) words.push("COUNT", options.COUNT);
    return words;
  };
}

/** @internal */
export function elementPage<Item, Element>(
  [cursor, items]: RawPage<Item>,
  elementsOf: (items: Item[]) => Element[],
): ElementPage<Element> {
  return { cursor: String(cursor), elements: elementsOf(items) };
}

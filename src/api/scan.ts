/** What SCAN, HSCAN, SSCAN and ZSCAN share. */
import { checkOptions, optionKinds } from "./options.ts";
import type { Text, Word } from "./words.ts";

const OPTIONS = optionKinds(["MATCH", "COUNT"], []);

/** What SSCAN and its like take. */
export type ElementScanOptions = {
  /** A glob pattern. */
  MATCH?: Text | undefined;
  /** How many elements to look at in one call; 10 if not said. */
  COUNT?: number | undefined;
};

/** `cursor` is "0" when the walk is over. */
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

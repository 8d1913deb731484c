/**
 * The auxiliary field of a snapshot with the definitions of search indexes, which is also the text
 * of FT._DUMP and FT._RESTORE: a JSON array of `SavedIndex`. It is absent without indexes.
 */
export const INDEXES_FACT = "zerohop-indexes";
export const NO_INDEXES = "[]";

/** `words` are the arguments of FT.CREATE, as binary strings. `slot` is of its keys, or -1. */
export type SavedIndex = {
  readonly words: readonly string[];
  readonly aliases: readonly string[];
  readonly slot: number;
};

/** Adds the definitions of a second node, except for taken names and slots that it has lost. */
export function mergeIndexes(first: string, second: string, owned?: ReadonlySet<number>): string {
  const kept = JSON.parse(first) as SavedIndex[];
  const names = new Set(kept.map(({ words }) => words[0]));
  const added = (JSON.parse(second) as SavedIndex[]).filter(
    ({ slot, words }) => !names.has(words[0]) && (slot < 0 || owned?.has(slot) !== false),
  );
  return JSON.stringify([...kept, ...added]);
}

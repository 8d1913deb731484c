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

/**
 * Adds the definitions of a second node, except for slots that it does not own. Of two with one
 * name the first stays, unless only the second has a slot: several primaries can serve no other.
 */
export function mergeIndexes(first: string, second: string, owned?: ReadonlySet<number>): string {
  const byName = new Map((JSON.parse(first) as SavedIndex[]).map((one) => [one.words[0], one]));
  for (const index of JSON.parse(second) as SavedIndex[]) {
    const { slot, words } = index;
    if (slot >= 0 && owned?.has(slot) === false) continue;
    const rival = byName.get(words[0]);
    if (rival === undefined || (rival.slot < 0 && slot >= 0)) byName.set(words[0], index);
  }
  return JSON.stringify([...byName.values()]);
}

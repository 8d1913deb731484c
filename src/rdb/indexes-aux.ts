/**
 * The auxiliary field of a snapshot with the definitions of search indexes, which is also the text
 * of FT._DUMP and FT._RESTORE: a JSON array of `SavedIndex`. Once indexes have spanned the
 * primaries of a cluster, the field is a JSON `SavedCatalog` instead. Otherwise it is absent
 * without indexes.
 */
export const INDEXES_AUX_FIELD = "zerohop-indexes";
export const NO_INDEXES = "[]";

/**
 * `words` are the arguments of FT.CREATE, as binary strings. `slot` is the slot of its keys, or -1.
 */
export type SavedIndex = {
  readonly words: readonly string[];
  readonly aliases: readonly string[];
  readonly slot: number;
};

/**
 * The version of a cluster's whole set of slotless indexes. Numbers compare only within one
 * history, since a node may come from another cluster.
 */
export type Revision = readonly [history: string, number: number];

export type SavedCatalog = {
  readonly revision: Revision | null;
  readonly indexes: readonly SavedIndex[];
};

export function precedes(a: Revision | null, b: Revision | null): boolean {
  return a !== null && b !== null && a[0] === b[0] && a[1] < b[1];
}

/** Checks nothing, and throws if the text is no JSON. */
export function parseCatalog(text: string): SavedCatalog {
  const parsed = JSON.parse(text) as SavedCatalog | SavedIndex[];
  return Array.isArray(parsed) ? { revision: null, indexes: parsed } : parsed;
}

export function formatCatalog({ indexes, revision }: SavedCatalog): string {
  return JSON.stringify(revision === null ? indexes : { revision, indexes });
}

/**
 * Merges a second node's definitions, except for slots that it does not own. On a name clash the
 * first wins, unless only the second has a slot. Slotless indexes come only from the later
 * revision.
 */
export function mergeIndexes(first: string, second: string, owned?: ReadonlySet<number>): string {
  const [a, b] = [parseCatalog(first), parseCatalog(second)];
  const current = (own: SavedCatalog, other: SavedCatalog): readonly SavedIndex[] =>
    own.indexes.filter(({ slot }) => slot >= 0 || !precedes(own.revision, other.revision));
  const byName = new Map(current(a, b).map((one) => [one.words[0], one]));
  for (const index of current(b, a)) {
    const { slot, words } = index;
    if (slot >= 0 && owned?.has(slot) === false) continue;
    const rival = byName.get(words[0]);
    if (rival === undefined || (rival.slot < 0 && slot >= 0)) byName.set(words[0], index);
  }
  const revision = precedes(a.revision, b.revision) ? b.revision : (a.revision ?? b.revision);
  return formatCatalog({ revision, indexes: [...byName.values()] });
}

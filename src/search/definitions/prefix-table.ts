/** Finds the indexes that cover a key. It allocates nothing, since it runs for every write. */

type WithPrefixes = { readonly definition: { readonly prefixes: readonly string[] } };

/** A prefix, its indexes, and the longest other prefix that it begins with. */
export type Covering<Index> = {
  readonly prefix: string;
  readonly indexes: Index[];
  readonly parent: Covering<Index> | null;
};

function commonLength(prefix: string, source: Uint8Array, start: number, end: number): number {
  const most = Math.min(prefix.length, end - start);
  let same = 0;
  while (same < most && prefix.charCodeAt(same) === source[start + same]) same++;
  return same;
}

export function startsWith(
  prefix: string,
  source: Uint8Array,
  start: number,
  end: number,
): boolean {
  return commonLength(prefix, source, start, end) === prefix.length;
}

/** Leaves out the prefixes that begin with another one, so that a key has at most one. */
function shortestPrefixes(prefixes: readonly string[]): string[] {
  const kept: string[] = [];
  for (const prefix of prefixes.toSorted())
    if (kept.length === 0 || !prefix.startsWith(kept.at(-1)!)) kept.push(prefix);
  return kept;
}

export class PrefixTable<Index extends WithPrefixes> {
  private readonly sorted: Covering<Index>[] = [];

  constructor(indexes: readonly Index[]) {
    const pairs = indexes.flatMap((index) =>
      shortestPrefixes(index.definition.prefixes).map((prefix) => ({ prefix, index })),
    );
    pairs.sort((a, b) => (a.prefix < b.prefix ? -1 : Number(a.prefix > b.prefix)));
    for (const { index, prefix } of pairs) {
      let parent: Covering<Index> | null = this.sorted.at(-1) ?? null;
      while (parent !== null && !prefix.startsWith(parent.prefix)) parent = parent.parent;
      if (parent?.prefix === prefix) parent.indexes.push(index);
      else this.sorted.push({ prefix, indexes: [index], parent });
    }
  }

  /** The longest prefix of the key. With its parents, it lists each covering index once. */
  find(source: Uint8Array, start: number, end: number): Covering<Index> | null {
    const { sorted } = this;
    // Every prefix of the key is also a prefix of the last entry that does not sort after it.
    let last: Covering<Index> | null = null;
    let common = 0;
    for (let low = 0, high = sorted.length; low < high;) {
      const middle = (low + high) >> 1;
      const { prefix } = sorted[middle]!;
      const same = commonLength(prefix, source, start, end);
      const isAfter =
        same < prefix.length &&
        (same === end - start || prefix.charCodeAt(same) > source[start + same]!);
      if (isAfter) high = middle;
      else {
        last = sorted[middle]!;
        common = same;
        low = middle + 1;
      }
    }
    while (last !== null && last.prefix.length > common) last = last.parent;
    return last;
  }
}

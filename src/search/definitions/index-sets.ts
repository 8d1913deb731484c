/** Lists of indexes as values: their names, their differences and their union. */
import type { NamedIndex } from "./index-catalog.ts";

/** In a cluster, an index without a slot spans the primaries. */
export const isSpanning = ({ definition }: NamedIndex): boolean => definition.slot < 0;

export function namesOf({ aliases, definition }: NamedIndex): string[] {
  return [definition.name, ...aliases];
}

export function withoutNames(
  indexes: readonly NamedIndex[],
  taken: ReadonlySet<string>,
): NamedIndex[] {
  return indexes
    .filter(({ definition }) => !taken.has(definition.name))
    .map(({ aliases, definition }) => ({
      definition,
      aliases: aliases.filter((one) => !taken.has(one)),
    }));
}

/** Adds the indexes and aliases whose names are free. */
export function unionOf(first: readonly NamedIndex[], second: readonly NamedIndex[]): NamedIndex[] {
  const taken = new Set(first.flatMap(namesOf));
  const aliasesOf = new Map(second.map(({ aliases, definition }) => [definition.name, aliases]));
  const widened = first.map(({ aliases, definition }) => {
    const more = aliasesOf.get(definition.name)?.filter((one) => !taken.has(one)) ?? [];
    return { definition, aliases: [...aliases, ...more] };
  });
  return [...widened, ...withoutNames(second, new Set(widened.flatMap(namesOf)))];
}

/** One text for each definition and each alias. */
export function signaturesOf(indexes: readonly NamedIndex[]): Set<string> {
  return new Set(
    indexes.flatMap(({ aliases, definition: { name, words } }) => [
      JSON.stringify(words),
      ...aliases.map((alias) => JSON.stringify({ alias, name })),
    ]),
  );
}

/** Regardless of their order. */
export function areSame(a: readonly NamedIndex[], b: readonly NamedIndex[]): boolean {
  const [x, y] = [signaturesOf(a), signaturesOf(b)];
  return x.size === y.size && [...x].every((signature) => y.has(signature));
}

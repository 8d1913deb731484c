/** Saves a graph of objects and restores it in place, so that its closures stay valid. */

export type Snapshot = {
  /** Equal for graphs that differ only in what `describe` hides. */
  readonly fingerprint: string;
  restore(): void;
};

/** What stands for a field in the fingerprint; by default, its value. */
export type Describe = (name: string, value: unknown) => unknown;

type Fields = Record<string, unknown>;

/** Frozen objects count as constants. */
export function takeSnapshot(root: object, describe: Describe): Snapshot {
  const numbers = new Map<object, number>();
  const restorers: (() => void)[] = [];
  let fingerprint = "";
  const visit = (value: unknown): void => {
    if (typeof value === "function") return;
    if (typeof value !== "object" || value === null) fingerprint += `${String(value)},`;
    else if (numbers.has(value)) fingerprint += `@${numbers.get(value)},`;
    else if (!Object.isFrozen(value)) {
      numbers.set(value, numbers.size);
      fingerprint += "(";
      restorers.push(save(value));
      fingerprint += ")";
    }
  };
  const save = (value: object): (() => void) => {
    if (value instanceof Uint8Array) {
      const bytes = Uint8Array.from(value);
      fingerprint += bytes.join();
      return () => value.set(bytes);
    }
    if (value instanceof Map || value instanceof Set || Array.isArray(value)) {
      const items = [...value];
      for (const item of value instanceof Map ? items.flat(1) : items) visit(item);
      return () => refill(value, items);
    }
    const fields: Fields = { ...value };
    for (const name in fields) {
      const [before, shown] = [fingerprint, describe(name, fields[name])];
      visit(fields[name]);
      if (shown !== fields[name]) fingerprint = `${before}${String(shown)},`;
    }
    return () => Object.assign(value, fields);
  };
  visit(root);
  return { fingerprint, restore: () => restorers.forEach((restore) => void restore()) };
}

function refill(into: Map<unknown, unknown> | Set<unknown> | unknown[], items: unknown[]): void {
  if (Array.isArray(into)) into.splice(0, into.length, ...items);
  else into.clear();
  if (into instanceof Set) for (const item of items) into.add(item);
  if (into instanceof Map) for (const item of items) into.set(...(item as [unknown, unknown]));
}

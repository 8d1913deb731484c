/** Which row is which after a reload, so that each keeps its draft and the focus. */
import { useMemo, useRef, useState } from "preact/hooks";
import type { Api } from "../picture.ts";

type Page = Api["value"][1];

type Row = {
  readonly key: number;
  readonly page: Page;
  readonly i: number;
  readonly place: string;
  /** The text of a list's element that no other equals. It is followed when its index changes. */
  readonly unique: string | null;
  readonly isGone: boolean;
};

let keysMade = 0;

function placeOf({ handles, parts, rows, type }: Page, n: number, i: number): string {
  if (type === "list") return rows[i]![0]!;
  return handles?.[i]?.reference.split(" ")[0] ?? parts[i] ?? `${n} ${i}`;
}

/** A row takes the key of the same unique element, or else that of the row that had its place. */
function rowsOf(pages: readonly Page[], before: readonly Row[]): Row[] {
  const elements = pages.flatMap(({ rows, type }) => (type === "list" ? rows : []));
  const groups = Map.groupBy(elements, (row) => row[1]);
  const rows = pages.flatMap((page, n) =>
    page.rows.map((row, i) => {
      const unique = groups.get(row[1])?.length === 1 ? row[1]! : null;
      return { page, i, place: placeOf(page, n, i), unique, isGone: false };
    }),
  );
  const free = new Set(before.map(({ key }) => key));
  const heirs = (name: "unique" | "place") => {
    const keys = new Map(before.map((row) => [row[name], row.key]));
    return (row: Omit<Row, "key">): number | undefined => {
      const key = row[name] === null ? undefined : keys.get(row[name]);
      return key !== undefined && free.delete(key) ? key : undefined;
    };
  };
  const [followed, byPlace] = [rows.map(heirs("unique")), heirs("place")];
  return rows.map((row, at) => ({ ...row, key: followed[at] ?? byPlace(row) ?? keysMade++ }));
}

/** Returns the rows, and the keys of those that have a draft. These stay when they are gone. */
export function useRows(pages: readonly Page[]) {
  const [drafts] = useState(() => new Set<Row["key"]>());
  const last = useRef<readonly Row[]>([]);
  last.current = useMemo(() => {
    const rows = rowsOf(pages, last.current);
    const keys = new Set(rows.map(({ key }) => key));
    for (const [at, row] of last.current.entries())
      if (drafts.has(row.key) && !keys.has(row.key)) rows.splice(at, 0, { ...row, isGone: true });
    return rows;
  }, [pages]);
  return [last.current, drafts] as const;
}

/** Which row is which after a reload, so that each keeps its draft and what it has open. */
import { useMemo, useRef, useState } from "preact/hooks";
import type { Api } from "../picture.ts";

type Page = Api["value"][1];

type Row = {
  readonly key: string;
  readonly page: Page;
  readonly i: number;
  /** An element of a list that no other equals. It can be followed when its index changes. */
  readonly isUnique: boolean;
  readonly isGone: boolean;
};

function rowsOf(pages: readonly Page[]): Row[] {
  const elements = pages.flatMap(({ rows, type }) => (type === "list" ? rows : []));
  const groups = Map.groupBy(elements, (row) => row[1]);
  return pages.flatMap((page, n) =>
    page.rows.map((row, i) => {
      const isUnique = groups.get(row[1])?.length === 1;
      const place = page.parts[i] ?? page.handles?.[i]?.reference ?? `${n} ${i}`;
      return { key: isUnique ? `= ${row[1]}` : place, page, i, isUnique, isGone: false };
    }),
  );
}

/** Returns the rows, and the keys of those that have a draft. These stay when they are gone. */
export function useRows(pages: readonly Page[]) {
  const [drafts] = useState(() => new Set<Row["key"]>());
  const last = useRef<readonly Row[]>([]);
  last.current = useMemo(() => {
    const rows = rowsOf(pages);
    const keys = new Set(rows.map(({ key }) => key));
    for (const [at, row] of last.current.entries())
      if (drafts.has(row.key) && !keys.has(row.key)) rows.splice(at, 0, { ...row, isGone: true });
    return rows;
  }, [pages]);
  return [last.current, drafts] as const;
}

/** The key that a tab has open, and which of its rows are wanted. The URL keeps both. */
import { useMemo, useState } from "preact/hooks";
import type { Api, Key } from "../picture.ts";
import { go, useUrl } from "./url-state.ts";

export type RowOptions = Required<Pick<Api["value"][0], "order" | "sought">>;

export type OpenKey = {
  /** Each choice gives a new object. */
  readonly chosen: Key | null;
  readonly options: RowOptions;
  /** A key that the visitor only passes is no step of the history. */
  choose(key: Key | null, isPassing?: boolean): void;
  setOptions(options: RowOptions): void;
};

/** The key with an empty name, in base64 that is not empty. */
const EMPTY_ID = "=";

/** The parameters that open the key with this id, or none. `name` is the tab's parameter. */
export function opening(name: string, id: string | null): Record<string, string> {
  return {
    [name]: id === "" ? EMPTY_ID : (id ?? ""),
    [`${name}-search`]: "",
    [`${name}-order`]: "",
  };
}

/** Another filter starts from its first page. */
export function filterKeys(changes: Readonly<Record<string, string>>): void {
  go({ ...changes, pages: "" });
}

export function showKeys(pattern: string, id: string | null = null): void {
  filterKeys({ tab: "Keys", db: "", type: "", pattern, ...opening("key", id) });
}

export function useOpenKey(name: string, database: number): OpenKey {
  const [id, sought, order] = [useUrl(name), useUrl(`${name}-search`), useUrl(`${name}-order`)];
  const [last, setLast] = useState<Key | null>(null);
  return {
    chosen: useMemo(
      () => (id === "" ? null : { name: "", node: "", ...(last?.id === id && last), id, database }),
      [database, id, last],
    ),
    options: useMemo(
      (): RowOptions => ({
        sought,
        order: order === "forward" || order === "reverse" ? order : "usual",
      }),
      [order, sought],
    ),
    choose(key, isPassing) {
      setLast(key);
      if (key?.id !== id) go(opening(name, key?.id ?? null), isPassing);
    },
    setOptions: (wanted) =>
      go({
        [`${name}-search`]: wanted.sought,
        [`${name}-order`]: wanted.order === "usual" ? "" : wanted.order,
      }),
  };
}

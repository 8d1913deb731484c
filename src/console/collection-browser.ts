/**
 * The rows of a collection, such as a hash or a stream: read in either order, searched, and found
 * again. A row's reference is a digest and the cursor of its page, so it is short whatever the row
 * holds.
 */

import type { Word } from "../client/connection.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, itemsOf, stringOf } from "../client/reply-values.ts";
import { sha1Hex } from "../env/sha1.ts";
import { digestOf } from "./json-path.ts";
import type { OwnEdit } from "./picture.ts";
import { bytesShown } from "./shown-text.ts";

export const PAGE = 100;
/** One request of a search reads this many pages at most. */
const SEARCHED_PAGES = 20;
const DIGEST_LENGTH = 40;
const ARRAY_INDEX_MAX = "18446744073709551614";

/** Sends a command with the key as its first argument. */
export type Ask = (command: string, ...words: Word[]) => Promise<ServerReply>;

export type Row = {
  /** A member alone; a field, index or member and its value; or an ID, and fields and values. */
  readonly cells: readonly Buffer[];
  readonly reference: string;
};
type Rows = { readonly rows: readonly Row[]; readonly next: string | null };
type Reader = (ask: Ask, cursor: string, isReversed: boolean) => Promise<Rows>;

function cellsOf(reply: ServerReply | undefined, width: number): Buffer[][] {
  const items = itemsOf(reply).map(bytesOf);
  return Array.from({ length: items.length / width }, (_, i) =>
    items.slice(i * width, (i + 1) * width),
  );
}

/** `naming` are the cells that tell this row from others. */
function rowOf(cells: Buffer[], naming: number, cursor: string, isReversed: boolean): Row {
  const digest = cells
    .slice(0, naming)
    .map((cell) => sha1Hex(cell))
    .join("");
  return { cells, reference: `${digest} ${Number(isReversed)} ${cursor}` };
}

function scanning(command: string, width: number): Reader {
  return async (ask, cursor) => {
    const [next, items] = itemsOf(await ask(command, cursor, "COUNT", PAGE));
    return {
      rows: cellsOf(items, width).map((cells) => rowOf(cells, 1, cursor, false)),
      next: stringOf(next) === "0" ? null : stringOf(next),
    };
  };
}

function byRank(rows: readonly Row[], cursor: string): Rows {
  return { rows, next: rows.length < PAGE ? null : String(Number(cursor) + PAGE) };
}

/**
 * An index and a value do not tell equal elements apart. So a reference also names the places of
 * the element's equals in its page, and the page's first `count` elements. A shift changes one of
 * the two; other elements that are appended change neither.
 */
function surroundingsOf(digests: readonly string[], i: number, count: number): string {
  const equals = digests.flatMap((digest, at) => (digest === digests[i] ? [at] : []));
  return `${count} ${sha1Hex(Buffer.from(`${equals} ${digests.slice(0, count)}`))}`;
}

const list: Reader = async (ask, cursor, isReversed) => {
  const at = Number(cursor);
  const range = isReversed ? [-at - PAGE, -at - 1] : [at, at + PAGE - 1];
  const elements = itemsOf(await ask("LRANGE", ...range)).map(bytesOf);
  const digests = elements.map((element) => sha1Hex(element));
  if (isReversed) digests.reverse();
  // From the end, indexes are negative, as LINDEX takes them.
  const rows = (isReversed ? elements.reverse() : elements).map((element, i) => {
    const index = Buffer.from(String(isReversed ? -at - i - 1 : at + i));
    const hasTwin = digests.indexOf(digests[i]!) !== digests.lastIndexOf(digests[i]!);
    const { cells, reference } = rowOf([index, element], 2, cursor, isReversed);
    const surroundings = surroundingsOf(digests, i, hasTwin ? digests.length : 0);
    return { cells, reference: `${reference} ${surroundings}` };
  });
  return byRank(rows, cursor);
};

const sortedSet: Reader = async (ask, cursor, isReversed) => {
  const at = Number(cursor);
  const reply = await ask(isReversed ? "ZREVRANGE" : "ZRANGE", at, at + PAGE - 1, "WITHSCORES");
  const rows = cellsOf(reply, 2).map((cells) => rowOf(cells, 1, cursor, isReversed));
  return byRank(rows, cursor);
};

/** Its cursor is the last ID that was read, or `=` and the first one to read. */
const stream: Reader = async (ask, cursor, isReversed) => {
  const [first, last] = isReversed ? ["+", "-"] : ["-", "+"];
  const from = cursor === "0" ? first : cursor.startsWith("=") ? cursor.slice(1) : `(${cursor}`;
  const reply = await ask(isReversed ? "XREVRANGE" : "XRANGE", from, last, "COUNT", PAGE);
  const rows = itemsOf(reply).map((entry) => {
    const [id, fields] = itemsOf(entry);
    return rowOf([bytesOf(id), ...itemsOf(fields).map(bytesOf)], 1, `=${stringOf(id)}`, false);
  });
  return { rows, next: rows.length < PAGE ? null : rows.at(-1)!.cells[0]!.toString() };
};

/** Its cursor is `=` and the first index to read. */
const array: Reader = async (ask, cursor, isReversed) => {
  const [first, last] = isReversed ? [ARRAY_INDEX_MAX, "0"] : ["0", ARRAY_INDEX_MAX];
  const from = cursor === "0" ? first : cursor.slice(1);
  const pairs = itemsOf(await ask("ARSCAN", from, last, "LIMIT", PAGE + 1)).map(itemsOf);
  const rows = pairs.map(([index, value]) =>
    rowOf([Buffer.from(stringOf(index)), bytesOf(value)], 2, `=${stringOf(index)}`, false),
  );
  return { rows: rows.slice(0, PAGE), next: rows[PAGE] ? `=${rows[PAGE].cells[0]}` : null };
};

/** Each element with its attributes. Its cursor is `=` and the first name to read, in base64. */
const vectorSet: Reader = async (ask, cursor) => {
  const from = Buffer.concat([Buffer.from("["), Buffer.from(cursor.slice(1), "base64")]);
  const names = itemsOf(await ask("VRANGE", from.length > 1 ? from : "-", "+", PAGE + 1)).map(
    bytesOf,
  );
  const cursorOf = (name: Buffer): string => `=${name.toString("base64")}`;
  const rows: Row[] = [];
  for (const name of names.slice(0, PAGE))
    rows.push(rowOf([name, bytesOf(await ask("VGETATTR", name))], 1, cursor, false));
  return { rows, next: names[PAGE] ? cursorOf(names[PAGE]) : null };
};

const READERS: ReadonlyMap<string, Reader> = new Map([
  ["hash", scanning("HSCAN", 2)],
  ["set", scanning("SSCAN", 1)],
  ["list", list],
  ["array", array],
  ["zset", sortedSet],
  ["stream", stream],
  ["vectorset", vectorSet],
]);

export function isCollection(type: string): boolean {
  return READERS.has(type);
}

export type Reading = {
  readonly cursor: string;
  readonly isReversed: boolean;
  readonly sought: string;
};

/** With `sought`, only the rows that have this text somewhere. */
export async function readRows(ask: Ask, type: string, reading: Reading): Promise<Rows> {
  const { isReversed, sought } = reading;
  const bytes = bytesShown(sought);
  const rows: Row[] = [];
  let next: string | null = reading.cursor;
  for (let left = sought === "" ? 1 : SEARCHED_PAGES; left > 0 && next !== null; left--) {
    const page: Rows = await READERS.get(type)!(ask, next, isReversed);
    rows.push(...page.rows.filter(({ cells }) => cells.some((cell) => cell.includes(bytes))));
    next = page.next;
    if (rows.length >= PAGE) break;
  }
  return { rows, next };
}

async function pageOf(ask: Ask, type: string, reference: string) {
  const [digest, reversed, cursor = "0"] = reference.split(" ");
  const rows = (await READERS.get(type)?.(ask, cursor, reversed === "1"))?.rows ?? [];
  return { rows, i: rows.findIndex((row) => row.reference.startsWith(`${digest} `)) };
}

/** For reading. Null if the row has gone, or has left its page. */
export async function findRow(ask: Ask, type: string, reference: string): Promise<Row | null> {
  const { i, rows } = await pageOf(ask, type, reference);
  return rows[i] ?? null;
}

/** The digest of a list's element as it was before the visitor's own edits. */
function digestBefore({ cells, reference }: Row, edits: readonly OwnEdit[]): string {
  const own = edits.filter((edit) => edit.reference.startsWith(reference.slice(0, DIGEST_LENGTH)));
  const isOwn = own.length > 0 && own.at(-1)!.digest === digestOf(cells[1]!.toString());
  return (isOwn ? own[0]!.reference : reference).slice(DIGEST_LENGTH, 2 * DIGEST_LENGTH);
}

/** For a change. Also null if an equal element of a list may have taken the row's index. */
export async function findUnmoved(
  ask: Ask,
  type: string,
  reference: string,
  since: readonly OwnEdit[] = [],
): Promise<Row | null> {
  const { i, rows } = await pageOf(ask, type, reference);
  if (i < 0 || type !== "list") return rows[i] ?? null;
  const [count, digest] = reference.split(" ").slice(3);
  const digests = rows.map((row) => digestBefore(row, since));
  return surroundingsOf(digests, i, Number(count)) === `${count} ${digest}` ? rows[i]! : null;
}

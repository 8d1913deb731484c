/** Keys and values, always a page at a time: the console never sends KEYS or HGETALL. */
import { ReplyError } from "../client/client-errors.ts";
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, checked, itemsOf, mapOf, numberOf, stringOf } from "../client/reply-values.ts";
import { counted } from "../tool/wording.ts";
import {
  type Ask,
  findRow,
  isCollection,
  type Reading,
  type Row,
  readRows,
} from "./collection-browser.ts";
import { wholeDocument } from "./document-browser.ts";
import {
  type Api,
  type Binary,
  Denial,
  EDITED_BYTES_MAX,
  FETCHED_BYTES_MAX,
  type IndexCard,
  JSON_TYPE,
  type KeyInfo,
  STATUS,
  typeName,
  type ValuePage,
} from "./picture.ts";
import { seriesPage } from "./series-browser.ts";
import { headOf, NOT_TEXT, SHOWN_BYTES, shown, shownLine } from "./shown-text.ts";
import { sketchPage } from "./sketch-browser.ts";
import { formatsFor, looksLikeFloats } from "./vector-text.ts";

const STRING_PAGE_BYTES = 16 * 1024;
const SHOWN_COMPONENTS = 6;
const VECTOR_BYTES_MAX = 32 * 1024;
const NOT_SERVED = /^(NOPERM .* command|(CLUSTERDOWN|MASTERDOWN|LOADING|BUSY) )/;
const LENGTHS = new Map<string, [command: string, one: string, many?: string]>([
  ["string", ["STRLEN", "byte"]],
  ["hash", ["HLEN", "field"]],
  ["list", ["LLEN", "element"]],
  ["array", ["ARCOUNT", "element"]],
  ["vectorset", ["VCARD", "element"]],
  ["set", ["SCARD", "member"]],
  ["zset", ["ZCARD", "member"]],
  ["stream", ["XLEN", "entry", "entries"]],
]);

/** Throws an error that says nothing about a key or index: leaving that one out would mislead. */
export function checkServed(replies: readonly ServerReply[]): void {
  for (const reply of replies)
    if (reply.mark === "-" && NOT_SERVED.test(stringOf(reply))) checked(reply);
}

export function isDenied(reply: ServerReply | undefined): boolean {
  return reply?.mark === "-" && stringOf(reply).startsWith("NOPERM");
}

/** Leaves out keys that are gone or have moved, and counts those that the user may not read. */
export async function keyInfo(
  peers: Peers,
  address: string,
  keys: readonly Buffer[],
): Promise<{ infos: KeyInfo[]; denied: number }> {
  const replies = await peers.send(
    address,
    keys.flatMap((key) => [
      ["TYPE", key],
      ["MEMORY", "USAGE", key],
      ["PTTL", key],
    ]),
  );
  checkServed(replies);
  const infos = keys.flatMap((key, i) => {
    const [type, bytes, ttl] = replies.slice(3 * i, 3 * i + 3);
    if (bytes?.mark !== ":") return [];
    return {
      id: key.toString("base64"),
      name: shownLine(key),
      type: stringOf(type),
      bytes: numberOf(bytes),
      ttlMs: numberOf(ttl),
    };
  });
  return { infos, denied: keys.filter((_, i) => isDenied(replies[3 * i + 1])).length };
}

/** "hash, 5,000 fields" */
export async function describeKey(
  peers: Peers,
  address: string,
  key: Buffer,
  type: string,
): Promise<string> {
  const [command, one, many] = LENGTHS.get(type) ?? [];
  const length = command === undefined ? undefined : await peers.ask(address, command, key);
  return length?.mark === ":"
    ? `${typeName(type)}, ${counted(numberOf(length), one!, many)}`
    : typeName(type);
}

/** A value can be edited if the page has all of it, and a text area would keep it as it is. */
function partOf(name: Buffer, value: Buffer, limit: number): string | null {
  const isText = value.length <= limit && !NOT_TEXT.test(value.toString()) && !value.includes("\r");
  return isText ? name.toString("base64") : null;
}

function textsOf({ cells }: Row, limit: number): string[] {
  return cells.map((cell) => shown(cell, limit));
}

function partOfRow(type: string, { cells: [name, value] }: Row, limit: number): string | null {
  const mayEdit = type !== "stream" && value !== undefined && name!.length <= EDITED_BYTES_MAX;
  return mayEdit ? partOf(name!, value, limit) : null;
}

/** The formats of the hash fields that an index reads as vectors, by their names. */
function vectorFormats(indexes: readonly IndexCard[], key: Buffer): Map<string, string> {
  const name = shownLine(key);
  const fields = indexes
    .filter(({ on, prefixes }) => on === "HASH" && prefixes.some((one) => name.startsWith(one)))
    .flatMap((index) => index.fields.filter(({ format }) => format !== ""));
  return new Map(fields.map(({ format, identifier }) => [identifier, format]));
}

function binaryOf(value: Buffer, indexedAs?: string): Binary | null {
  if (value.length === 0 || value.length > VECTOR_BYTES_MAX) return null;
  const known = formatsFor(value.length).find((format) => format === indexedAs);
  if (known === undefined && !NOT_TEXT.test(value.toString())) return null;
  const format = known ?? (looksLikeFloats(value) ? "FLOAT32" : null);
  return { base64: value.toString("base64"), format };
}

export type PageOptions = {
  readonly cursor: string;
  readonly order: string;
  readonly sought: string;
};

export function askerOf(peers: Peers, address: string, key: Buffer): Ask {
  return (command, ...words) => peers.call(address, command, key, ...words);
}

export async function valuePage(
  peers: Peers,
  address: string,
  key: Buffer,
  { cursor, order, sought }: PageOptions,
  indexes: readonly IndexCard[],
): Promise<Omit<Api["value"][1], "node">> {
  const [typeReply, ttl] = await peers.send(address, [
    ["TYPE", key],
    ["PTTL", key],
  ]);
  const type = stringOf(checked(typeReply!));
  const about = { name: shownLine(key, key.length), type, ttlMs: numberOf(ttl) };
  if (type === JSON_TYPE) return { ...(await wholeDocument(peers, address, key)), ...about };
  const what = type === "none" ? "This key is gone." : await describeKey(peers, address, key, type);
  const ask = askerOf(peers, address, key);
  if (type === "string") {
    const page =
      (await hyperLogLogPage(peers, address, key)) ?? (await stringPage(ask, Number(cursor)));
    return { what, ...page, ...about };
  }
  if (type === "TSDB-TYPE") return { ...(await seriesPage(ask, cursor)), ...about };
  if (isCollection(type)) {
    const isReversed = order === "usual" ? ["stream", "zset"].includes(type) : order === "reverse";
    const formats = vectorFormats(indexes, key);
    const page = await collectionPage(ask, type, { cursor, isReversed, sought }, formats);
    return { what, ...page, ...about };
  }
  const sketch = await sketchPage(peers, address, key, type);
  return { what, rows: [], parts: [], next: null, ...sketch, ...about };
}

async function collectionPage(
  ask: Ask,
  type: string,
  reading: Reading,
  formats: ReadonlyMap<string, string>,
): Promise<Omit<ValuePage, "what">> {
  const { next, rows } = await readRows(ask, type, reading);
  const vectors = type === "vectorset" ? await vectorDetails(ask, rows) : null;
  return {
    rows: rows.map((row) => textsOf(row, SHOWN_BYTES)),
    parts: rows.map((row) => partOfRow(type, row, SHOWN_BYTES)),
    binaries: rows.map(({ cells: [name, value] }) =>
      type === "hash" ? binaryOf(value!, formats.get(shownLine(name!))) : null,
    ),
    handles: rows.map(({ cells, reference }) => ({
      reference,
      isCut: vectors?.isCut || cells.some(({ length }) => length > SHOWN_BYTES),
      isRemovable: true,
    })),
    ...(vectors && { facts: vectors.facts, notes: vectors.notes }),
    ...(type === "hash" && rows.length > 0 && { ttlsMs: await fieldTtls(ask, rows) }),
    isReversed: reading.isReversed,
    next,
  };
}

/** Older servers answer with an error: their fields have no expiry. */
async function fieldTtls(ask: Ask, rows: readonly Row[]): Promise<number[]> {
  const names = rows.map(({ cells }) => cells[0]!);
  const reply = await ask("HPTTL", "FIELDS", names.length, ...names).catch((error) => {
    if (!(error instanceof ReplyError)) throw error;
    return undefined;
  });
  return itemsOf(reply).map(numberOf);
}

/** The first `most` numbers of an element's vector, as VEMB spells them. */
async function vectorText(ask: Ask, { cells }: Row, most: number): Promise<string> {
  const numbers = itemsOf(await ask("VEMB", cells[0]!)).map(stringOf);
  return `[${numbers.slice(0, most).join(", ")}${numbers.length > most ? ", …" : ""}]`;
}

/** The shape of a vector set, and the start of each row's vector. */
async function vectorDetails(
  ask: Ask,
  rows: readonly Row[],
): Promise<{ facts: string[][]; notes: string[]; isCut: boolean }> {
  const info = mapOf(await ask("VINFO"));
  const notes: string[] = [];
  for (const row of rows) notes.push(await vectorText(ask, row, SHOWN_COMPONENTS));
  const dimensions = numberOf(info.get("vector-dim"));
  const facts = [
    ["Dimensions", String(dimensions)],
    ["Quantization", stringOf(info.get("quant-type"))],
  ];
  return { facts, notes, isCut: dimensions > SHOWN_COMPONENTS };
}

/** Null for any other string. Naming the key twice keeps PFCOUNT from writing its cache. */
async function hyperLogLogPage(
  peers: Peers,
  address: string,
  key: Buffer,
): Promise<ValuePage | null> {
  if (stringOf(await peers.call(address, "GETRANGE", key, 0, 3)) !== "HYLL") return null;
  const count = await peers.ask(address, "PFCOUNT", key, key);
  if (count.mark !== ":") return null;
  return {
    what: `HyperLogLog, about ${counted(numberOf(count), "distinct item")}`,
    rows: [],
    parts: [],
    next: null,
  };
}

async function stringPage(ask: Ask, at: number): Promise<Omit<ValuePage, "what">> {
  const bytes = bytesOf(await ask("GETRANGE", at, at + STRING_PAGE_BYTES));
  const isCut = bytes.length > STRING_PAGE_BYTES;
  const fits = isCut && at === 0 && numberOf(await ask("STRLEN")) <= FETCHED_BYTES_MAX;
  return {
    rows: [[shown(bytes, STRING_PAGE_BYTES)]],
    parts: [at === 0 ? partOf(Buffer.alloc(0), bytes, STRING_PAGE_BYTES) : null],
    binaries: [at === 0 && !isCut ? binaryOf(bytes) : null],
    handles: [fits ? { reference: "", isCut, isRemovable: false } : null],
    next: isCut ? String(at + headOf(bytes, STRING_PAGE_BYTES).length) : null,
  };
}

/** The reference of a string is empty. */
export async function wholeRow(
  peers: Peers,
  address: string,
  key: Buffer,
  reference: string,
): Promise<Api["row"][1]> {
  const ask = askerOf(peers, address, key);
  if (reference === "") {
    const bytes = bytesOf(await ask("GETRANGE", 0, FETCHED_BYTES_MAX));
    const part = partOf(Buffer.alloc(0), bytes, EDITED_BYTES_MAX);
    return { row: [shown(bytes, FETCHED_BYTES_MAX)], part };
  }
  const type = stringOf(await ask("TYPE"));
  const row = await findRow(ask, type, reference);
  if (row === null) throw new Denial(STATUS.refused, "This has moved or gone. Refresh the value.");
  return {
    row: textsOf(row, FETCHED_BYTES_MAX),
    part: partOfRow(type, row, EDITED_BYTES_MAX),
    ...(type === "vectorset" && { note: await vectorText(ask, row, Infinity) }),
  };
}

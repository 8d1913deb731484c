/** Keys and values, always a page at a time: the console never sends KEYS or HGETALL. */
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, checked, itemsOf, numberOf, stringOf } from "../client/reply-values.ts";
import { counted } from "../tool/wording.ts";
import { wholeDocument } from "./document-browser.ts";
import {
  type Api,
  type Binary,
  type IndexCard,
  JSON_TYPE,
  type KeyInfo,
  typeName,
  type ValuePage,
} from "./picture.ts";
import { NOT_TEXT, SHOWN_BYTES, shown } from "./shown-text.ts";
import { sketchPage } from "./sketch-browser.ts";
import { formatsFor, looksLikeFloats } from "./vector-text.ts";

const PAGE = 100;
const STRING_PAGE_BYTES = 16 * 1024;
const VECTOR_BYTES_MAX = 32 * 1024;
const LENGTHS = new Map<string, [command: string, one: string, many?: string]>([
  ["string", ["STRLEN", "byte"]],
  ["hash", ["HLEN", "field"]],
  ["list", ["LLEN", "element"]],
  ["set", ["SCARD", "member"]],
  ["zset", ["ZCARD", "member"]],
  ["stream", ["XLEN", "entry", "entries"]],
]);

/** The SCAN pattern that matches exactly this text. */
export function literal(text: string): string {
  return text.replace(/[\\*?[\]]/g, "\\$&");
}

/** Leaves out keys that are gone, have moved, or that the user may not read. */
export async function keyInfo(
  peers: Peers,
  address: string,
  keys: readonly Buffer[],
): Promise<KeyInfo[]> {
  const replies = await peers.send(
    address,
    keys.flatMap((key) => [
      ["TYPE", key],
      ["MEMORY", "USAGE", key],
      ["PTTL", key],
    ]),
  );
  const denied = replies.find(
    (reply) => reply.mark === "-" && /^NOPERM .* command/.test(stringOf(reply)),
  );
  if (denied !== undefined) checked(denied);
  return keys.flatMap((key, i) => {
    const [type, bytes, ttl] = replies.slice(3 * i, 3 * i + 3);
    if (bytes?.mark !== ":") return [];
    return {
      id: key.toString("base64"),
      name: shown(key),
      type: stringOf(type),
      bytes: numberOf(bytes),
      ttlMs: numberOf(ttl),
    };
  });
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
    ? `${type}, ${counted(numberOf(length), one!, many)}`
    : typeName(type);
}

function rowsOf(reply: ServerReply | undefined, width: number): Buffer[][] {
  const items = itemsOf(reply).map(bytesOf);
  return Array.from({ length: items.length / width }, (_, i) =>
    items.slice(i * width, (i + 1) * width),
  );
}

/** A value can be edited if the page shows it exactly, and a text area would keep it so. */
function partOf(name: Buffer, value: Buffer, most: number): string | null {
  const isExact = Buffer.from(shown(value, most)).equals(value) && !value.includes("\r");
  return isExact ? name.toString("base64") : null;
}

/** Rows of two texts are a name and its value. */
function contentOf(rows: readonly Buffer[][]): Pick<ValuePage, "rows" | "parts"> {
  return {
    rows: rows.map((row) => row.map((bytes) => shown(bytes))),
    parts: rows.map(([name, value]) => (value ? partOf(name!, value, SHOWN_BYTES) : null)),
  };
}

/** The formats of the hash fields that an index reads as vectors, by their names. */
function vectorFormats(indexes: readonly IndexCard[], key: Buffer): Map<string, string> {
  const name = shown(key);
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

export async function valuePage(
  peers: Peers,
  address: string,
  key: Buffer,
  cursor: string,
  indexes: readonly IndexCard[],
): Promise<Api["value"][1]> {
  const [typeReply, ttl] = await peers.send(address, [
    ["TYPE", key],
    ["PTTL", key],
  ]);
  const type = stringOf(checked(typeReply!));
  const page = await rowsPage(peers, address, key, type, cursor, indexes);
  return { ...page, type, ttlMs: numberOf(ttl) };
}

async function rowsPage(
  peers: Peers,
  address: string,
  key: Buffer,
  type: string,
  cursor: string,
  indexes: readonly IndexCard[],
): Promise<ValuePage> {
  const ask = (command: string, ...words: (string | number)[]) =>
    peers.call(address, command, key, ...words);
  const what = type === "none" ? "This key is gone." : await describeKey(peers, address, key, type);
  const at = Number(cursor);
  const page = (rows: Buffer[][]): ValuePage => ({
    what,
    ...contentOf(rows),
    next: rows.length < PAGE ? null : String(at + PAGE),
  });
  if (type === "list") {
    const rows = rowsOf(await ask("LRANGE", at, at + PAGE - 1), 1);
    return page(rows.map((row, i) => [Buffer.from(String(at + i)), ...row]));
  }
  if (type === "zset") return page(rowsOf(await ask("ZRANGE", at, at + PAGE - 1, "WITHSCORES"), 2));
  if (type === "stream") {
    const entries = itemsOf(await ask("XRANGE", `(${cursor}`, "+", "COUNT", PAGE)).map(itemsOf);
    const rows = entries.map(([id, fields]) => [
      stringOf(id),
      contentOf(rowsOf(fields, 2))
        .rows.map((pair) => pair.join(": "))
        .join("\n"),
    ]);
    const next = rows.length < PAGE ? null : rows.at(-1)![0]!;
    return { what, rows, parts: rows.map(() => null), next };
  }
  if (type === "hash" || type === "set") {
    const [next, items] = itemsOf(
      await ask(type === "set" ? "SSCAN" : "HSCAN", cursor, "COUNT", PAGE),
    );
    const rows = rowsOf(items, type === "set" ? 1 : 2);
    const formats = vectorFormats(indexes, key);
    return {
      what,
      ...contentOf(rows),
      binaries: rows.map(([name, value]) =>
        value ? binaryOf(value, formats.get(shown(name!))) : null,
      ),
      next: stringOf(next) === "0" ? null : stringOf(next),
    };
  }
  if (type === JSON_TYPE) return wholeDocument(peers, address, key);
  if (type !== "string") return { ...page([]), ...(await sketchPage(peers, address, key, type)) };
  const bytes = bytesOf(await ask("GETRANGE", at, at + STRING_PAGE_BYTES));
  return {
    what,
    rows: [[shown(bytes, STRING_PAGE_BYTES)]],
    parts: [at === 0 ? partOf(Buffer.alloc(0), bytes, STRING_PAGE_BYTES) : null],
    binaries: [at === 0 && bytes.length <= STRING_PAGE_BYTES ? binaryOf(bytes) : null],
    next: bytes.length > STRING_PAGE_BYTES ? String(at + STRING_PAGE_BYTES) : null,
  };
}

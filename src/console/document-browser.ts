/** JSON documents: a small one whole, a large one a page of children at a time. */
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, checked, itemsOf, numberOf, stringOf } from "../client/reply-values.ts";
import { counted, grouped, size } from "../tool/wording.ts";
import { digestOf, elementDepth, pathText, type Steps } from "./json-path.ts";
import {
  Denial,
  type DocumentPage,
  EDITED_BYTES_MAX,
  FETCHED_BYTES_MAX,
  type JsonChild,
  STATUS,
  type ValuePage,
} from "./picture.ts";

const PAGE = 100;
const WHOLE_BYTES_MAX = 1024 * 1024;
/** No command lists a range of an object's names. */
const NAMES_MAX = 200_000;

/** Reads the steps of a request's body. */
export function stepsOf(value: unknown): Steps {
  const isStep = (step: unknown): boolean =>
    typeof step === "string" || (Number.isSafeInteger(step) && (step as number) >= 0);
  if (Array.isArray(value) && value.every(isStep)) return value;
  throw new Denial(STATUS.bad, "The request is malformed.");
}

function onlyMatch(reply: ServerReply): ServerReply | undefined {
  return itemsOf(checked(reply))[0];
}

/** The text of the value in a reply to JSON.GET with one path; empty if there is none. */
export function matchText(reply: ServerReply): string {
  return stringOf(checked(reply)).slice(1, -1);
}

export async function wholeDocument(
  peers: Peers,
  address: string,
  key: Buffer,
): Promise<ValuePage> {
  const bytes = numberOf(await peers.call(address, "MEMORY", "USAGE", key));
  if (bytes > WHOLE_BYTES_MAX) {
    const type = stringOf(onlyMatch(await peers.call(address, "JSON.TYPE", key, "$")));
    const root = { type, bytes, text: null };
    return { what: `JSON, ${size(bytes)} in memory`, root, rows: [], parts: [], next: null };
  }
  const text = bytesOf(await peers.call(address, "JSON.GET", key));
  return {
    what: `JSON, ${counted(text.length, "byte")}`,
    rows: [[text.toString()]],
    parts: [text.length <= EDITED_BYTES_MAX ? "" : null],
    next: null,
  };
}

/** Fetches the text of those that are small enough. Leaves out those that are gone. */
async function childrenAt(
  peers: Peers,
  address: string,
  key: Buffer,
  parent: Steps,
  steps: Steps,
): Promise<JsonChild[]> {
  const paths = steps.map((step) => pathText([...parent, step]));
  const replies = await peers.send(
    address,
    paths.flatMap((path) => [
      ["JSON.TYPE", key, path],
      ["JSON.DEBUG", "MEMORY", key, path],
    ]),
  );
  const children = steps.map((step, i) => ({
    step,
    type: stringOf(onlyMatch(replies[2 * i]!)),
    bytes: numberOf(onlyMatch(replies[2 * i + 1]!)),
    text: null as string | null,
  }));
  const small = children.filter(({ bytes }) => bytes <= EDITED_BYTES_MAX);
  const texts = await peers.send(
    address,
    small.map(({ step }) => ["JSON.GET", key, pathText([...parent, step])]),
  );
  for (const [i, child] of small.entries()) child.text = matchText(texts[i]!);
  return children.filter(({ type, text }) => type !== "" && text !== "");
}

/** What the page shows of a child. */
function lookOf({ bytes, text, type }: JsonChild): string {
  return text ?? `${type} ${bytes}`;
}

function outlineOf(children: readonly JsonChild[]): string {
  return digestOf(children.map(lookOf).join("\n"));
}

function indexesFrom(first: number, count: number): number[] {
  return Array.from({ length: Math.min(count, PAGE) }, (_, i) => first + i);
}

/** The digest of `Neighbours`, as it is now. */
export async function outlineAt(
  peers: Peers,
  address: string,
  key: Buffer,
  array: Steps,
  first: number,
  count: number,
): Promise<string> {
  return outlineOf(await childrenAt(peers, address, key, array, indexesFrom(first, count)));
}

function withNeighbours(elements: readonly JsonChild[], first: number): JsonChild[] {
  const neighbours = { first, count: elements.length, digest: outlineOf(elements) };
  const alike = Map.groupBy(elements, lookOf);
  return elements.map((one) => (alike.get(lookOf(one))!.length > 1 ? { ...one, neighbours } : one));
}

/** Null if the value is too large to fetch. */
async function digestAt(
  peers: Peers,
  address: string,
  key: Buffer,
  path: string,
): Promise<string | null> {
  const bytes = numberOf(onlyMatch(await peers.call(address, "JSON.DEBUG", "MEMORY", key, path)));
  if (bytes > FETCHED_BYTES_MAX) return null;
  return digestOf(matchText(await peers.call(address, "JSON.GET", key, path)));
}

/** The cursor is the number of the first child. */
export async function documentPage(
  peers: Peers,
  address: string,
  key: Buffer,
  steps: Steps,
  cursor: string,
  mayWrite: boolean,
): Promise<DocumentPage> {
  const path = pathText(steps);
  const ask = async (command: string) => onlyMatch(await peers.call(address, command, key, path));
  const type = stringOf(await ask("JSON.TYPE"));
  if (type === "") throw new Denial(STATUS.missing, "This value is gone.");
  if (type !== "array" && type !== "object") {
    const bytes = type === "string" ? numberOf(await ask("JSON.STRLEN")) : 0;
    if (bytes > FETCHED_BYTES_MAX)
      throw new Denial(STATUS.refused, `This string of ${size(bytes)} is too long to show.`);
    const text = matchText(await peers.call(address, "JSON.GET", key, path));
    return { type, count: 0, text, children: [], digest: null, next: null };
  }
  const count = numberOf(await ask(type === "array" ? "JSON.ARRLEN" : "JSON.OBJLEN"));
  if (type === "object" && count > NAMES_MAX) {
    const advice = "Read a member with JSON.GET.";
    throw new Denial(STATUS.refused, `${grouped(count)} members are too many to list. ${advice}`);
  }
  const from = Math.max(0, Math.trunc(Number(cursor)) || 0);
  const to = Math.min(from + PAGE, count);
  // Before the children: if the array shifts in between, a change is refused.
  const needsDigest = mayWrite && from === 0 && elementDepth(steps) === steps.length;
  const digest = needsDigest ? await digestAt(peers, address, key, path) : null;
  const names =
    type === "array"
      ? indexesFrom(from, to - from)
      : itemsOf(await ask("JSON.OBJKEYS"))
          .slice(from, to)
          .map(stringOf);
  const found = await childrenAt(peers, address, key, steps, names);
  const isOutermost = type === "array" && elementDepth(steps) === null;
  const children = isOutermost ? withNeighbours(found, from) : found;
  return { type, count, text: null, children, digest, next: to < count ? String(to) : null };
}

/** The changes that the key browser offers: to one row, or to a key as a whole. */
import type { Word } from "../client/connection.ts";
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, checked, itemsOf, numberOf, stringOf } from "../client/reply-values.ts";
import { findUnmoved } from "./collection-browser.ts";
import { matchText, outlineAt, stepsOf } from "./document-browser.ts";
import { textShown } from "./escapes.ts";
import { digestOf, elementDepth, pathText, type Steps, type Surroundings } from "./json-path.ts";
import { childrenOf } from "./json-text.ts";
import { askerOf } from "./key-browser.ts";
import {
  CHANGED,
  Denial,
  type DocumentChange,
  JSON_TYPE,
  type KeyChange,
  type NewPart,
  type OwnEdit,
  STATUS,
} from "./picture.ts";
import { hasRules } from "./series-browser.ts";
import { bytesShown } from "./shown-text.ts";

/** How to read one value of a key, and how to replace it. */
function requestsFor(type: string, key: Buffer, part: Buffer, text: string): [Word[], Word[]] {
  const requests: Record<string, [Word[], Word[]]> = {
    string: [
      ["GET", key],
      ["SET", key, text, "KEEPTTL"],
    ],
    hash: [
      ["HGET", key, part],
      ["HSET", key, part, text],
    ],
    list: [
      ["LINDEX", key, part],
      ["LSET", key, part, text],
    ],
    array: [
      ["ARGET", key, part],
      ["ARSET", key, part, text],
    ],
    vectorset: [
      ["VGETATTR", key, part],
      ["VSETATTR", key, part, text],
    ],
    [JSON_TYPE]: [
      ["JSON.GET", key],
      ["JSON.SET", key, "$", text],
    ],
    zset: [
      ["ZSCORE", key, part],
      ["ZADD", key, text, part],
    ],
  };
  if (Object.hasOwn(requests, type)) return requests[type]!;
  throw new Denial(STATUS.refused, CHANGED);
}

/** Writes only if the value is still the one that the visitor saw. Expiries stay as they are. */
async function edit(
  peers: Peers,
  address: string,
  key: Buffer,
  { old, part, reference, since, text }: KeyChange & { kind: "edit" },
): Promise<void> {
  const name = Buffer.from(part, "base64");
  await peers.call(address, "WATCH", key);
  const type = stringOf(await peers.call(address, "TYPE", key));
  const [read, write] = requestsFor(type, key, name, text);
  const current = await peers.call(address, ...read);
  // VGETATTR answers nil for an element without attributes too.
  const exists =
    type === "vectorset"
      ? numberOf(await peers.call(address, "VISMEMBER", key, name)) === 1
      : current.mark === "$";
  if (!exists || stringOf(current) !== old) throw new Denial(STATUS.refused, CHANGED);
  if (
    type === "list" &&
    reference &&
    !(await findUnmoved(askerOf(peers, address, key), type, reference, since))
  )
    throw new Denial(STATUS.refused, CHANGED);
  const writes = [write];
  if (type === "hash") {
    // Older servers answer with an error: their fields have no expiry.
    const field = ["FIELDS", 1, name];
    const [expiry] = itemsOf(await peers.ask(address, "HPEXPIRETIME", key, ...field));
    if (expiry !== undefined && numberOf(expiry) > 0)
      writes.push(["HPEXPIREAT", key, numberOf(expiry), ...field]);
  }
  await commit(peers, address, writes);
}

function memberName(shown: string): string {
  try {
    return textShown(shown);
  } catch {
    throw new Denial(STATUS.bad, "The name of a member must be UTF-8.");
  }
}

async function documentWrite(
  peers: Peers,
  address: string,
  key: Buffer,
  change: DocumentChange,
): Promise<Word[]> {
  const { steps } = change;
  const path = pathText(steps);
  const ask = async (command: string, at: string) =>
    itemsOf(await peers.call(address, command, key, at))[0];
  if (change.kind === "insert") {
    const { name, text } = change;
    if (stringOf(await ask("JSON.TYPE", path)) !== (name === null ? "array" : "object"))
      throw new Denial(STATUS.refused, CHANGED);
    if (name === null) return ["JSON.ARRAPPEND", key, path, text];
    return ["JSON.SET", key, pathText([...steps, memberName(name)]), text, "NX"];
  }
  const current = matchText(await peers.call(address, "JSON.GET", key, path));
  if (current === "" || current !== change.old) throw new Denial(STATUS.refused, CHANGED);
  if (change.kind === "replace") return ["JSON.SET", key, path, change.text];
  // With the last child of the root, JSON.DEL would remove the key.
  const length = typeof steps[0] === "number" ? "JSON.ARRLEN" : "JSON.OBJLEN";
  const isLast = steps.length === 1 && numberOf(await ask(length, "$")) === 1;
  return isLast ? ["JSON.CLEAR", key, "$"] : ["JSON.DEL", key, path];
}

async function isAsSeen(
  peers: Peers,
  address: string,
  key: Buffer,
  steps: Steps,
  within: Surroundings | null | undefined,
): Promise<boolean> {
  if (elementDepth(steps) === null) return true;
  if (!within || within.depth > elementDepth(steps)!) return false;
  const { depth, digest, isUnique, neighbours } = within;
  if (neighbours) {
    const { count, first } = neighbours;
    const outline = await outlineAt(peers, address, key, steps.slice(0, depth - 1), first, count);
    if (outline !== neighbours.digest) return false;
  }
  const path = pathText(steps.slice(0, isUnique ? depth - 1 : depth));
  const around = matchText(await peers.call(address, "JSON.GET", key, path));
  if (!isUnique) return digestOf(around) === digest;
  const equals = childrenOf(around).filter(({ text }) => digestOf(text!) === digest);
  return equals.length === 1 && equals[0]!.step === steps[depth - 1];
}

/** Writes only the value at one path, so other changes to the document stay. */
async function changeDocument(
  peers: Peers,
  address: string,
  key: Buffer,
  change: DocumentChange,
): Promise<void> {
  await peers.call(address, "WATCH", key);
  if (stringOf(await peers.call(address, "TYPE", key)) !== JSON_TYPE)
    throw new Denial(STATUS.refused, CHANGED);
  if (!(await isAsSeen(peers, address, key, change.steps, change.within)))
    throw new Denial(STATUS.refused, CHANGED);
  const write = await documentWrite(peers, address, key, change);
  if ((await commit(peers, address, [write])).mark === "nil")
    throw new Denial(STATUS.refused, "The object has that member already. Nothing was written.");
}

/** Returns the first reply. Throws if a watched key has changed. */
async function commit(peers: Peers, address: string, writes: Word[][]): Promise<ServerReply> {
  const replies = await peers.send(address, [["MULTI"], ...writes, ["EXEC"]]);
  const [first] = itemsOf(replies.map(checked).at(-1)).map(checked);
  if (first === undefined) throw new Denial(STATUS.refused, CHANGED);
  return first;
}

/** Overwrites nothing. With `isNew` the key must not exist, and otherwise it must. */
export async function add(
  peers: Peers,
  address: string,
  key: Buffer,
  { part: name, text, type }: NewPart,
  isNew: boolean,
): Promise<void> {
  const part = bytesShown(name);
  const write = new Map<string, Word[]>([
    ["string", ["SETNX", key, text]],
    ["hash", ["HSETNX", key, part, text]],
    ["list", ["RPUSH", key, text]],
    ["set", ["SADD", key, bytesShown(text)]],
    ["zset", ["ZADD", key, "NX", text, part]],
    ["stream", ["XADD", key, "*", part, text]],
    ["json", ["JSON.SET", key, "$", text, "NX"]],
  ]).get(type);
  if (write === undefined) throw new Denial(STATUS.bad, "The request is malformed.");
  await peers.call(address, "WATCH", key);
  if (stringOf(await peers.call(address, "TYPE", key)) !== (isNew ? "none" : type))
    throw new Denial(
      STATUS.refused,
      isNew ? "This key exists already. Nothing was written." : CHANGED,
    );
  if (stringOf(await commit(peers, address, [write])) === "0")
    throw new Denial(STATUS.refused, "The key has that already. Nothing was written.");
}

const REMOVALS: Readonly<Record<string, string>> = {
  hash: "HDEL",
  set: "SREM",
  stream: "XDEL",
  vectorset: "VREM",
  zset: "ZREM",
};

async function removeRow(
  peers: Peers,
  address: string,
  key: Buffer,
  reference: string,
): Promise<void> {
  const ask = askerOf(peers, address, key);
  const type = stringOf(await ask("TYPE"));
  // Only an index means another element after a change.
  if (type === "list" || type === "array") await ask("WATCH");
  const [name] = (await findUnmoved(ask, type, reference))?.cells ?? [];
  if (name === undefined) throw new Denial(STATUS.refused, CHANGED);
  if (type === "list") {
    const mark = `removed ${reference}`;
    await commit(peers, address, [
      ["LSET", key, name, mark],
      ["LREM", key, 1, mark],
    ]);
  } else if (type === "array") await commit(peers, address, [["ARDEL", key, name]]);
  else await peers.call(address, REMOVALS[type]!, key, name);
}

/** Overwrites nothing. Where one command cannot reach both names, it copies and then deletes. */
export async function rename(
  peers: Peers,
  [address, key]: readonly [string, Buffer],
  [newAddress, newKey]: readonly [string, Buffer],
): Promise<void> {
  const taken = new Denial(STATUS.refused, "A key has that name already. Nothing was written.");
  const renamed = await peers.ask(address, "RENAMENX", key, newKey);
  if (!/^CROSS/.test(stringOf(renamed))) {
    if (numberOf(checked(renamed)) === 0) throw taken;
    return;
  }
  await peers.call(address, "WATCH", key);
  if (await hasRules(askerOf(peers, address, key)))
    throw new Denial(
      STATUS.refused,
      "A compaction rule cannot follow this series into another slot or scope. Nothing was written.",
    );
  const ttlMs = numberOf(await peers.call(address, "PTTL", key));
  const payload = await peers.call(address, "DUMP", key);
  if (payload.mark !== "$" || ttlMs === 0) throw new Denial(STATUS.refused, CHANGED);
  const copied = await peers.ask(
    newAddress,
    "RESTORE",
    newKey,
    Math.max(ttlMs, 0),
    bytesOf(payload),
  );
  if (/^BUSYKEY/.test(stringOf(copied))) throw taken;
  checked(copied);
  await commit(peers, address, [["UNLINK", key]]).catch(({ message }) => {
    const reason = message === CHANGED ? "somebody else has changed it" : message;
    throw new Denial(STATUS.refused, `The key was copied, but the original stays: ${reason}`);
  });
}

export async function changeKey(
  peers: Peers,
  address: string,
  key: Buffer,
  change: Exclude<KeyChange, { kind: "rename" }>,
): Promise<void> {
  if ("steps" in change) await changeDocument(peers, address, key, change);
  else if (change.kind === "edit") await edit(peers, address, key, change);
  else if (change.kind === "add") await add(peers, address, key, change, false);
  else if (change.kind === "remove-row") await removeRow(peers, address, key, change.reference);
  else if (change.kind === "delete") await peers.call(address, "UNLINK", key);
  else if (change.seconds === "") await peers.call(address, "PERSIST", key);
  else if (/^[1-9]\d*$/.test(change.seconds))
    await peers.call(address, "EXPIRE", key, change.seconds);
  else throw new Denial(STATUS.bad, "Give a whole number of seconds, or nothing for no expiry.");
}

function surroundingsOf(value: unknown): Surroundings | null {
  if (value === undefined || value === null) return null;
  const { depth, digest, isUnique, neighbours } = value as Record<string, unknown>;
  const near = Object(neighbours) as Record<string, unknown>;
  const [at, first, count] = stepsOf([depth, near["first"] ?? 0, near["count"] ?? 0]).map(Number);
  return {
    depth: at!,
    digest: String(digest),
    isUnique: isUnique === true,
    neighbours: count ? { first: first!, count, digest: String(near["digest"]) } : undefined,
  };
}

function ownEditOf(value: unknown): OwnEdit {
  const { digest, reference } = Object(value) as Record<string, unknown>;
  return { digest: String(digest), reference: String(reference) };
}

export function changeOf(body: Readonly<Record<string, unknown>>): KeyChange {
  const text = (field: string): string => String(body[field] ?? "");
  const kind = text("kind");
  if (kind === "delete") return { kind };
  if (kind === "remove-row") return { kind, reference: text("reference") };
  if (kind === "rename") return { kind, name: text("name") };
  if (kind === "add") return { kind, ...newPartOf(text) };
  if (kind === "expire") return { kind, seconds: text("seconds") };
  if (kind === "edit")
    return {
      kind,
      part: text("part"),
      old: text("old"),
      text: text("text"),
      reference: text("reference"),
      since: [body["since"] ?? []].flat().map(ownEditOf),
    };
  const steps = stepsOf(body["steps"]);
  const within = surroundingsOf(body["within"]);
  if (kind === "replace") return { kind, steps, within, old: text("old"), text: text("text") };
  if (kind === "remove" && steps.length > 0) return { kind, steps, within, old: text("old") };
  if (kind === "insert")
    return {
      kind,
      steps,
      within,
      name: body["name"] === null ? null : text("name"),
      text: text("text"),
    };
  throw new Denial(STATUS.bad, "The request is malformed.");
}

export function newPartOf(text: (field: string) => string): NewPart {
  return { type: text("type"), part: text("part"), text: text("text") };
}

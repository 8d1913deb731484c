/** The changes that the key browser offers: add or edit a value; make, expire, delete a key. */
import type { Word } from "../client/connection.ts";
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { checked, itemsOf, numberOf, stringOf } from "../client/reply-values.ts";
import { Denial, type KeyChange, type NewPart, STATUS } from "./picture.ts";

const CHANGED = "Somebody else has changed this key. Nothing was written.";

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
    "ReJSON-RL": [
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
  { old, part, text }: KeyChange & { kind: "edit" },
): Promise<void> {
  const name = Buffer.from(part, "base64");
  await peers.call(address, "WATCH", key);
  const type = stringOf(await peers.call(address, "TYPE", key));
  const [read, write] = requestsFor(type, key, name, text);
  const current = await peers.call(address, ...read);
  if (current.mark !== "$" || stringOf(current) !== old) throw new Denial(STATUS.refused, CHANGED);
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
  { part, text, type }: NewPart,
  isNew: boolean,
): Promise<void> {
  const write = new Map<string, Word[]>([
    ["string", ["SETNX", key, text]],
    ["hash", ["HSETNX", key, part, text]],
    ["list", ["RPUSH", key, text]],
    ["set", ["SADD", key, text]],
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

export async function changeKey(
  peers: Peers,
  address: string,
  key: Buffer,
  change: KeyChange,
): Promise<void> {
  if (change.kind === "edit") await edit(peers, address, key, change);
  else if (change.kind === "add") await add(peers, address, key, change, false);
  else if (change.kind === "delete") await peers.call(address, "UNLINK", key);
  else if (change.seconds === "") await peers.call(address, "PERSIST", key);
  else if (/^[1-9]\d*$/.test(change.seconds))
    await peers.call(address, "EXPIRE", key, change.seconds);
  else throw new Denial(STATUS.bad, "Give a whole number of seconds, or nothing for no expiry.");
}

/** `text` reads a field of the request's body. */
export function changeOf(text: (field: string) => string): KeyChange {
  const kind = text("kind");
  if (kind === "delete") return { kind };
  if (kind === "add") return { kind, ...newPartOf(text) };
  if (kind === "expire") return { kind, seconds: text("seconds") };
  if (kind === "edit") return { kind, part: text("part"), old: text("old"), text: text("text") };
  throw new Denial(STATUS.bad, "The request is malformed.");
}

export function newPartOf(text: (field: string) => string): NewPart {
  return { type: text("type"), part: text("part"), text: text("text") };
}

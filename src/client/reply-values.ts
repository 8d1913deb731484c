/** Reads values out of replies. A missing or differently shaped reply reads as empty. */
import { ReplyError } from "./client-errors.ts";
import type { ServerReply } from "./reply-reader.ts";

type Maybe = ServerReply | undefined;
export type Fields = Readonly<Record<string, string>>;

export function bytesOf(reply: Maybe): Buffer {
  if (reply === undefined || !("bytes" in reply)) return Buffer.alloc(0);
  return reply.mark === "=" ? reply.bytes.subarray("txt:".length) : reply.bytes;
}

export function stringOf(reply: Maybe): string {
  return bytesOf(reply).toString("utf8");
}

export function numberOf(reply: Maybe): number {
  return Number(stringOf(reply)) || 0;
}

export function itemsOf(reply: Maybe): ServerReply[] {
  return reply !== undefined && "items" in reply ? reply.items : [];
}

/** Reads a map, or an array of names and values in turn. */
export function mapOf(reply: Maybe): Map<string, ServerReply> {
  const items = itemsOf(reply);
  const map = new Map<string, ServerReply>();
  for (let i = 0; i + 1 < items.length; i += 2) map.set(stringOf(items[i]), items[i + 1]!);
  return map;
}

/** Like `mapOf`, with the values as text. */
export function fieldsOf(reply: Maybe): Fields {
  return Object.fromEntries([...mapOf(reply)].map(([name, value]) => [name, stringOf(value)]));
}

/** Reads the `name:value` lines of INFO. */
export function infoOf(reply: Maybe): Fields {
  const lines = stringOf(reply).matchAll(/^([^#:\s]+):(.*)$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name, value]));
}

/** Reads `a=1,b=2` of INFO, or `a=1 b=2` of CLIENT LIST. */
export function pairsOf(text: string): Fields {
  const pairs = text.matchAll(/([^=,\s]+)=([^,\s]*)/g);
  return Object.fromEntries([...pairs].map(([, name, value]) => [name, value]));
}

/** Throws an error reply, and returns any other. */
export function checked(reply: ServerReply): ServerReply {
  if (reply.mark === "-") throw new ReplyError(stringOf(reply));
  return reply;
}

/** A reply as the embedded store's `callBuffer` returns it. An error becomes a value too. */
export function valueOf(reply: ServerReply): unknown {
  if (reply.mark === "nil") return null;
  if ("items" in reply) {
    const items = reply.items.map(valueOf);
    if (reply.mark !== "%") return items;
    return new Map(
      Array.from({ length: items.length / 2 }, (_, i) => [items[2 * i], items[2 * i + 1]]),
    );
  }
  if (reply.mark === "$" || reply.mark === "+" || reply.mark === "=") return bytesOf(reply);
  const text = stringOf(reply);
  if (reply.mark === "-") return new ReplyError(text);
  if (reply.mark === "#") return text === "t";
  if (reply.mark === ",") return Number(text.replace("inf", "Infinity"));
  return reply.mark === ":" && Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text);
}

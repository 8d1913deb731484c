/** Reads values out of replies. A missing or differently shaped reply reads as empty. */
import { type Reading, ReplyDecoder } from "../api/reply-decoder.ts";
import { NO_REPLY } from "../base/element-reader.ts";
import { isAscii } from "../env/ascii.ts";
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

/** Shared by all calls, since decoding never yields. */
const decoder = new ReplyDecoder((text) => new ReplyError(text), isAscii);

/** The value of the whole reply at `start`, as the embedded store would return it. */
export function valueOf(bytes: Buffer, start: number, reading: Reading, end = 0): unknown {
  decoder.expect(end);
  try {
    return reading(decoder.open(bytes, start));
  } finally {
    decoder.open(NO_REPLY);
  }
}

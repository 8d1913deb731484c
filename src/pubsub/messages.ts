/**
 * Messages as clients get them, and as they go from thread to thread:
 *
 *   u8 kind of channel | u16 slot of a key event plus 1, else 0
 *   the channel and the message as bulk strings
 */

import type { ByteRange } from "../base/byte-range.ts";
import { latin1, latin1Bytes, writeLatin1 } from "../base/bytes.ts";
import { type ChannelKind, SHARD_CHANNEL } from "../commands/core/hosts/pubsub.ts";

const HEADER_BYTES = 3;
const CR = 13;
const ZERO = 48;
/** A view of fewer bytes costs more than their copy one by one. */
const VIEWED_BYTES_MIN = 32;

function writeBulk(
  to: Uint8Array,
  from: number,
  head: string,
  { source, start, end }: ByteRange,
): number {
  const at = writeLatin1(to, from, head);
  if (end - start >= VIEWED_BYTES_MIN) to.set(source.subarray(start, end), at);
  else for (let i = start; i < end; i++) to[at + i - start] = source[i]!;
  return writeLatin1(to, at + end - start, "\r\n");
}

export function packMessage(
  kind: ChannelKind,
  channel: ByteRange,
  message: ByteRange,
  slot: number,
): Uint8Array {
  const channelBytes = channel.end - channel.start;
  const messageBytes = message.end - message.start;
  const first = `$${channelBytes}\r\n`;
  const second = `$${messageBytes}\r\n`;
  const bytes = new Uint8Array(
    HEADER_BYTES + first.length + channelBytes + second.length + messageBytes + 4,
  );
  bytes[0] = kind;
  bytes[1] = slot + 1;
  bytes[2] = (slot + 1) >> 8;
  writeBulk(bytes, writeBulk(bytes, HEADER_BYTES, first, channel), second, message);
  return bytes;
}

/** The name of the channel is in `packed[start..end]`. */
export function unpackMessage(packed: Uint8Array): {
  kind: ChannelKind;
  slot: number;
  start: number;
  end: number;
} {
  let at = HEADER_BYTES + 1;
  let length = 0;
  while (packed[at] !== CR) length = length * 10 + packed[at++]! - ZERO;
  const slot = packed[1]! + (packed[2]! << 8) - 1;
  return { kind: packed[0] as ChannelKind, slot, start: at + 2, end: at + 2 + length };
}

/** A packed message as a client gets it, by a pattern or (null) by its channel. */
export function messageOf(packed: Uint8Array, pattern: string | null, proto: number): Uint8Array {
  let head = packed[0] === SHARD_CHANNEL ? "*3\r\n$8\r\nsmessage\r\n" : "*3\r\n$7\r\nmessage\r\n";
  if (pattern !== null) head = `*4\r\n$8\r\npmessage\r\n$${pattern.length}\r\n${pattern}\r\n`;
  const bytes = new Uint8Array(head.length + packed.length - HEADER_BYTES);
  // The head is written over the header.
  bytes.set(packed, head.length - HEADER_BYTES);
  writeLatin1(bytes, 0, head);
  if (proto === 3) writeLatin1(bytes, 0, ">");
  return bytes;
}

/** Splits a packed message: `messageOf` the first part, then the second, make the whole push. */
export function splitMessage(packed: Uint8Array): [header: Uint8Array, body: Uint8Array] {
  return [packed.subarray(0, HEADER_BYTES), packed.subarray(HEADER_BYTES)];
}

/** A push of these words and numbers: an array in RESP2. Only the first byte differs. */
export function pushOf(
  items: readonly (string | Uint8Array | number)[],
  proto: number,
): Uint8Array {
  const heads = items.map((item) => (typeof item === "number" ? ":" : `$${item.length}\r\n`));
  const words = items.map((item) => (typeof item === "number" ? String(item) : item));
  let length = 2 + String(words.length).length + 1;
  for (const [i, word] of words.entries()) length += heads[i]!.length + word.length + 2;
  const bytes = new Uint8Array(length);
  let at = writeLatin1(bytes, 0, `${proto === 3 ? ">" : "*"}${words.length}\r\n`);
  for (const [i, word] of words.entries()) {
    at = writeLatin1(bytes, at, heads[i]!);
    bytes.set(typeof word === "string" ? latin1Bytes(word) : word, at);
    at = writeLatin1(bytes, at + word.length, "\r\n");
  }
  return bytes;
}

const CHANNEL_OF_CACHES = "__redis__:invalidate";

const PUSH_HEAD = ">2\r\n$10\r\ninvalidate\r\n";
const MESSAGE_HEAD = `*3\r\n$7\r\nmessage\r\n$${CHANNEL_OF_CACHES.length}\r\n${CHANNEL_OF_CACHES}\r\n`;

/** The push that says that keys have changed, null for all. */
export function invalidationOf(keys: readonly string[] | null): Uint8Array {
  if (keys === null) return latin1Bytes(`${PUSH_HEAD}_\r\n`);
  const bulks = keys.map((key) => `$${key.length}\r\n${key}\r\n`);
  return latin1Bytes(`${PUSH_HEAD}*${keys.length}\r\n${bulks.join("")}`);
}

/** The same in RESP2: a message of a channel of its own. */
export function invalidationMessageOf(push: Uint8Array): Uint8Array {
  const keys = latin1(push, PUSH_HEAD.length, push.length);
  return latin1Bytes(MESSAGE_HEAD + (keys === "_\r\n" ? "$-1\r\n" : keys));
}

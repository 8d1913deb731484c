/**
 * Messages as clients get them, and as they go from thread to thread:
 *
 *   u8 kind of channel | u32 bytes of the channel | i16 slot of a key event, else -1
 *   the channel | the message
 */
import { latin1Bytes, writeLatin1 } from "../base/bytes.ts";
import type { ChannelKind } from "../commands/pubsub/host.ts";

const HEADER_BYTES = 7;

export function packMessage(
  kind: ChannelKind,
  channel: Uint8Array,
  message: Uint8Array,
  slot: number,
): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + channel.length + message.length);
  bytes[0] = kind;
  const view = new DataView(bytes.buffer);
  view.setUint32(1, channel.length, true);
  view.setInt16(5, slot, true);
  bytes.set(channel, HEADER_BYTES);
  bytes.set(message, HEADER_BYTES + channel.length);
  return bytes;
}

export function unpackMessage(bytes: Uint8Array): {
  kind: ChannelKind;
  channel: Uint8Array;
  message: Uint8Array;
  slot: number;
} {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const middle = HEADER_BYTES + view.getUint32(1, true);
  const channel = bytes.subarray(HEADER_BYTES, middle);
  return {
    kind: bytes[0] as ChannelKind,
    channel,
    message: bytes.subarray(middle),
    slot: view.getInt16(5, true),
  };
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

/** Says that keys have changed, null for all: a push, or a message of a channel of its own. */
export function invalidationOf(keys: readonly string[] | null, proto: 2 | 3): Uint8Array {
  const head =
    proto === 3
      ? ">2\r\n$10\r\ninvalidate\r\n"
      : `*3\r\n$7\r\nmessage\r\n$${CHANNEL_OF_CACHES.length}\r\n${CHANNEL_OF_CACHES}\r\n`;
  if (keys === null) return latin1Bytes(head + (proto === 3 ? "_\r\n" : "$-1\r\n"));
  const bulks = keys.map((key) => `$${key.length}\r\n${key}\r\n`);
  return latin1Bytes(`${head}*${keys.length}\r\n${bulks.join("")}`);
}

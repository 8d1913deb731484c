/**
 * The wire format of the cluster bus, as in Redis 7.0 to 7.4 and Valkey 8. Integers are big-endian;
 * strings are padded with zeros.
 *
 *      0  "RCmb" | u32 length of the whole message | u16 version, 1 | u16 port
 *     12  u16 kind | u16 gossip entries | u64 current epoch | u64 config epoch | u64 offset
 *     40  40 sender | 2048 slots: slot n is bit n & 7 of byte n >> 3 | 40 id of its primary
 *   2168  46 ip | u16 extensions | 6 unused
 *   2222  u64 epoch | u64 time | u64 history: the data's generation, in bytes unused by Redis
 *   2246  u16 other port | u16 bus port | u16 flags
 *   2252  u8 1: the cluster is down | 3 message flags
 *   2256  the body
 *
 *   ping, pong, meet      gossip entries, then extensions
 *   fail                  40 id of the failed node
 *   publish, publishshard u32 length of the channel | u32 of the message | channel | message
 *   update                u64 config epoch | 40 id | 2048 slots
 *   module                u64 module | u32 length | u8 type | data
 *
 *   gossip entry: 40 id | u32 ping sent | u32 pong received | 46 ip | u16 port | u16 bus port |
 *                 u16 flags | u16 other port | 2 unused
 *   extension:    u32 length with these 8 bytes, a multiple of 8 | u16 type | 2 unused | data
 *
 * Extension types above 3 mean different things to Redis and Valkey. We use Valkey's 4 to 7, the
 * address for clients: IPv4 and IPv6 as text, then the plain and the TLS port as u16.
 */

import { latin1, latin1Bytes, writeLatin1 } from "../../base/bytes.ts";
import { ipVersion } from "../../base/ip-address.ts";
import { BUS_MESSAGE_BYTES_MAX, EPOCH_MAX, SLOTS } from "../../limits.ts";
import { type ClientAddress, NO_CLIENT_ADDRESS } from "../../topology/client-address.ts";
import {
  type Body,
  type Extensions,
  type GossipEntry,
  type Header,
  knowsClientAddress,
  MESSAGE_EXTENSIONS,
  MESSAGE_ZEROHOP,
  NO_EXTENSIONS,
  PACKET_KINDS,
  type Packet,
  type PacketKind,
  type PingBody,
} from "./packet.ts";

const SIGNATURE = 0x52436d62;
const VERSION = 1;
export const HEADER_BYTES = 2256;
/** Signature and length. */
const FRAME_BYTES = 8;
const ID_BYTES = 40;
const IP_BYTES = 46;
const SLOTS_BYTES: number = SLOTS / 8;
const GOSSIP_BYTES = 104;
const EXTENSION_HEAD_BYTES = 8;

const EXTENSION_HOSTNAME = 0;
const EXTENSION_NODENAME = 1;
const EXTENSION_FORGOTTEN = 2;
const EXTENSION_SHARD_ID = 3;
const EXTENSION_CLIENT_IPV4 = 4;
const EXTENSION_CLIENT_IPV6 = 5;
const EXTENSION_CLIENT_PORT = 6;
const EXTENSION_CLIENT_TLS_PORT = 7;

/** Redis skips a message for a module that it does not have. */
const OWN_MODULE = "zerohop1";
const MODULE_HEAD_BYTES = 13;

const ID = /^[a-z0-9]{40}$/;
const NOTHING = new Uint8Array(0);
/** Characters that a field of CLUSTER NODES or nodes.conf cannot hold. */
const UNFIT = /[^\x21-\x7e]|[,"'\\=]/;

export function isNodeId(text: string): boolean {
  return ID.test(text);
}

/**
 * The length of the message at `start`. Returns 0 if more bytes are needed to tell, and -1 if the
 * bytes are not a message, in which case the connection must be closed.
 */
export function messageLength(buf: Uint8Array, start: number, end: number): number {
  if (end - start < FRAME_BYTES) return 0;
  const view = new DataView(buf.buffer, buf.byteOffset + start, FRAME_BYTES);
  const length = view.getUint32(4);
  const isMessage = view.getUint32(0) === SIGNATURE && length >= HEADER_BYTES;
  return isMessage && length <= BUS_MESSAGE_BYTES_MAX ? length : -1;
}

/** For the counters of CLUSTER INFO; undefined for an unknown kind. */
export function kindOf(bytes: Uint8Array): PacketKind | undefined {
  return PACKET_KINDS[(bytes[12]! << 8) | bytes[13]!];
}

/**
 * Null for a message that is damaged, is for another module, or has an unknown kind or version. The
 * result holds views into `bytes`.
 */
export function decode(bytes: Uint8Array): Packet | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length < HEADER_BYTES || view.getUint16(8) !== VERSION) return null;
  const sender = text(bytes, 40, ID_BYTES);
  const replicaOf = text(bytes, 2128, ID_BYTES);
  if (!ID.test(sender) || (replicaOf !== "" && !ID.test(replicaOf))) return null;
  if (replicaOf === sender) return null;
  const messageFlags = bytes[2253]! | (bytes[2254]! << 8) | (bytes[2255]! << 16);
  const isZeroHop = (messageFlags & MESSAGE_ZEROHOP) !== 0;
  const header: Header = {
    sender,
    flags: view.getUint16(2250),
    ip: fitting(text(bytes, 2168, IP_BYTES)),
    port: view.getUint16(10),
    otherPort: view.getUint16(2246),
    busPort: view.getUint16(2248),
    currentEpoch: readU64(view, 16),
    configEpoch: readU64(view, 24),
    slots: bytes.subarray(80, 80 + SLOTS_BYTES),
    replicaOf,
    offset: readU64(view, 32),
    generation: isZeroHop ? [readU64(view, 2222), readU64(view, 2230), readU64(view, 2238)] : null,
    isDown: bytes[2252] !== 0,
    messageFlags,
  };
  const isExact =
    Math.max(header.currentEpoch, header.configEpoch) <= EPOCH_MAX &&
    Number.isSafeInteger(header.offset);
  const body = isExact ? decodeBody(bytes, view, header) : null;
  return body === null ? null : { header, body };
}

function decodeBody(bytes: Uint8Array, view: DataView, header: Header): Body | null {
  const kind = kindOf(bytes);
  const rest = bytes.length - HEADER_BYTES;
  switch (kind) {
    case "ping":
    case "pong":
    case "meet":
      return decodePing(kind, bytes, view, header);
    case "fail": {
      const id = text(bytes, HEADER_BYTES, ID_BYTES);
      return rest === ID_BYTES && ID.test(id) ? { kind, id } : null;
    }
    case "publish":
    case "publishshard": {
      if (rest < 8) return null;
      const at = HEADER_BYTES + 8;
      const middle = at + view.getUint32(HEADER_BYTES);
      if (middle + view.getUint32(HEADER_BYTES + 4) !== bytes.length) return null;
      return { kind, channel: bytes.subarray(at, middle), message: bytes.subarray(middle) };
    }
    case "update": {
      if (rest !== 8 + ID_BYTES + SLOTS_BYTES) return null;
      const id = text(bytes, HEADER_BYTES + 8, ID_BYTES);
      const configEpoch = readU64(view, HEADER_BYTES);
      if (!ID.test(id) || configEpoch > EPOCH_MAX) return null;
      return { kind, id, configEpoch, slots: bytes.subarray(HEADER_BYTES + 8 + ID_BYTES) };
    }
    case "auth-req":
    case "auth-ack":
    case "mfstart":
      return rest === 0 ? { kind } : null;
    case "module": {
      const isOwn = rest >= MODULE_HEAD_BYTES && text(bytes, HEADER_BYTES, 8) === OWN_MODULE;
      if (!isOwn || view.getUint32(HEADER_BYTES + 8) !== rest - MODULE_HEAD_BYTES) return null;
      return { kind, text: latin1(bytes, HEADER_BYTES + MODULE_HEAD_BYTES, bytes.length) };
    }
    case undefined:
      return null;
  }
}

function decodePing(
  kind: PingBody["kind"],
  bytes: Uint8Array,
  view: DataView,
  header: Header,
): PingBody | null {
  const count = view.getUint16(14);
  const extensionsAt = HEADER_BYTES + count * GOSSIP_BYTES;
  if (extensionsAt > bytes.length) return null;
  const gossip: GossipEntry[] = [];
  let isWhole = true;
  for (let at = HEADER_BYTES; at < extensionsAt; at += GOSSIP_BYTES) {
    const entry: GossipEntry = {
      id: text(bytes, at, ID_BYTES),
      pingSent: view.getUint32(at + 40),
      pongReceived: view.getUint32(at + 44),
      ip: fitting(text(bytes, at + 48, IP_BYTES)),
      port: view.getUint16(at + 94),
      busPort: view.getUint16(at + 96),
      flags: view.getUint16(at + 98),
      otherPort: view.getUint16(at + 100),
    };
    isWhole &&= ID.test(entry.id);
    gossip.push(entry);
  }
  const extensions = decodeExtensions(bytes, view, extensionsAt, header);
  // A damaged ID suggests that the sender's memory is corrupt, so ignore all its gossip.
  return extensions === null ? null : { kind, gossip: isWhole ? gossip : [], extensions };
}

/** Null unless the extensions end exactly at the end of the message. */
function decodeExtensions(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  header: Header,
): Extensions | null {
  const count = (header.messageFlags & MESSAGE_EXTENSIONS) === 0 ? 0 : view.getUint16(2214);
  let forClients = NO_CLIENT_ADDRESS;
  let [hostname, nodename, shardId] = ["", "", ""];
  const forgotten: { id: string; seconds: number }[] = [];
  let at = start;
  for (let i = 0; i < count; i++) {
    if (at + EXTENSION_HEAD_BYTES > bytes.length) return null;
    const length = view.getUint32(at);
    if (length < EXTENSION_HEAD_BYTES || length % 8 !== 0 || at + length > bytes.length)
      return null;
    const data = at + EXTENSION_HEAD_BYTES;
    const room = length - EXTENSION_HEAD_BYTES;
    const type = view.getUint16(at + 4);
    if (type === EXTENSION_HOSTNAME) hostname = fitting(text(bytes, data, room));
    else if (type === EXTENSION_NODENAME) nodename = fitting(text(bytes, data, room));
    else if (type === EXTENSION_FORGOTTEN && room >= ID_BYTES + 8) {
      forgotten.push({ id: text(bytes, data, ID_BYTES), seconds: readU64(view, data + ID_BYTES) });
    } else if (type === EXTENSION_SHARD_ID && room >= ID_BYTES) {
      const id = text(bytes, data, ID_BYTES);
      if (ID.test(id)) shardId = id;
    } else if (knowsClientAddress(header))
      forClients = { ...forClients, ...clientPart(type, bytes.subarray(data, data + room)) };
    at += length;
  }
  if (at !== bytes.length) return null;
  return count === 0 ? NO_EXTENSIONS : { hostname, nodename, forgotten, shardId, forClients };
}

/** Empty for another type of extension. */
function clientPart(type: number, data: Uint8Array): Partial<ClientAddress> {
  const ip = text(data, 0, IP_BYTES);
  const port = ((data[0] ?? 0) << 8) | (data[1] ?? 0);
  if (type === EXTENSION_CLIENT_IPV4 && ipVersion(ip) === 4) return { ipv4: ip };
  if (type === EXTENSION_CLIENT_IPV6 && ipVersion(ip) === 6) return { ipv6: ip };
  if (type === EXTENSION_CLIENT_PORT) return { tcpPort: port };
  return type === EXTENSION_CLIENT_TLS_PORT ? { tlsPort: port } : {};
}

export function encode({ header, body }: Packet): Uint8Array {
  const parts = bodyParts(body);
  const length = parts.reduce((sum, part) => sum + part.length, HEADER_BYTES);
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, SIGNATURE);
  view.setUint32(4, length);
  view.setUint16(8, VERSION);
  view.setUint16(10, header.port);
  view.setUint16(12, PACKET_KINDS.indexOf(body.kind));
  writeU64(view, 16, header.currentEpoch);
  writeU64(view, 24, header.configEpoch);
  writeU64(view, 32, header.offset);
  writeLatin1(bytes, 40, header.sender);
  bytes.set(header.slots, 80);
  writeLatin1(bytes, 2128, header.replicaOf);
  writeLatin1(bytes, 2168, header.ip.slice(0, IP_BYTES - 1));
  if ("gossip" in body) {
    view.setUint16(14, body.gossip.length);
    view.setUint16(2214, parts.length - body.gossip.length);
  }
  for (const [i, part] of (header.generation ?? []).entries()) writeU64(view, 2222 + 8 * i, part);
  view.setUint16(2246, header.otherPort);
  view.setUint16(2248, header.busPort);
  view.setUint16(2250, header.flags);
  bytes[2252] = header.isDown ? 1 : 0;
  bytes[2253] = header.messageFlags;
  bytes[2254] = header.messageFlags >> 8;
  bytes[2255] = header.messageFlags >> 16;
  let at = HEADER_BYTES;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** A ping has one part for each gossip entry, then one for each extension. */
function bodyParts(body: Body): Uint8Array[] {
  switch (body.kind) {
    case "ping":
    case "pong":
    case "meet":
      return [...body.gossip.map(gossipPart), ...extensionParts(body.extensions)];
    case "fail":
      return [latin1Bytes(body.id)];
    case "publish":
    case "publishshard": {
      const lengths = new DataView(new ArrayBuffer(8));
      lengths.setUint32(0, body.channel.length);
      lengths.setUint32(4, body.message.length);
      return [new Uint8Array(lengths.buffer), body.channel, body.message];
    }
    case "update":
      return [u64Bytes(body.configEpoch), latin1Bytes(body.id), body.slots];
    case "module": {
      const head = new Uint8Array(MODULE_HEAD_BYTES);
      writeLatin1(head, 0, OWN_MODULE);
      new DataView(head.buffer).setUint32(8, body.text.length);
      return [head, latin1Bytes(body.text)];
    }
    case "auth-req":
    case "auth-ack":
    case "mfstart":
      return [];
  }
}

function gossipPart(entry: GossipEntry): Uint8Array {
  const bytes = new Uint8Array(GOSSIP_BYTES);
  const view = new DataView(bytes.buffer);
  writeLatin1(bytes, 0, entry.id);
  view.setUint32(40, entry.pingSent);
  view.setUint32(44, entry.pongReceived);
  writeLatin1(bytes, 48, entry.ip.slice(0, IP_BYTES - 1));
  view.setUint16(94, entry.port);
  view.setUint16(96, entry.busPort);
  view.setUint16(98, entry.flags);
  view.setUint16(100, entry.otherPort);
  return bytes;
}

/** In Redis's order. Names are zero-terminated. */
function extensionParts(extensions: Extensions): Uint8Array[] {
  const { hostname, nodename, forgotten, shardId } = extensions;
  const parts: Uint8Array[] = [];
  if (hostname !== "") parts.push(extension(EXTENSION_HOSTNAME, latin1Bytes(`${hostname}\0`)));
  if (nodename !== "") parts.push(extension(EXTENSION_NODENAME, latin1Bytes(`${nodename}\0`)));
  for (const { id, seconds } of forgotten) {
    parts.push(extension(EXTENSION_FORGOTTEN, latin1Bytes(id), u64Bytes(seconds)));
  }
  if (shardId !== "") parts.push(extension(EXTENSION_SHARD_ID, latin1Bytes(shardId)));
  return [...parts, ...clientParts(extensions.forClients)];
}

function clientParts({ ipv4, ipv6, tcpPort, tlsPort }: ClientAddress): Uint8Array[] {
  const u16 = (n: number): Uint8Array => Uint8Array.of(n >> 8, n);
  const parts: Uint8Array[] = [];
  if (ipv4 !== "") parts.push(extension(EXTENSION_CLIENT_IPV4, latin1Bytes(`${ipv4}\0`)));
  if (ipv6 !== "") parts.push(extension(EXTENSION_CLIENT_IPV6, latin1Bytes(`${ipv6}\0`)));
  if (tcpPort !== 0) parts.push(extension(EXTENSION_CLIENT_PORT, u16(tcpPort)));
  if (tlsPort !== 0) parts.push(extension(EXTENSION_CLIENT_TLS_PORT, u16(tlsPort)));
  return parts;
}

function extension(type: number, data: Uint8Array, more: Uint8Array = NOTHING): Uint8Array {
  const length = EXTENSION_HEAD_BYTES + Math.ceil((data.length + more.length) / 8) * 8;
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, length);
  view.setUint16(4, type);
  bytes.set(data, EXTENSION_HEAD_BYTES);
  bytes.set(more, EXTENSION_HEAD_BYTES + data.length);
  return bytes;
}

/** The text that begins at `at`, without the zeros after it. */
function text(bytes: Uint8Array, at: number, room: number): string {
  const limit = Math.min(at + room, bytes.length);
  let end = at;
  while (end < limit && bytes[end] !== 0) end++;
  return latin1(bytes, at, end);
}

/** Drops a name with blanks or commas, which would break the files and replies that list it. */
function fitting(name: string): string {
  return UNFIT.test(name) ? "" : name;
}

/** Loses precision at 2^53 and above. */
function readU64(view: DataView, at: number): number {
  return view.getUint32(at) * 0x100000000 + view.getUint32(at + 4);
}

function u64Bytes(n: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(8));
  writeU64(view, 0, n);
  return new Uint8Array(view.buffer);
}

function writeU64(view: DataView, at: number, n: number): void {
  view.setUint32(at, Math.floor(n / 0x100000000));
  view.setUint32(at + 4, n >>> 0);
}

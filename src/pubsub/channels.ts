/**
 * Publish and subscribe over all threads. A table in the side shard says how many clients of each
 * thread subscribe to a channel or pattern; who they are is known to their thread alone.
 *
 * PUBLISH counts the receivers and commits an event for each of their threads under one hold of the
 * side shard's lock. A thread takes its events under that lock before it changes a subscription. So
 * exactly the counted clients get the message.
 */

import type { Args } from "../base/args.ts";
import type { ByteRange, ViewedRange } from "../base/byte-range.ts";
import { latin1, latin1Bytes, writeLatin1 } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";
import { globMatch, globMatchRange } from "../base/glob.ts";
import {
  CHANNEL,
  type ChannelKind,
  type ChannelsHost,
  listeningBytes,
  PATTERN,
  SHARD_CHANNEL,
  type Subscriber,
} from "../commands/core/hosts/pubsub.ts";
import { isSentinelChannel } from "../commands/quorum/sentinel-port.ts";
import { rangeOf, type SideTables } from "../keyspace/tables/side-table.ts";
import { H_LISTENERS } from "../memory/layout.ts";
import { rowNode, type Topology } from "../topology/slot-map.ts";
import { type ClientEvents, EVENT_MESSAGE } from "./client-events.ts";
import { messageOf, packMessage, pushOf, splitMessage, unpackMessage } from "./messages.ts";

export type ChannelParts = {
  readonly thread: number;
  readonly threads: number;
  readonly control: Int32Array;
  readonly tables: SideTables;
  readonly events: ClientEvents;
  /** Null without shard owners. */
  topology(): Topology | null;
};

type Pattern = {
  readonly name: string;
  readonly glob: Uint8Array;
  readonly clients: ReadonlySet<Subscriber>;
};

export class Channels implements ChannelsHost {
  private readonly parts: ChannelParts;
  /** Clients of this thread, by kind and name. */
  private readonly clients: readonly Map<string, Set<Subscriber>>[] = [
    new Map(),
    new Map(),
    new Map(),
  ];
  /** The patterns of this thread's clients, encoded once. */
  private readonly patterns = new Map<string, Pattern>();
  private readonly receivers: Int32Array;

  constructor(parts: ChannelParts) {
    this.parts = parts;
    this.receivers = new Int32Array(parts.threads);
  }

  subscribe(client: Subscriber, kind: ChannelKind, name: string): boolean {
    const { control, events, tables, thread } = this.parts;
    const owners = this.parts.topology()?.nodes.length ?? 0;
    tables.lock();
    events.take();
    const range = named(name);
    const isAdded = tables.add(kind, range, thread, this.ownerOf(client, range), owners);
    if (isAdded && client.subscriptions.isEmpty) Atomics.add(control, H_LISTENERS, 1);
    tables.unlock();
    if (!isAdded) return false;
    const map = this.clients[kind]!;
    const there = map.get(name);
    if (there === undefined) {
      const clients = new Set([client]);
      map.set(name, clients);
      if (kind === PATTERN) this.patterns.set(name, { name, glob: latin1Bytes(name), clients });
    } else {
      there.add(client);
    }
    client.subscriptions.names[kind].add(name);
    client.subscriptions.bytes += listeningBytes(name);
    return true;
  }

  unsubscribe(client: Subscriber, kind: ChannelKind, name: string): void {
    if (!client.subscriptions.names[kind].has(name)) return;
    const { control, events, tables, thread } = this.parts;
    tables.lock();
    events.take();
    const range = named(name);
    tables.subtract(kind, range, thread, this.ownerOf(client, range));
    tables.unlock();
    client.subscriptions.delete(kind, name);
    client.subscriptions.bytes -= listeningBytes(name);
    const map = this.clients[kind]!;
    const there = map.get(name)!;
    there.delete(client);
    if (there.size === 0) map.delete(name);
    if (there.size === 0 && kind === PATTERN) this.patterns.delete(name);
    if (client.subscriptions.isEmpty) Atomics.sub(control, H_LISTENERS, 1);
  }

  /**
   * The one shard owner that counts a subscription, since cluster clients add up their counts:
   * that of the client's port, or else that of the name's slot.
   */
  private ownerOf({ ownerPort = -1 }: Subscriber, { source, start, end }: ByteRange): number {
    const topology = this.parts.topology();
    if (topology === null || ownerPort >= 0) return ownerPort;
    return rowNode(topology.slots[keySlot(source, start, end)]!);
  }

  leave(client: Subscriber): void {
    for (const kind of [CHANNEL, PATTERN, SHARD_CHANNEL] as const) {
      for (const name of [...client.subscriptions.names[kind]])
        this.unsubscribe(client, kind, name);
    }
  }

  get hasListeners(): boolean {
    return Atomics.load(this.parts.control, H_LISTENERS) !== 0;
  }

  publish(kind: ChannelKind, args: Args, isNested: boolean): number {
    if (!isNested && !this.hasListeners) return 0;
    const { events, tables } = this.parts;
    tables.lock();
    const receivers = this.post(kind, args.range(1), args.range(2), -1);
    if (isNested) events.beginPublishing();
    else events.commit();
    tables.unlock();
    return receivers;
  }

  /** Sends a message to all who want it. A key event has the `slot` of its key. */
  send(kind: ChannelKind, channel: Uint8Array, message: Uint8Array, slot = -1): void {
    const { tables } = this.parts;
    tables.lock();
    this.post(kind, rangeOf(channel), { source: message, start: 0, end: message.length }, slot);
    tables.unlock();
  }

  /** Adds an event for each thread with receivers, and counts those. The side shard is locked. */
  private post(kind: ChannelKind, channel: ViewedRange, message: ByteRange, slot: number): number {
    const { events, tables, threads } = this.parts;
    const { receivers } = this;
    receivers.fill(0);
    let total = 0;
    const count = (p: number): void => {
      for (let thread = 0; thread < threads; thread++) {
        const clients = tables.countOf(p, thread);
        receivers[thread] = receivers[thread]! + clients;
        total += clients;
      }
    };
    const p = tables.find(kind, channel);
    if (p !== 0) count(p);
    if (kind === CHANNEL) {
      tables.each(PATTERN, (row, pattern) => {
        if (globMatchRange(pattern, channel)) count(row);
      });
    }
    if (total > 0) {
      const bytes = packMessage(kind, channel, message, slot);
      for (let thread = 0; thread < threads; thread++)
        if (receivers[thread] !== 0) events.add(thread, EVENT_MESSAGE, 0, bytes);
    }
    return total;
  }

  /** A message for clients of this thread has come. */
  receive(bytes: Uint8Array): void {
    const { kind, slot, start, end } = unpackMessage(bytes);
    const name = latin1(bytes, start, end);
    const clients = this.clients[kind]!.get(name);
    if (clients !== undefined) push(clients, name, slot, bytes, null);
    if (kind !== CHANNEL) return;
    for (const pattern of this.patterns.values()) {
      if (globMatch(pattern.glob, bytes, start, end, false))
        push(pattern.clients, name, slot, bytes, pattern.name);
    }
  }

  /** Another node has these slots now, where clients are to subscribe to their shard channels. */
  leaveSlots(slots: ReadonlySet<number>): void {
    for (const [name, clients] of [...this.clients[SHARD_CHANNEL]!]) {
      const source = latin1Bytes(name);
      if (!slots.has(keySlot(source, 0, source.length))) continue;
      for (const client of [...clients]) {
        this.unsubscribe(client, SHARD_CHANNEL, name);
        const left = client.subscriptions.count(SHARD_CHANNEL);
        const bytes = pushOf(["sunsubscribe", source, left], client.proto);
        client.queuePush(bytes);
        client.subscriptionsChanged();
      }
    }
  }

  /** Messages are missing: nobody here may go on as if they were not. */
  lost(): void {
    const all = new Set<Subscriber>();
    for (const map of this.clients)
      for (const set of map.values()) for (const one of set) all.add(one);
    for (const client of all) client.closeForLoss();
  }

  subscribers(kind: ChannelKind, name: string, owner: number): number {
    const { tables, threads } = this.parts;
    let total = 0;
    tables.lock();
    const p = tables.find(kind, named(name));
    if (p !== 0 && owner >= 0) total = tables.ownerCountOf(p, owner);
    else if (p !== 0)
      for (let thread = 0; thread < threads; thread++) total += tables.countOf(p, thread);
    tables.unlock();
    return total;
  }

  active(kind: ChannelKind, owner: number, pattern: Uint8Array | null): string[] {
    const { tables } = this.parts;
    const names: string[] = [];
    tables.lock();
    tables.each(kind, (p, { source, start, end }) => {
      if (pattern !== null && !globMatch(pattern, source, start, end, false)) return;
      if (owner < 0 || tables.ownerCountOf(p, owner) > 0) names.push(latin1(source, start, end));
    });
    tables.unlock();
    return names;
  }

  count(kind: ChannelKind, owner: number): number {
    const { tables } = this.parts;
    tables.lock();
    let count = owner < 0 ? tables.count(kind) : 0;
    if (owner >= 0) tables.each(kind, (p) => (count += Number(tables.ownerCountOf(p, owner) > 0)));
    tables.unlock();
    return count;
  }
}

const shortName = { ...rangeOf(new Uint8Array(256)) };

/** Valid until the next call. */
function named(name: string): ViewedRange {
  if (name.length > shortName.source.length) return rangeOf(latin1Bytes(name));
  shortName.end = writeLatin1(shortName.source, 0, name);
  return shortName;
}

/** A longer message is not copied for each pattern that it matches. */
const COPIED_BYTES = 1 << 14;

/** Sends a message to many; both forms are written at most once. */
function push(
  clients: ReadonlySet<Subscriber>,
  channel: string,
  slot: number,
  packed: Uint8Array,
  pattern: string | null,
): void {
  const forms: (Uint8Array | undefined)[] = [];
  const parts = pattern !== null && packed.length > COPIED_BYTES ? splitMessage(packed) : null;
  for (const client of clients) {
    if (slot >= 0 && client.seesSlot?.(slot) === false) continue;
    if (client.isSentinel === true && !isSentinelChannel(channel)) continue;
    const bytes = (forms[client.proto] ??= messageOf(parts?.[0] ?? packed, pattern, client.proto));
    client.queuePush(bytes);
    if (parts !== null) client.queuePush(parts[1]);
  }
}

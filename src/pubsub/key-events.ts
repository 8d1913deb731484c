/**
 * Key events: what happened to a key, published on two channels as `notify-keyspace-events` asks.
 * They go out while the key's shard is locked, so in the order of the changes.
 */

import { latin1Bytes } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";
import { CHANNEL } from "../commands/pubsub/host.ts";
import type { ChangeListener } from "../keyspace/context.ts";
import type { Channels } from "./channels.ts";

/** Classes of events, as the directive names them, and the events of each. */
const EVENTS: Readonly<Record<string, string>> = {
  g: "del rename_from rename_to move_from move_to copy_to restore expire persist",
  $: "set setrange append incrby incrbyfloat setbit bitfield pfadd",
  l: "lpush rpush lpop rpop linsert lset lrem ltrim sortstore",
  s: "sadd srem spop sinterstore sunionstore sdiffstore",
  h: "hset hincrby hincrbyfloat hdel hexpire hpersist hexpired",
  z:
    "zadd zincr zrem zremrangebyscore zremrangebyrank zremrangebylex zpopmin zpopmax zdiffstore " +
    "zinterstore zunionstore zrangestore geosearchstore georadiusstore",
  t:
    "xadd xtrim xdel xsetid xgroup-create xgroup-createconsumer xgroup-delconsumer " +
    "xgroup-destroy xgroup-setid",
  x: "expired",
  e: "evicted",
  m: "keymiss",
  n: "new",
  o: "overwritten",
  c: "type_changed",
};

const CLASS_OF: ReadonlyMap<string, string> = new Map(
  Object.entries(EVENTS).flatMap(([name, events]) =>
    events.split(" ").map((event) => [event, name] as const),
  ),
);
/** What "A" stands for. */
const ALL = "g$lshzxetd";

export class KeyEvents implements ChangeListener {
  private readonly channels: Channels;
  private readonly classes: ReadonlySet<string>;

  /** `wanted` is the directive's value, with a "K" or an "E" in it. */
  constructor(channels: Channels, wanted: string) {
    this.channels = channels;
    this.classes = new Set(wanted.replace("A", ALL));
  }

  changed(
    database: number,
    event: string,
    source: Uint8Array,
    start: number,
    end: number,
    also: string,
  ): void {
    this.publish(database, event, source, start, end);
    if (also !== "") this.publish(database, also, source, start, end);
  }

  private publish(
    database: number,
    event: string,
    source: Uint8Array,
    start: number,
    end: number,
  ): void {
    const { channels, classes } = this;
    if (!classes.has(CLASS_OF.get(event) ?? "") || !channels.hasListeners) return;
    const key = source.slice(start, end);
    const slot = keySlot(source, start, end);
    const name = latin1Bytes(event);
    if (classes.has("K")) {
      const head = latin1Bytes(`__keyspace@${database}__:`);
      const channel = new Uint8Array(head.length + key.length);
      channel.set(head);
      channel.set(key, head.length);
      channels.send(CHANNEL, channel, name, slot);
    }
    if (classes.has("E")) {
      channels.send(CHANNEL, latin1Bytes(`__keyevent@${database}__:${event}`), key, slot);
    }
  }
}

/**
 * Key events: what happened to a key, published on the channels that `notify-keyspace-events` asks
 * for. Subkey events also name the fields of a hash.
 * They go out while the key's shard is locked, so in the order of the changes.
 */

import { latin1, latin1Bytes } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";
import { CHANNEL } from "../commands/core/hosts/pubsub.ts";
import type { ChangeListener } from "../keyspace/hooks.ts";
import type { HiddenSlots } from "../keyspace/tables/hidden-slots.ts";
import { isCopyName } from "../keyspace/watch/copy-name.ts";
import { TEXT_BYTES_MAX } from "../limits.ts";
import type { Channels } from "./channels.ts";

/** Classes of events, as the directive names them, and the events of each. */
const EVENTS: Readonly<Record<string, string>> = {
  g: "del rename_from rename_to move_from move_to copy_to restore expire persist ts.incrby ts.decrby",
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
  a: "arset armset arinsert arring arseek ardel ardelrange",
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

/** The events of modules have their prefix, as in "json.set". */
function classOf(event: string): string {
  return CLASS_OF.get(event) ?? (event.includes(".") ? "d" : "");
}

/** What "A" stands for. */
const ALL = "g$lshzxetda";
const NEWLINE = 10;
/** The most that `counted` and a comma add to a name. */
const COUNT_BYTES = 12;

/** Bytes after their length: the form of names in subkey events. */
function counted(bytes: Uint8Array): string {
  return `${bytes.length}:${latin1(bytes, 0, bytes.length)}`;
}

export type EventSource = { readonly hiddenSlots: HiddenSlots; readonly isScratch: boolean };

export class KeyEvents implements ChangeListener {
  private readonly channels: Channels;
  private readonly store: EventSource;
  private readonly classes: ReadonlySet<string>;
  private readonly wantsFields: boolean;
  /** The fields of the change of a hash that is under way, and a bound on the size of their list. */
  private readonly fields: Uint8Array[] = [];
  private fieldBytes = 0;

  /** `wanted` is the directive's value, which names at least one kind of channel. */
  constructor(channels: Channels, wanted: string, store: EventSource) {
    this.channels = channels;
    this.store = store;
    this.classes = new Set(wanted.replace("A", ALL));
    this.wantsFields = this.classes.has("h") && /[STIV]/.test(wanted);
  }

  field(source: Uint8Array, start: number, end: number): void {
    if (!this.wantsFields || !this.channels.hasListeners) return;
    this.fieldBytes += end - start + COUNT_BYTES;
    if (this.fieldBytes <= TEXT_BYTES_MAX)
      this.fields.push(new Uint8Array(source.subarray(start, end)));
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
    if (this.fieldBytes === 0 || CLASS_OF.get(event) !== "h") return;
    this.fields.length = 0;
    this.fieldBytes = 0;
  }

  private publish(
    database: number,
    event: string,
    source: Uint8Array,
    start: number,
    end: number,
  ): void {
    const { channels, classes } = this;
    if (!classes.has(classOf(event)) || !channels.hasListeners) return;
    const slot = keySlot(source, start, end);
    if (this.store.isScratch || this.store.hiddenSlots.has(slot)) return;
    if (isCopyName(source, start, end)) return;
    const key = source.slice(start, end);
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
    const hasFields = this.fields.length > 0 && CLASS_OF.get(event) === "h";
    if (hasFields && key.length + this.fieldBytes <= TEXT_BYTES_MAX) {
      this.publishFields(database, event, key, slot);
    }
  }

  private publishFields(database: number, event: string, key: Uint8Array, slot: number): void {
    const { channels, classes, fields } = this;
    const send = (kind: string, rest: string, message: string): void => {
      const channel = latin1Bytes(`__subkey${kind}@${database}__:${rest}`);
      channels.send(CHANNEL, channel, latin1Bytes(message), slot);
    };
    const name = latin1(key, 0, key.length);
    const list = fields.map(counted).join(",");
    if (classes.has("S")) send("space", name, `${event}|${list}`);
    if (classes.has("T")) send("event", event, `${counted(key)}|${list}`);
    // A newline ends the key in these channels, so a key that contains one has none.
    if (classes.has("I") && !key.includes(NEWLINE)) {
      for (const field of fields) {
        send("spaceitem", `${name}\n${latin1(field, 0, field.length)}`, event);
      }
    }
    if (classes.has("V")) send("spaceevent", `${event}|${name}`, list);
  }
}

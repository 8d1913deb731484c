/** Commands on groups of streams and their consumers, as methods. */
import { checkOptions, optionKinds } from "../checks.ts";
import { commandName } from "../request.ts";
import type { Text, Word } from "../types.ts";
import {
  type BufferFields,
  type CountOption,
  countWords,
  type DeletePolicy,
  entryOf,
  type RawEntry,
  type StreamEntry,
  type StreamIds,
  StreamMethods,
  streamsOf,
  streamWords,
  type TextFields,
} from "./stream.ts";

const XACK = commandName("XACK");
const XACKDEL = commandName("XACKDEL");
const XAUTOCLAIM = commandName("XAUTOCLAIM");
const XCLAIM = commandName("XCLAIM");
const XGROUP = commandName("XGROUP");
const XINFO = commandName("XINFO");
const XPENDING = commandName("XPENDING");
const XREADGROUP = commandName("XREADGROUP");

const CREATE_OPTIONS = optionKinds(["ENTRIESREAD"], ["MKSTREAM"]);
const READ_OPTIONS = optionKinds(["COUNT"], ["NOACK"]);
const PENDING_OPTIONS = optionKinds(["START", "END", "COUNT", "IDLE", "CONSUMER"], []);
const CLAIM_OPTIONS = optionKinds(["IDLE", "TIME", "RETRYCOUNT", "LASTID"], ["FORCE"]);
const PENDING_COUNT = 100;

export type XgroupCreateOptions = {
  /** Make the stream if it is not there. */
  MKSTREAM?: boolean | undefined;
  /** How many entries the group has read. */
  ENTRIESREAD?: number | undefined;
};

export type XreadgroupOptions = CountOption & {
  /** What is read counts as acknowledged. */
  NOACK?: boolean | undefined;
};

export type XpendingOptions = CountOption & {
  /** The first and the last ID, all if not said. */
  START?: string | undefined;
  END?: string | undefined;
  /** Only those that were delivered no later than so many milliseconds ago. */
  IDLE?: number | undefined;
  /** Only those of this consumer. */
  CONSUMER?: Text | undefined;
};

export type XclaimOptions = {
  /** Count them as delivered so many milliseconds ago, or at this unix time. */
  IDLE?: number | undefined;
  TIME?: number | undefined;
  /** Count them as delivered so often. */
  RETRYCOUNT?: number | undefined;
  /** Also entries that are not pending. */
  FORCE?: boolean | undefined;
  /** The group has got entries up to this one. */
  LASTID?: string | undefined;
};

/** How many entries are pending: all, and by consumer. */
export type PendingSummary = {
  count: number;
  firstId: string | null;
  lastId: string | null;
  consumers: Map<string, number>;
};

export type PendingEntry = { id: string; consumer: string; idleMs: number; deliveries: number };

export type ClaimedEntries<Entry> = {
  /** Where to go on, "0-0" at the end. */
  next: string;
  entries: Entry[];
  /** Entries that were deleted, and are not pending any more. */
  deletedIds: string[];
};

export type StreamInfo = {
  length: number;
  lastId: string;
  firstId: string;
  /** The greatest ID that was deleted, "0-0" if none was. */
  maxDeletedId: string;
  /** How many there ever were. */
  entriesAdded: number;
  groups: number;
};

export type GroupInfo = {
  name: string;
  consumers: number;
  pending: number;
  lastId: string;
  /** Null where nothing tells. */
  entriesRead: number | null;
  lag: number | null;
};

export type ConsumerInfo = {
  name: string;
  pending: number;
  /** Since it asked for something. */
  idleMs: number;
  /** Since it got something, -1 if it never did. */
  inactiveMs: number;
};

export class StreamGroupMethods extends StreamMethods {
  /** Makes a group that gets entries behind an ID, "$" being the last one. */
  xgroupCreate(key: Text, group: Text, id: string, options: XgroupCreateOptions = {}): "OK" {
    checkOptions(options, CREATE_OPTIONS, 'xgroupCreate(key, group, "$", { MKSTREAM: true })');
    const words: Word[] = ["CREATE", key, group, id];
    if (options.MKSTREAM === true) words.push("MKSTREAM");
    if (options.ENTRIESREAD !== undefined) words.push("ENTRIESREAD", options.ENTRIESREAD);
    return this.caller.reply(XGROUP, false, words) as "OK";
  }

  /** Says which entry the group got last. */
  xgroupSetid(key: Text, group: Text, id: string): "OK" {
    return this.caller.reply(XGROUP, false, ["SETID", key, group, id]) as "OK";
  }

  /** False if there is no such group. */
  xgroupDestroy(key: Text, group: Text): boolean {
    return this.caller.integer(XGROUP, "DESTROY", key, group) === 1;
  }

  /** False if the consumer is there already. */
  xgroupCreateconsumer(key: Text, group: Text, consumer: Text): boolean {
    return this.caller.integer(XGROUP, "CREATECONSUMER", key, group, consumer) === 1;
  }

  /** How many pending entries went with the consumer. */
  xgroupDelconsumer(key: Text, group: Text, consumer: Text): number {
    return this.caller.integer(XGROUP, "DELCONSUMER", key, group, consumer) as number;
  }

  /**
   * Entries for a consumer, by key: new ones for the ID ">", else those that it got behind that ID and
   * has not acknowledged.
   */
  xreadgroup(
    group: Text,
    consumer: Text,
    ids: StreamIds,
    options: XreadgroupOptions = {},
  ): Map<string, StreamEntry<TextFields | null>[]> {
    return this.readForConsumer(false, group, consumer, ids, options);
  }

  xreadgroupBuffer(
    group: Text,
    consumer: Text,
    ids: StreamIds,
    options: XreadgroupOptions = {},
  ): Map<string, StreamEntry<BufferFields | null>[]> {
    return this.readForConsumer(true, group, consumer, ids, options);
  }

  /** @internal */
  private readForConsumer<Fields>(
    asBuffers: boolean,
    group: Text,
    consumer: Text,
    ids: StreamIds,
    options: XreadgroupOptions,
  ): Map<string, StreamEntry<Fields>[]> {
    checkOptions(options, READ_OPTIONS, 'xreadgroup(group, consumer, { key: ">" }, { COUNT: 10 })');
    const words: Word[] = ["GROUP", group, consumer];
    if (options.COUNT !== undefined) words.push("COUNT", options.COUNT);
    if (options.NOACK === true) words.push("NOACK");
    words.push(...streamWords(ids));
    const reply = this.caller.reply(XREADGROUP, asBuffers, words);
    return streamsOf<Fields>(reply as Map<string | Buffer, RawEntry[]> | null, asBuffers);
  }

  /** A consumer is done with entries; how many of them were pending. */
  xack(key: Text, group: Text, ...ids: string[]): number {
    return this.caller.integer(XACK, key, group, ...ids) as number;
  }

  /** Acknowledges entries and deletes them. As `xdelex`, with -1 for one that is not pending. */
  xackdel(key: Text, group: Text, policy: DeletePolicy, ...ids: string[]): number[] {
    const words = [key, group, policy, "IDS", ids.length, ...ids];
    return this.caller.reply(XACKDEL, false, words) as number[];
  }

  /** How many entries consumers have not acknowledged. */
  xpending(key: Text, group: Text): PendingSummary {
    const [count, firstId, lastId, consumers] = this.caller.reply(XPENDING, false, [
      key,
      group,
    ]) as [number, string | null, string | null, [string, string][] | null];
    const counts = (consumers ?? []).map(([name, n]) => [name, Number(n)] as const);
    return { count, firstId, lastId, consumers: new Map(counts) };
  }

  /** These entries, the first 100 if COUNT does not say another number. */
  xpendingRange(key: Text, group: Text, options: XpendingOptions = {}): PendingEntry[] {
    checkOptions(options, PENDING_OPTIONS, "xpendingRange(key, group, { COUNT: 10 })");
    const { CONSUMER, COUNT = PENDING_COUNT, END = "+", IDLE, START = "-" } = options;
    const words: Word[] = [key, group];
    if (IDLE !== undefined) words.push("IDLE", IDLE);
    words.push(START, END, COUNT);
    if (CONSUMER !== undefined) words.push(CONSUMER);
    const entries = this.caller.reply(XPENDING, false, words) as [string, string, number, number][];
    return entries.map(([id, consumer, idleMs, deliveries]) => {
      return { id, consumer, idleMs, deliveries };
    });
  }

  /** Gives a consumer pending entries that were delivered no later than so long ago. */
  xclaim(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    ids: readonly string[],
    options: XclaimOptions = {},
  ): StreamEntry<TextFields>[] {
    const words = [key, group, consumer, minIdleMs, ...ids, ...claimWords(options)];
    const entries = this.caller.reply(XCLAIM, false, words) as RawEntry[];
    return entries.map((entry) => entryOf<TextFields>(entry, false));
  }

  /** As `xclaim`, but it is no delivery; their IDs. */
  xclaimJustid(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    ids: readonly string[],
    options: XclaimOptions = {},
  ): string[] {
    const words = [key, group, consumer, minIdleMs, ...ids, ...claimWords(options), "JUSTID"];
    return this.caller.reply(XCLAIM, false, words) as string[];
  }

  /** As `xclaim`, for entries from `start` on, 100 if COUNT does not say another number. */
  xautoclaim(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    start = "0-0",
    options: CountOption = {},
  ): ClaimedEntries<StreamEntry<TextFields>> {
    const words = [
      ...countWords(options, 'xautoclaim(key, group, consumer, 0, "0-0", { COUNT: 9 })'),
    ];
    const [next, entries, deletedIds] = this.caller.reply(XAUTOCLAIM, false, [
      ...[key, group, consumer, minIdleMs, start],
      ...words,
    ]) as [string, RawEntry[], string[]];
    const claimed = entries.map((entry) => entryOf<TextFields>(entry, false));
    return { next, entries: claimed, deletedIds };
  }

  /** As `xautoclaim`, but it is no delivery; their IDs. */
  xautoclaimJustid(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    start = "0-0",
    options: CountOption = {},
  ): ClaimedEntries<string> {
    const words = [
      ...countWords(options, 'xautoclaimJustid(key, group, consumer, 0, "0-0", { COUNT: 9 })'),
    ];
    const [next, entries, deletedIds] = this.caller.reply(XAUTOCLAIM, false, [
      ...[key, group, consumer, minIdleMs, start],
      ...words,
      "JUSTID",
    ]) as [string, string[], string[]];
    return { next, entries, deletedIds };
  }

  xinfoStream(key: Text): StreamInfo {
    const info = this.caller.reply(XINFO, false, ["STREAM", key]) as Map<string, unknown>;
    return {
      length: info.get("length") as number,
      lastId: info.get("last-generated-id") as string,
      firstId: info.get("recorded-first-entry-id") as string,
      maxDeletedId: info.get("max-deleted-entry-id") as string,
      entriesAdded: info.get("entries-added") as number,
      groups: info.get("groups") as number,
    };
  }

  xinfoGroups(key: Text): GroupInfo[] {
    const groups = this.caller.reply(XINFO, false, ["GROUPS", key]) as Map<string, unknown>[];
    return groups.map((info) => ({
      name: info.get("name") as string,
      consumers: info.get("consumers") as number,
      pending: info.get("pending") as number,
      lastId: info.get("last-delivered-id") as string,
      entriesRead: info.get("entries-read") as number | null,
      lag: info.get("lag") as number | null,
    }));
  }

  xinfoConsumers(key: Text, group: Text): ConsumerInfo[] {
    const words = ["CONSUMERS", key, group];
    const consumers = this.caller.reply(XINFO, false, words) as Map<string, unknown>[];
    return consumers.map((info) => ({
      name: info.get("name") as string,
      pending: info.get("pending") as number,
      idleMs: info.get("idle") as number,
      inactiveMs: info.get("inactive") as number,
    }));
  }
}

function claimWords(options: XclaimOptions): Word[] {
  checkOptions(options, CLAIM_OPTIONS, 'xclaim(key, group, consumer, 0, ["5-1"], { FORCE: true })');
  const words: Word[] = options.FORCE === true ? ["FORCE"] : [];
  for (const name of ["IDLE", "TIME", "RETRYCOUNT", "LASTID"] as const) {
    const value = options[name];
    if (value !== undefined) words.push(name, value);
  }
  return words;
}

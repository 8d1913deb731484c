/** Methods for the consumer groups of streams. */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import {
  type BufferFields,
  type CountOption,
  countWords,
  type DeletePolicy,
  entriesOf,
  type RawEntry,
  type RawStreams,
  type StreamEntry,
  type StreamIds,
  streamsOf,
  streamWords,
  type TextFields,
} from "./stream.ts";
import { countedList, listOf, type Many, type Text, type Word } from "./words.ts";

const CREATE_OPTIONS = optionKinds(["ENTRIESREAD"], ["MKSTREAM"]);
const READ_OPTIONS = optionKinds(["COUNT", "CLAIM"], ["NOACK"]);
const NACK_OPTIONS = optionKinds(["RETRYCOUNT"], ["FORCE"]);
const PENDING_OPTIONS = optionKinds(["START", "END", "COUNT", "IDLE", "CONSUMER"], []);
const CLAIM_OPTIONS = optionKinds(["IDLE", "TIME", "RETRYCOUNT", "LASTID"], ["FORCE"]);
const PENDING_COUNT = 100;

export type XgroupCreateOptions = {
  /** Create the stream if it is missing. */
  MKSTREAM?: boolean | undefined;
  /** How many entries the group has read. */
  ENTRIESREAD?: number | undefined;
};

export type XreadgroupOptions = CountOption & {
  /** Treat the entries as acknowledged once they are read. */
  NOACK?: boolean | undefined;
  /** First claim entries that were released, or have been idle for this many milliseconds. */
  CLAIM?: number | undefined;
};

/** SILENT decrements the delivery count, FAIL keeps it, and FATAL sets it to the maximum. */
export type NackMode = "SILENT" | "FAIL" | "FATAL";

export type XnackOptions = Pick<XclaimOptions, "RETRYCOUNT" | "FORCE">;

export type XpendingOptions = CountOption & {
  /** START and END limit the range of IDs; by default there is no limit. */
  START?: string | undefined;
  END?: string | undefined;
  /** Only entries that have been idle for at least this many milliseconds. */
  IDLE?: number | undefined;
  /** Only this consumer's entries. */
  CONSUMER?: Text | undefined;
};

export type XclaimOptions = {
  /** Set the idle time in milliseconds. TIME sets the last delivery as a Unix time instead. */
  IDLE?: number | undefined;
  TIME?: number | undefined;
  /** Set the delivery count. */
  RETRYCOUNT?: number | undefined;
  /** Include entries that are not pending. */
  FORCE?: boolean | undefined;
  /** Advance the group's last delivered ID to this one. */
  LASTID?: string | undefined;
};

/** The number of pending entries, in total and for each consumer. */
export type PendingSummary = {
  count: number;
  firstId: string | null;
  lastId: string | null;
  consumers: Map<string, number>;
};

export type PendingEntry = { id: string; consumer: string; idleMs: number; deliveries: number };

export type ClaimedEntries<Entry> = {
  /** The `start` for the next call, or "0-0" at the end. */
  next: string;
  entries: Entry[];
  /** Entries that had been deleted from the stream, and were dropped from the pending list. */
  deletedIds: string[];
};

export type StreamInfo = {
  length: number;
  lastId: string;
  firstId: string;
  /** The greatest ID that was deleted, "0-0" if none was. */
  maxDeletedId: string;
  /** The number of entries ever added. */
  entriesAdded: number;
  groups: number;
};

export type GroupInfo = {
  name: string;
  consumers: number;
  pending: number;
  lastId: string;
  /** Null if it cannot be determined, as is `lag`. */
  entriesRead: number | null;
  lag: number | null;
};

export type ConsumerInfo = {
  name: string;
  pending: number;
  /** Milliseconds since the consumer last tried to read or claim. */
  idleMs: number;
  /** Milliseconds since it last received an entry, or -1 if it never has. */
  inactiveMs: number;
};

type Info = Map<string, unknown>;

export interface StreamGroupMethods {
  /** Creates a consumer group that reads the entries after `id`. "$" is the stream's last ID. */
  xgroupCreate(key: Text, group: Text, id: string, options?: XgroupCreateOptions): "OK";

  /** Sets the group's last delivered ID. */
  xgroupSetid(key: Text, group: Text, id: string): "OK";

  /** Deletes a group. Returns false if it does not exist. */
  xgroupDestroy(key: Text, group: Text): boolean;

  /** Creates a consumer. Returns false if it already exists. */
  xgroupCreateconsumer(key: Text, group: Text, consumer: Text): boolean;

  /** Deletes a consumer, and returns how many pending entries it had. */
  xgroupDelconsumer(key: Text, group: Text, consumer: Text): number;

  /**
   * Reads entries as a consumer, and returns them by key. The ID ">" reads new entries. Any other
   * ID reads the consumer's pending entries after that ID.
   */
  xreadgroup(
    group: Text,
    consumer: Text,
    ids: StreamIds,
    options?: XreadgroupOptions,
  ): Map<string, StreamEntry<TextFields | null>[]>;

  xreadgroupBuffer(
    group: Text,
    consumer: Text,
    ids: StreamIds,
    options?: XreadgroupOptions,
  ): Map<string, StreamEntry<BufferFields | null>[]>;

  /** Acknowledges entries, and returns how many were pending. */
  xack(key: Text, group: Text, ...ids: Many<string>): number;

  /** Acknowledges and deletes entries. Returns the codes of `xdelex`, with -1 for not pending. */
  xackdel(key: Text, group: Text, policy: DeletePolicy, ...ids: Many<string>): number[];

  /** Releases pending entries, so that any consumer can claim them at once. Returns how many. */
  xnack(
    key: Text,
    group: Text,
    mode: NackMode,
    ids: readonly string[],
    options?: XnackOptions,
  ): number;

  /** Returns a summary of the entries that were delivered but not acknowledged. */
  xpending(key: Text, group: Text): PendingSummary;

  /** Returns up to COUNT pending entries; 100 by default. */
  xpendingRange(key: Text, group: Text, options?: XpendingOptions): PendingEntry[];

  /** Transfers pending entries idle for at least `minIdleMs` to `consumer`, and returns them. */
  xclaim(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    ids: readonly string[],
    options?: XclaimOptions,
  ): StreamEntry<TextFields>[];

  /** Like `xclaim`, but returns only IDs, and does not increment the delivery count. */
  xclaimJustid(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    ids: readonly string[],
    options?: XclaimOptions,
  ): string[];

  /** Like `xclaim`, for up to COUNT entries (default 100) from `start` (default "0-0"). */
  xautoclaim(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    start?: string,
    options?: CountOption,
  ): ClaimedEntries<StreamEntry<TextFields>>;

  /** Like `xautoclaim`, but returns only IDs, and does not increment the delivery count. */
  xautoclaimJustid(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    start?: string,
    options?: CountOption,
  ): ClaimedEntries<string>;

  /** Returns a stream's length, IDs and counters. */
  xinfoStream(key: Text): StreamInfo;

  /** Returns the consumer groups of a stream. */
  xinfoGroups(key: Text): GroupInfo[];

  /** Returns the consumers of a group. */
  xinfoConsumers(key: Text, group: Text): ConsumerInfo[];
}

export const STREAM_GROUP_CODECS: Codecs<StreamGroupMethods> = {
  xgroupCreate: asText("XGROUP", (key, group, id, options = {}) => {
    checkOptions(options, CREATE_OPTIONS, 'xgroupCreate(key, group, "$", { MKSTREAM: true })');
    const words: Word[] = ["CREATE", key, group, id];
    if (options.MKSTREAM === true) words.push("MKSTREAM");
    if (options.ENTRIESREAD !== undefined) words.push("ENTRIESREAD", options.ENTRIESREAD);
    return words;
  }),
  xgroupSetid: asText("XGROUP", (key, group, id) => ["SETID", key, group, id]),
  xgroupDestroy: asText("XGROUP", (key, group) => ["DESTROY", key, group], isOne),
  xgroupCreateconsumer: asText(
    "XGROUP",
    (key, group, consumer) => ["CREATECONSUMER", key, group, consumer],
    isOne,
  ),
  xgroupDelconsumer: asText("XGROUP", (key, group, consumer) => [
    "DELCONSUMER",
    key,
    group,
    consumer,
  ]),
  xreadgroup: asText("XREADGROUP", readGroupWords, (reply: RawStreams) =>
    streamsOf<TextFields | null>(reply, false),
  ),
  xreadgroupBuffer: asBytes("XREADGROUP", readGroupWords, (reply: RawStreams) =>
    streamsOf<BufferFields | null>(reply, true),
  ),
  xack: asText("XACK", (key, group, ...ids) => [key, group, ...listOf(ids)]),
  xackdel: asText("XACKDEL", (key, group, policy, ...ids) => [
    key,
    group,
    policy,
    "IDS",
    ...countedList(listOf(ids)),
  ]),
  xnack: asText("XNACK", (key, group, mode, ids, options = {}) => {
    checkOptions(options, NACK_OPTIONS, 'xnack(key, group, "FAIL", ["5-1"], { FORCE: true })');
    return [key, group, mode, "IDS", ...countedList(ids), ...claimWords(options)];
  }),
  xpending: asText(
    "XPENDING",
    (key, group) => [key, group],
    ([count, firstId, lastId, consumers]: [
      number,
      string | null,
      string | null,
      [string, string][] | null,
    ]) => ({
      count,
      firstId,
      lastId,
      consumers: new Map(consumers?.map(([name, n]) => [name, Number(n)])),
    }),
  ),
  xpendingRange: asText("XPENDING", pendingWords, (entries: [string, string, number, number][]) =>
    entries.map(([id, consumer, idleMs, deliveries]) => ({
      id,
      consumer,
      idleMs,
      deliveries: Number(deliveries),
    })),
  ),
  xclaim: asText(
    "XCLAIM",
    (key, group, consumer, minIdleMs, ids, options = {}) => [
      key,
      group,
      consumer,
      minIdleMs,
      ...ids,
      ...claimWords(options),
    ],
    (reply: RawEntry[]) => entriesOf<TextFields>(reply, false),
  ),
  xclaimJustid: asText("XCLAIM", (key, group, consumer, minIdleMs, ids, options = {}) => [
    key,
    group,
    consumer,
    minIdleMs,
    ...ids,
    ...claimWords(options),
    "JUSTID",
  ]),
  xautoclaim: asText(
    "XAUTOCLAIM",
    (key, group, consumer, minIdleMs, start = "0-0", options = {}) => [
      ...[key, group, consumer, minIdleMs, start],
      ...countWords(options, 'xautoclaim(key, group, consumer, 0, "0-0", { COUNT: 9 })'),
    ],
    ([next, entries, deletedIds]: [string, RawEntry[], string[]]) => ({
      next,
      entries: entriesOf<TextFields>(entries, false),
      deletedIds,
    }),
  ),
  xautoclaimJustid: asText(
    "XAUTOCLAIM",
    (key, group, consumer, minIdleMs, start = "0-0", options = {}) => [
      ...[key, group, consumer, minIdleMs, start],
      ...countWords(options, 'xautoclaimJustid(key, group, consumer, 0, "0-0", { COUNT: 9 })'),
      "JUSTID",
    ],
    ([next, entries, deletedIds]: [string, string[], string[]]) => ({ next, entries, deletedIds }),
  ),
  xinfoStream: asText(
    "XINFO",
    (key) => ["STREAM", key],
    (info: Info) => ({
      length: info.get("length") as number,
      lastId: info.get("last-generated-id") as string,
      firstId: info.get("recorded-first-entry-id") as string,
      maxDeletedId: info.get("max-deleted-entry-id") as string,
      entriesAdded: info.get("entries-added") as number,
      groups: info.get("groups") as number,
    }),
  ),
  xinfoGroups: asText(
    "XINFO",
    (key) => ["GROUPS", key],
    (groups: Info[]) =>
      groups.map((info) => ({
        name: info.get("name") as string,
        consumers: info.get("consumers") as number,
        pending: info.get("pending") as number,
        lastId: info.get("last-delivered-id") as string,
        entriesRead: info.get("entries-read") as number | null,
        lag: info.get("lag") as number | null,
      })),
  ),
  xinfoConsumers: asText(
    "XINFO",
    (key, group) => ["CONSUMERS", key, group],
    (consumers: Info[]) =>
      consumers.map((info) => ({
        name: info.get("name") as string,
        pending: info.get("pending") as number,
        idleMs: info.get("idle") as number,
        inactiveMs: info.get("inactive") as number,
      })),
  ),
};

function claimWords(options: XclaimOptions): Word[] {
  checkOptions(options, CLAIM_OPTIONS, 'xclaim(key, group, consumer, 0, ["5-1"], { FORCE: true })');
  const words: Word[] = options.FORCE === true ? ["FORCE"] : [];
  for (const name of ["IDLE", "TIME", "RETRYCOUNT", "LASTID"] as const) {
    const value = options[name];
    if (value !== undefined) words.push(name, value);
  }
  return words;
}

function readGroupWords(
  group: Text,
  consumer: Text,
  ids: StreamIds,
  options: XreadgroupOptions = {},
): Word[] {
  checkOptions(options, READ_OPTIONS, 'xreadgroup(group, consumer, { key: ">" }, { COUNT: 10 })');
  const words: Word[] = ["GROUP", group, consumer];
  if (options.COUNT !== undefined) words.push("COUNT", options.COUNT);
  if (options.CLAIM !== undefined) words.push("CLAIM", options.CLAIM);
  if (options.NOACK === true) words.push("NOACK");
  return [...words, ...streamWords(ids)];
}

function pendingWords(key: Text, group: Text, options: XpendingOptions = {}): Word[] {
  checkOptions(options, PENDING_OPTIONS, "xpendingRange(key, group, { COUNT: 10 })");
  const { CONSUMER, COUNT = PENDING_COUNT, END = "+", IDLE, START = "-" } = options;
  const words: Word[] = [key, group];
  if (IDLE !== undefined) words.push("IDLE", IDLE);
  words.push(START, END, COUNT);
  if (CONSUMER !== undefined) words.push(CONSUMER);
  return words;
}

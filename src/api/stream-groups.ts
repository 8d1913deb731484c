/** Commands on groups of streams and their consumers, as methods. */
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
import type { Text, Word } from "./words.ts";

const CREATE_OPTIONS = optionKinds(["ENTRIESREAD"], ["MKSTREAM"]);
const READ_OPTIONS = optionKinds(["COUNT", "CLAIM"], ["NOACK"]);
const NACK_OPTIONS = optionKinds(["RETRYCOUNT"], ["FORCE"]);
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
  /** First take the entries that were released, or are idle for so many milliseconds. */
  CLAIM?: number | undefined;
};

/** The number of deliveries goes down by one, stays, or becomes the largest there is. */
export type NackMode = "SILENT" | "FAIL" | "FATAL";

export type XnackOptions = Pick<XclaimOptions, "RETRYCOUNT" | "FORCE">;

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

type Info = Map<string, unknown>;

export interface StreamGroupMethods {
  /** Makes a group that gets entries after an ID, "$" being the last one. */
  xgroupCreate(key: Text, group: Text, id: string, options?: XgroupCreateOptions): "OK";

  /** Says which entry the group got last. */
  xgroupSetid(key: Text, group: Text, id: string): "OK";

  /** False if there is no such group. */
  xgroupDestroy(key: Text, group: Text): boolean;

  /** False if the consumer is there already. */
  xgroupCreateconsumer(key: Text, group: Text, consumer: Text): boolean;

  /** How many pending entries went with the consumer. */
  xgroupDelconsumer(key: Text, group: Text, consumer: Text): number;

  /**
   * Entries for a consumer, by key: new ones for the ID ">", else those that it got after that ID
   * and has not acknowledged.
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

  /** A consumer is done with entries; how many of them were pending. */
  xack(key: Text, group: Text, ...ids: string[]): number;

  /** Acknowledges entries and deletes them. As `xdelex`, with -1 for one that is not pending. */
  xackdel(key: Text, group: Text, policy: DeletePolicy, ...ids: string[]): number[];

  /** Releases pending entries, so that any consumer can claim them at once; how many. */
  xnack(
    key: Text,
    group: Text,
    mode: NackMode,
    ids: readonly string[],
    options?: XnackOptions,
  ): number;

  /** How many entries consumers have not acknowledged. */
  xpending(key: Text, group: Text): PendingSummary;

  /** These entries, the first 100 if COUNT does not say another number. */
  xpendingRange(key: Text, group: Text, options?: XpendingOptions): PendingEntry[];

  /** Gives a consumer pending entries that were delivered no later than so long ago. */
  xclaim(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    ids: readonly string[],
    options?: XclaimOptions,
  ): StreamEntry<TextFields>[];

  /** As `xclaim`, but it is no delivery; their IDs. */
  xclaimJustid(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    ids: readonly string[],
    options?: XclaimOptions,
  ): string[];

  /**
   * As `xclaim`, for entries from `start` on, 100 if COUNT does not say another number. Default:
   * `start` "0-0".
   */
  xautoclaim(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    start?: string,
    options?: CountOption,
  ): ClaimedEntries<StreamEntry<TextFields>>;

  /** As `xautoclaim`, but it is no delivery; their IDs. Default: `start` "0-0". */
  xautoclaimJustid(
    key: Text,
    group: Text,
    consumer: Text,
    minIdleMs: number,
    start?: string,
    options?: CountOption,
  ): ClaimedEntries<string>;

  xinfoStream(key: Text): StreamInfo;

  xinfoGroups(key: Text): GroupInfo[];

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
  xack: asText("XACK", (key, group, ...ids) => [key, group, ...ids]),
  xackdel: asText("XACKDEL", (key, group, policy, ...ids) => [
    key,
    group,
    policy,
    "IDS",
    ids.length,
    ...ids,
  ]),
  xnack: asText("XNACK", (key, group, mode, ids, options = {}) => {
    checkOptions(options, NACK_OPTIONS, 'xnack(key, group, "FAIL", ["5-1"], { FORCE: true })');
    return [key, group, mode, "IDS", ids.length, ...ids, ...claimWords(options)];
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

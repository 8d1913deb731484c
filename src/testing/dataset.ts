/**
 * Data on its way between snapshots and servers. It travels as commands, so that replicas, the
 * append-only file and waiting clients learn of it, and so that each key can go to its own node.
 */

import { StoreError } from "../api/errors.ts";
import type { Text } from "../api/words.ts";
import { toBinary } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";
import { mergeIndexes, NO_INDEXES } from "../rdb/indexes-aux.ts";
import type { Request } from "./exchange.ts";
import { type LocalRunner, LocalSite } from "./local-site.ts";
import { ownLine } from "./own-line.ts";
import { HOST, type Runner } from "./runner.ts";
import type { Data, Snapshot } from "./types.ts";

/** A command that makes one key, which is its first argument. */
type Entry = { readonly db: number; readonly request: Request };

export type Dataset = {
  readonly entries: readonly Entry[];
  /** What FUNCTION DUMP gave. */
  readonly functions: string | null;
  readonly indexes: string;
};

export const NO_DATA: Dataset = { entries: [], functions: null, indexes: NO_INDEXES };

export function slotOf(key: string): number {
  return keySlot(Buffer.from(key, "latin1"), 0, key.length);
}

export async function datasetOf(data: Data): Promise<Dataset> {
  if (data instanceof Uint8Array || ArrayBuffer.isView(data)) {
    return await withScratchServer(data as Snapshot, (runner) => readDataset([runner]));
  }
  const entries = Object.entries(data).flatMap(([key, value]) =>
    requestsFor(key, value).map((request) => ({ db: 0, request })),
  );
  return { ...NO_DATA, entries };
}

function isText(value: unknown): value is Text {
  return typeof value === "string" || ArrayBuffer.isView(value);
}

function isNumber(value: unknown): boolean {
  return typeof value === "bigint" || Number.isFinite(value);
}

/** The commands that make a key which does not exist yet. */
export function requestsFor(key: string, value: unknown): Request[] {
  const requests = (command: string, values: unknown[]): Request[] => {
    const words = values.map((one) => (isNumber(one) ? String(one) : one));
    if (!words.every(isText))
      throw new StoreError(
        `OPTION data: ${key} must be text or a number, or an array, a Set, a Map or an object of those`,
      );
    // A collection without elements is no key.
    return words.length === 0 ? [] : [[command, ...[key, ...words].map(toBinary)]];
  };
  if (isText(value) || typeof value !== "object" || value === null) return requests("SET", [value]);
  if (Array.isArray(value)) {
    if (!value.every(isStreamEntry)) return requests("RPUSH", value);
    return value.flatMap(([id, fields]) => requests("XADD", [id, ...fields]));
  }
  // The test's Map may be of another realm.
  if ((value as Map<unknown, unknown>)[Symbol.toStringTag] === "Map") {
    const members = [...(value as Map<unknown, { score?: unknown } | null>)];
    return requests(
      "ZADD",
      members.flatMap(([member, rank]) => [rank?.score ?? rank, member]),
    );
  }
  if (Symbol.iterator in value) return requests("SADD", [...(value as Set<unknown>)]);
  return requests("HSET", Object.entries(value).flat());
}

function isStreamEntry(item: unknown): item is [id: unknown, fields: unknown[]] {
  return Array.isArray(item) && Array.isArray(item[1]);
}

/** Keys keep the time that they have left, not the moment of their end. */
export async function readDataset(runners: readonly Runner[]): Promise<Dataset> {
  const entries: Entry[] = [];
  let functions: string | null = null;
  let indexes = NO_INDEXES;
  for (const runner of runners) {
    const [info, dump, definitions] = await runner.send([
      ["INFO", "keyspace", "cluster"],
      ["FUNCTION", "DUMP"],
      ["FT._DUMP"],
    ]);
    const owned = runners.length > 1 ? new Set(ownLine(runner)!.slots) : undefined;
    indexes = mergeIndexes(indexes, definitions as string, owned);
    functions ??= dump as string;
    // A node shows the keys of a slot that it imports only after ASKING.
    const isInCluster = String(info).includes("cluster_enabled:1");
    const asking = [isInCluster ? "ASKING" : "PING"];
    for (const [, digits] of String(info).matchAll(/^db(\d+):/gm)) {
      const db = Number(digits);
      const select = isInCluster ? ["READONLY"] : ["SELECT", db];
      const keys = (await runner.send([select, ["KEYS", "*"]]))[1] as string[];
      const asked = keys.flatMap((key) => [asking, ["PTTL", key], asking, ["DUMP", key]]);
      const values = await runner.send([select, ...asked]);
      keys.forEach((key, index) => {
        const leftMs = Number(values[4 * index + 2]);
        const payload = values[4 * index + 4];
        if (typeof payload !== "string" || leftMs === 0) return;
        entries.push({ db, request: ["RESTORE", key, Math.max(leftMs, 0), payload, "REPLACE"] });
      });
    }
  }
  return { entries, functions, indexes };
}

/** Replaces the data of a server by the keys for which `isHere` is true. */
export async function writeDataset(
  runner: Runner,
  { entries, functions, indexes }: Dataset,
  isHere: (key: string) => boolean = () => true,
): Promise<void> {
  const requests: Request[] = [["FLUSHALL"], ["FUNCTION", "FLUSH"]];
  if (functions !== null) requests.push(["FUNCTION", "RESTORE", functions]);
  if (indexes !== NO_INDEXES) requests.push(["FT._RESTORE", indexes]);
  let selected = 0;
  for (const { db, request } of entries) {
    if (!isHere(request[1] as string)) continue;
    if (db !== selected) requests.push(["SELECT", (selected = db)]);
    requests.push(request);
  }
  await runner.send(requests);
}

export function snapshotOf(dataset: Dataset): Promise<Snapshot> {
  return withScratchServer(null, async (runner) => {
    await writeDataset(runner, dataset);
    await runner.send([["SAVE"]]);
    return Buffer.from(runner.readFile("dump.rdb"), "latin1");
  });
}

/** A server that lives only to read or write an RDB file. */
async function withScratchServer<T>(
  file: Snapshot | null,
  use: (runner: LocalRunner) => Promise<T>,
): Promise<T> {
  const site = new LocalSite();
  const runner = site.newRunner(null);
  if (file !== null) runner.writeFile("dump.rdb", file);
  await runner.start([
    ...site.defaults,
    "--save",
    "",
    "--port",
    "auto",
    "--bind",
    HOST,
    "--threads",
    "1",
    "--databases",
    "256",
  ]);
  try {
    return await use(runner);
  } finally {
    await runner.kill();
  }
}

/** Reads a whole backup before a restore, so that a damaged one is refused with nothing changed. */

import { latin1Bytes } from "../../../base/bytes.ts";
import { slotOf } from "../../../client/routing/directory.ts";
import type { BackupFolder } from "../../../env/files/backup-folder.ts";
import { unixMs } from "../../../env/real-time.ts";
import { formatCatalog, mergeIndexes, NO_INDEXES, parseCatalog } from "../../../rdb/indexes-aux.ts";
import { ruleDestinations } from "../../../rdb/series-rules.ts";
import { sum } from "../../wording.ts";
import { checkDatabases, type FileContext, Meter } from "./common.ts";
import { type Part, unusable } from "./manifest.ts";
import { BadSnapshot, readSnapshot, type SavedKey } from "./snapshot-file.ts";

export type Survey = {
  /** The SHA-256 of each part. */
  readonly digests: string[];
  readonly bytes: number;
  keys: number;
  expired: number;
  /** Keys in slots that their node did not own. No client could read them. */
  strays: number;
  longestValue: number;
  lastDatabase: number;
  /** A short key of each RDB type. */
  readonly samples: Map<number, SavedKey>;
  /** Code by name; of several versions, the first. */
  readonly libraries: Map<string, Buffer>;
  /** The names of libraries whose code differs between the parts. */
  readonly divergent: Set<string>;
  /** Compaction rules whose keys are in different slots. */
  readonly splitRules: [source: Uint8Array, destination: Uint8Array][];
  /** The definitions of search indexes. */
  indexes: string;
};

function addKey(survey: Survey, saved: SavedKey, nowMs: number): void {
  const { expiryMs, rdbType, value } = saved;
  if (expiryMs !== 0 && expiryMs <= nowMs) survey.expired++;
  else survey.keys++;
  for (const destination of ruleDestinations(rdbType, value).map(latin1Bytes))
    if (slotOf(destination) !== slotOf(saved.key))
      survey.splitRules.push([Uint8Array.from(saved.key), destination]);
  survey.lastDatabase = Math.max(survey.lastDatabase, saved.database);
  survey.longestValue = Math.max(survey.longestValue, value.length);
  if (value.length < (survey.samples.get(rdbType)?.value.length ?? Infinity))
    survey.samples.set(rdbType, saved);
}

function addLibrary({ libraries, divergent }: Survey, code: Buffer): void {
  const name = /^#!.*?\sname=["']?(\w+)/i.exec(code.toString("latin1"))?.[1];
  if (name === undefined) throw new BadSnapshot("it has a library without a name");
  if (!libraries.has(name)) libraries.set(name, code);
  else if (!libraries.get(name)!.equals(code)) divergent.add(name);
}

export async function surveyOf(
  context: FileContext,
  folder: BackupFolder,
  parts: readonly Part[],
): Promise<Survey> {
  const survey: Survey = {
    digests: [],
    bytes: sum(parts, ({ file }) => folder.size(file)),
    keys: 0,
    expired: 0,
    strays: 0,
    longestValue: 0,
    lastDatabase: 0,
    samples: new Map(),
    libraries: new Map(),
    splitRules: [],
    divergent: new Set(),
    indexes: NO_INDEXES,
  };
  const meter = new Meter(context, survey.bytes);
  const nowMs = unixMs();
  for (const { file, slots, sha256 } of parts) {
    const owned = new Set(slots);
    const digest = await readSnapshot(folder, file, ({ keys, libraries, indexes, bytes }) => {
      checkDatabases(context, keys);
      const own = keys.filter(({ key }) => owned.has(slotOf(key)));
      survey.strays += keys.length - own.length;
      for (const saved of own) addKey(survey, saved, nowMs);
      for (const code of libraries) addLibrary(survey, Buffer.from(code));
      if (indexes !== undefined) survey.indexes = mergeIndexes(survey.indexes, indexes, owned);
      meter.add(bytes, own.length);
    }).catch((error: Error) => {
      throw error instanceof BadSnapshot ? unusable(folder, `${file}: ${error.message}`) : error;
    });
    if (sha256 !== null && digest !== sha256)
      throw unusable(folder, `${file} is not the file that the manifest describes`);
    survey.digests.push(digest);
  }
  // The revision is that of another cluster.
  survey.indexes = formatCatalog({ ...parseCatalog(survey.indexes), revision: null });
  return survey;
}

/**
 * `restore`: sends each key of a backup to the primary that owns its slot now. It overwrites
 * nothing. A marker key, set first and deleted last, tells an unfinished restore of the same backup
 * from a cluster that is in use.
 */
import {
  figure,
  keyCount,
  livePrimaries,
  type Member,
  type View,
} from "../../../client/cluster-view.ts";
import type { Request } from "../../../client/peers.ts";
import {
  bytesOf,
  fieldsOf,
  infoOf,
  itemsOf,
  mapOf,
  numberOf,
  stringOf,
} from "../../../client/reply-values.ts";
import { slotOf } from "../../../client/routing/directory.ts";
import { BackupFolder } from "../../../env/files/backup-folder.ts";
import { realTime } from "../../../env/real-time.ts";
import { SLOTS } from "../../../limits.ts";
import { NO_INDEXES } from "../../../rdb/indexes-aux.ts";
import { absoluteExpiry, payloadOf } from "../../../rdb/payload.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { counted, size } from "../../wording.ts";
import { notServing } from "../agreement.ts";
import { type Job, order, type Step, stopIfAsked, until } from "../job.ts";
import { type FileContext, Meter, steadyView } from "./common.ts";
import { type Part, readParts } from "./manifest.ts";
import { readSnapshot, type SavedKey } from "./snapshot-file.ts";
import { type Survey, surveyOf } from "./survey.ts";

const EXISTS = /^BUSYKEY/;
const PAUSE_MS_MAX = 100;

function restoreRequest(saved: SavedKey, expiryMs: number = saved.expiryMs): Request {
  const { key, rdbType, value } = saved;
  return ["RESTORE", key, absoluteExpiry(expiryMs), payloadOf(rdbType, value), "ABSTTL"];
}

function markerOf({ digests }: Survey): string {
  const id = digests.reduce((all, digest) => all ^ BigInt(`0x${digest.slice(0, 16)}`), 0n);
  return `zerohop:restoring:${id.toString(16)}`;
}

/** Tries a value of each type. With an expiry in the past, RESTORE parses it and stores nothing. */
async function refuseUnfit({ peers }: FileContext, view: View, survey: Survey): Promise<void> {
  if (survey.lastDatabase > 0) {
    const [reply] = await peers.send(view.seed, [
      ["SELECT", survey.lastDatabase],
      ["SELECT", 0],
    ]);
    if (reply!.mark === "-") {
      throw new Refusal(
        `the backup has keys in database ${survey.lastDatabase}: ${stringOf(reply)}`,
        "The server must have that many databases, and let this user run SELECT.",
      );
    }
  }
  for (const sample of survey.samples.values()) {
    const node = view.owners[slotOf(sample.key)]!;
    const reply = await peers.ask(node.address, ...restoreRequest(sample, 1));
    if (reply.mark !== "-" || EXISTS.test(stringOf(reply))) continue;
    throw new Refusal(
      `${node.name} does not take a value of the backup: ${stringOf(reply)}`,
      "The servers must know the backup's types, have memory left, and let this user run RESTORE.",
    );
  }
  for (const node of livePrimaries(view)) {
    for (const name of ["proto-max-bulk-len", "client-query-buffer-limit"]) {
      const most = Number(fieldsOf(await peers.ask(node.address, "CONFIG", "GET", name))[name]);
      if (!(survey.longestValue >= most)) continue;
      throw new Refusal(
        `the backup has a value of ${size(survey.longestValue)}, too long for ${node.name}.`,
        `Raise ${name} on every node.`,
      );
    }
  }
}

/** The libraries that a node lacks. Refuses if it has other code under one of their names. */
async function missingLibraries(
  context: FileContext,
  node: Member,
  { libraries }: Survey,
): Promise<Buffer[]> {
  if (libraries.size === 0) return [];
  const missing = new Map(libraries);
  const [list] = await order(context, node, [["FUNCTION", "LIST", "WITHCODE"]]);
  for (const library of itemsOf(list).map(mapOf)) {
    const name = stringOf(library.get("library_name"));
    if (missing.get(name)?.equals(bytesOf(library.get("library_code"))) === false) {
      throw new Refusal(
        `${node.name} has a library ${name} that differs from the backup's.`,
        `If you do not need it, send every primary: FUNCTION DELETE ${name}`,
      );
    }
    missing.delete(name);
  }
  return [...missing.values()];
}

async function sendKeys(context: FileContext, view: View, keys: SavedKey[]): Promise<void> {
  const requests = new Map<Member, Request[]>();
  for (const saved of keys) {
    const owner = view.owners[slotOf(saved.key)]!;
    if (!requests.has(owner)) requests.set(owner, []);
    const request = restoreRequest(saved);
    const inItsDatabase = [["SELECT", saved.database], request, ["SELECT", 0]];
    requests.get(owner)!.push(...(saved.database === 0 ? [request] : inItsDatabase));
  }
  await Promise.all([...requests].map(([node, each]) => order(context, node, each, EXISTS)));
}

async function copyKeys(
  context: FileContext,
  view: View,
  folder: BackupFolder,
  parts: readonly Part[],
  survey: Survey,
): Promise<void> {
  const meter = new Meter(context, survey.bytes);
  for (const [i, { file, slots }] of parts.entries()) {
    const owned = new Set(slots);
    const digest = await readSnapshot(folder, file, async ({ keys, bytes }) => {
      stopIfAsked(context);
      const own = keys.filter(({ key }) => owned.has(slotOf(key)));
      await sendKeys(context, view, own);
      meter.add(bytes, own.length);
      while (meter.aheadMs > 0 && !context.isStopping)
        await realTime.sleep(Math.min(meter.aheadMs, PAUSE_MS_MAX));
    });
    if (digest !== survey.digests[i]) throw new Error(`${file} changed during the restore.`);
  }
  for (const node of livePrimaries(view)) {
    const now = infoOf(await context.peers.call(node.address, "INFO", "stats"));
    if (Number(now["evicted_keys"]) > figure(node, "evicted_keys"))
      throw new Error(`${node.name} has evicted keys to make room. Raise its maxmemory.`);
  }
}

function notesOf({ expired, strays, divergent }: Survey, isResumed: boolean): string[] {
  const notes = [...divergent].map(
    (name) => `The library ${name} differs between the snapshots. The first one's is used.`,
  );
  if (isResumed) notes.push("This resumes an unfinished restore. Keys that exist are kept.");
  if (expired > 0) notes.push(`Left out: ${counted(expired, "key")} whose time to live is over.`);
  if (strays > 0) notes.push(`Left out: ${counted(strays, "key")} in slots of another node.`);
  return notes;
}

function ruleNotes({ splitRules }: Survey): string[] {
  if (splitRules.length === 0) return [];
  const shown = (key: Uint8Array): string => JSON.stringify(Buffer.from(key).toString());
  return [
    `Time series refuse samples while they have a rule that crosses slots. Give both keys one hash tag before the backup, or delete ${counted(splitRules.length, "rule")} afterwards:`,
    ...splitRules.map((keys) => `TS.DELETERULE ${keys.map(shown).join(" ")}`),
  ];
}

export async function restore(context: FileContext, flags: Flags): Promise<Job> {
  const folder = new BackupFolder(flags.words[1]!);
  const parts = readParts(folder);
  context.note(`Checking ${folder.path} ...`);
  const survey = await surveyOf(context, folder, parts);
  // A cluster that has just been created serves after a moment.
  await until(context, async () => notServing(await steadyView(context)));
  const view = await steadyView(context);
  const primaries = livePrimaries(view);
  const marker = markerOf(survey);
  const mark = (name: string, ...rest: string[]) =>
    order(context, view.owners[slotOf(marker)]!, [[name, marker, ...rest]]);
  const isResumed = numberOf((await mark("EXISTS"))[0]) === 1;
  const used = primaries.find((node) => keyCount(node) > 0);
  if (used !== undefined && !isResumed) {
    const target = context.isSingle ? "server" : "cluster";
    throw new Refusal(
      `the ${target} is not empty: ${used.name} has ${counted(keyCount(used), "key")}.`,
      `Restore into a new ${target}.`,
    );
  }
  await refuseUnfit(context, view, survey);
  const steps: Step[] = [];
  for (const node of primaries) {
    const missing = await missingLibraries(context, node, survey);
    // The shard owners of one process share their libraries, so it may be there by then.
    const loads = missing.map((code) => ["FUNCTION", "LOAD", "REPLACE", code]);
    const text = `Load ${counted(loads.length, "library", "libraries")} into ${node.name}`;
    if (loads.length > 0) steps.push({ text, run: () => order(context, node, loads) });
    if (survey.indexes === NO_INDEXES) continue;
    const define = ["FT._RESTORE", Buffer.from(survey.indexes, "latin1"), "0", String(SLOTS - 1)];
    steps.push({
      text: `Define the indexes on ${node.name}`,
      run: () => order(context, node, [define]),
    });
  }
  const owners = new Set(view.owners).size;
  steps.push({
    text: `Copy ${counted(survey.keys, "key")} to ${counted(owners, "primary", "primaries")}`,
    async run() {
      await mark("SET", "unfinished");
      await copyKeys(context, view, folder, parts, survey);
      await mark("DEL");
    },
  });
  const notes = [...notesOf(survey, isResumed), ...(context.isSingle ? [] : ruleNotes(survey))];
  return { title: `Restore ${folder.path}`, steps, notes };
}

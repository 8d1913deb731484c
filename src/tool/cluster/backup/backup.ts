/**
 * `backup`: a snapshot of each primary, then a manifest. The manifest gets its name last, and only
 * if the files read back whole and no slot has changed hands meanwhile.
 */

import { slotsText } from "../../../base/slot-ranges.ts";
import { parseAddress } from "../../../client/addresses.ts";
import { isUp, keyCount, type Member, type View } from "../../../client/cluster-view.ts";
import { slotOf } from "../../../client/routing/directory.ts";
import { BackupFolder } from "../../../env/files/backup-folder.ts";
import { unixMs } from "../../../env/real-time.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { counted, size, sum } from "../../wording.ts";
import { type Job, type Step, stopIfAsked } from "../job.ts";
import { checkDatabases, type FileContext, Meter, steadyView } from "./common.ts";
import { download } from "./download.ts";
import { FORMAT, MANIFEST, UNFINISHED } from "./manifest.ts";
import { BadSnapshot, readSnapshot } from "./snapshot-file.ts";

type Source = { readonly node: Member; readonly file: string; readonly slots: number[] };

const SNAPSHOT_NAME = /^shard-\d+\.rdb$/;

/** The shard owners of one process share one snapshot. */
function sourcesOf(view: View): Source[] {
  const sources = new Map<string, Source>();
  for (const node of view.members.filter(({ slots }) => slots.length > 0)) {
    const process = (node.busPort === 0 && node.info["run_id"]) || node.id;
    if (!sources.has(process))
      sources.set(process, { node, file: `shard-${sources.size + 1}.rdb`, slots: [] });
    sources.get(process)!.slots.push(...node.slots);
  }
  return [...sources.values()];
}

/** A slot that moves away and back leaves a higher epoch. */
function layoutOf(view: View): string {
  const owners = view.members.filter(({ slots }) => slots.length > 0);
  return owners.map(({ id, epoch, slots }) => `${id} ${epoch} ${slotsText(slots)}`).join();
}

/** The files of a backup that was cut off. Refuses a folder that has anything else. */
function leftovers(folder: BackupFolder): string[] {
  const names = folder.names().filter((name) => name !== "lost+found");
  const isOurs = (name: string): boolean => name === UNFINISHED || SNAPSHOT_NAME.test(name);
  if (names.length === 0 || (names.includes(UNFINISHED) && names.every(isOurs))) return names;
  throw new Refusal(
    `${folder.path} ${names.includes(MANIFEST) ? "holds a backup already" : "is not empty"}.`,
    "Name a new folder.",
  );
}

async function fetchAll(
  context: FileContext,
  folder: BackupFolder,
  sources: readonly Source[],
): Promise<void> {
  for (const name of leftovers(folder)) if (name !== UNFINISHED) folder.remove(name);
  folder.remove(UNFINISHED);
  folder.create(UNFINISHED).close();
  const meter = new Meter(context, null);
  const failures: string[] = [];
  const isCancelled = (): boolean => context.isStopping || failures.length > 0;
  const fetch = async ({ node, file }: Source): Promise<void> => {
    const writer = folder.create(file);
    const write = (bytes: Buffer): void => {
      writer.write(bytes);
      meter.add(bytes.length, 0);
    };
    const { peers } = context;
    const endpoint = parseAddress(peers.mapped(node.address));
    await download({ access: peers.access, endpoint, info: node.info }, write, isCancelled).finally(
      writer.close,
    );
  };
  await Promise.all(
    sources.map((source) =>
      fetch(source).catch(({ message }: Error) =>
        failures.push(`the snapshot of ${source.node.name} did not arrive: ${message}`),
      ),
    ),
  );
  if (failures.length > 0) throw new Error(failures[0]);
  stopIfAsked(context);
}

async function failIfChanged(context: FileContext, before: View): Promise<void> {
  const changed = "the cluster changed during the backup";
  const after = await steadyView(context).catch(({ message }: Error) => {
    throw new Error(`${changed}: ${message}`);
  });
  if (layoutOf(after) !== layoutOf(before)) throw new Error(`${changed}: slots have new owners.`);
}

async function finish(
  context: FileContext,
  folder: BackupFolder,
  sources: readonly Source[],
  takenAtMs: number,
): Promise<void> {
  const meter = new Meter(
    context,
    sum(sources, ({ file }) => folder.size(file)),
  );
  const files = [];
  for (const { node, file, slots } of sources) {
    const owned = new Set(slots);
    const before = meter.keys;
    const sha256 = await readSnapshot(folder, file, ({ keys, bytes }) => {
      stopIfAsked(context);
      checkDatabases(context, keys);
      meter.add(bytes, keys.filter(({ key }) => owned.has(slotOf(key))).length);
    }).catch((error: Error) => {
      if (!(error instanceof BadSnapshot)) throw error;
      throw new Error(`the snapshot of ${node.name} could not be restored: ${error.message}.`);
    });
    const keys = meter.keys - before;
    files.push({ file, node: node.address, slots: slotsText(slots), keys, sha256 });
  }
  folder.remove(UNFINISHED);
  const manifest = folder.create(UNFINISHED);
  manifest.write(Buffer.from(`${JSON.stringify({ format: FORMAT, takenAtMs, files }, null, 2)}\n`));
  manifest.close();
  folder.rename(UNFINISHED, MANIFEST);
  context.note(`${folder.path} holds ${counted(meter.keys, "key")} in ${size(meter.bytes)}.`);
}

export async function backup(context: FileContext, flags: Flags): Promise<Job> {
  const folder = new BackupFolder(flags.words[1]!);
  leftovers(folder);
  const view = await steadyView(context);
  const sources = sourcesOf(view);
  const takenAtMs = unixMs();
  const steps: Step[] = [
    {
      text: `Fetch a snapshot from ${sources.map(({ node }) => node.name).join(", ")}`,
      run: () => fetchAll(context, folder, sources).then(() => failIfChanged(context, view)),
    },
    {
      text: `Check the files and write ${MANIFEST}`,
      run: () => finish(context, folder, sources, takenAtMs),
    },
  ];
  const notes = view.members.flatMap((node) => {
    if (!isUp(node)) return `${node.name} does not answer, but it owns no slots.`;
    if (context.isSingle && node.info["role"] === "slave")
      return `${node.name} is a replica, so it may lack the latest writes.`;
    const hasStrays = node.primaryId === null && node.slots.length === 0 && keyCount(node) > 0;
    return hasStrays ? `${node.name} owns no slots, so its keys are left out.` : [];
  });
  return { title: `Back up to ${folder.path}`, steps, notes };
}

/** Which files make a backup: our `backup.json`, or the `nodes.json` of redis-cli. */
import { parseSlots } from "../../../base/slot-ranges.ts";
import type { BackupFolder } from "../../../env/files/backup-folder.ts";
import { SLOTS } from "../../../limits.ts";
import { Refusal } from "../../flags.ts";
import { named } from "../findings.ts";

export const MANIFEST = "backup.json";
/** The manifest's name until the backup is complete. */
export const UNFINISHED = "backup.unfinished";
export const FORMAT = 1;
const REDIS_CLI_MANIFEST = "nodes.json";

/** The snapshot of one primary. Only its keys in `slots` belong to the backup. */
export type Part = {
  readonly file: string;
  readonly slots: readonly number[];
  /** Null in a backup of redis-cli. */
  readonly sha256: string | null;
};

type Entry = Record<string, unknown>;

export function unusable(folder: BackupFolder, reason: string): Refusal {
  return new Refusal(
    `the backup in ${folder.path} cannot be restored: ${reason}.`,
    "Use another copy of it, or another backup.",
  );
}

function slotsOf(text: string): number[] {
  const slots = parseSlots(text);
  if (slots === null) throw new Error("it has an invalid range of slots");
  return slots;
}

function ownParts({ format, files }: Entry): Part[] {
  if (format !== FORMAT) throw new Error(`its format is not ${FORMAT}`);
  if (!Array.isArray(files)) throw new Error("it lists no files");
  return files.map(({ file, slots, sha256 }: Entry) => ({
    file: String(file),
    slots: slotsOf(String(slots)),
    sha256: String(sha256),
  }));
}

function redisCliParts(nodes: unknown, names: readonly string[]): Part[] {
  if (!Array.isArray(nodes)) throw new Error("it lists no nodes");
  if (nodes.some((node: Entry) => "migrating" in node || "importing" in node))
    throw new Error("slots were moving when it was written");
  return nodes.flatMap(({ name, host, port, replicate, slots }: Entry) => {
    if (replicate || !Array.isArray(slots) || slots.length === 0) return [];
    const file = names.find((each) => each.endsWith(`-${name}.rdb`));
    return {
      file: file ?? `redis-node-${host}-${port}-${name}.rdb`,
      slots: slotsOf(slots.map((range) => [range].flat().join("-")).join(",")),
      sha256: null,
    };
  });
}

/** Refuses unless every file is there, and every slot is in exactly one. */
export function readParts(folder: BackupFolder): Part[] {
  const names = folder.names();
  const manifest = [MANIFEST, REDIS_CLI_MANIFEST].find((name) => names.includes(name));
  if (manifest === undefined) {
    if (names.includes(UNFINISHED)) throw unusable(folder, "it was not finished");
    throw new Refusal(
      `there is no ${MANIFEST} or ${REDIS_CLI_MANIFEST} in ${folder.path}.`,
      "Name the folder of a complete backup.",
    );
  }
  let parts: Part[];
  try {
    const content = JSON.parse(folder.text(manifest));
    if (content === null) throw new Error("it is empty");
    parts = manifest === MANIFEST ? ownParts(content) : redisCliParts(content, names);
  } catch (error) {
    const reason = error instanceof SyntaxError ? "it is not JSON" : (error as Error).message;
    throw unusable(folder, `${manifest}: ${reason}`);
  }
  const missing = parts.find(({ file }) => !names.includes(file));
  if (missing) throw unusable(folder, `${JSON.stringify(missing.file)} is missing`);
  const copies = new Array<number>(SLOTS).fill(0);
  for (const { slots } of parts) for (const slot of slots) copies[slot]!++;
  const wrong = [...copies.keys()].filter((slot) => copies[slot] !== 1);
  if (wrong.length > 0)
    throw unusable(folder, `${named(wrong, "is", "are")} in no file, or in several`);
  return parts;
}

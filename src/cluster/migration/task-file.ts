/** `migrations.meta`: the task to resume after a restart. */

import { formatRanges, parseRanges } from "../../base/slot-ranges.ts";
import type { Move } from "../../commands/core/hosts/cluster.ts";
import type { Config } from "../../config/config.ts";
import type { Disk, Done } from "../../env/files/disk.ts";
import { saveFile } from "../../env/files/save-file.ts";
import { metaText, metaValues } from "../../topology/meta-text.ts";

/** Nodes that share a folder have files of different names. */
function pathOf(config: Config): string {
  const nodes = config.text("cluster-config-file");
  const name = nodes === "nodes.conf" ? "migrations.meta" : `${nodes}.migrations.meta`;
  return config.host.resolvePath(config.dir, name);
}

/** The unfinished move, null if there is none, or why the server must not start. */
export function readMove(config: Config, disk: Disk): Move | string | null {
  const path = pathOf(config);
  const read = disk.readText(path);
  if (!read.ok) return read.isMissing ? null : `${path}: ${read.error}`;
  const values = metaValues(read.file);
  if (typeof values === "string")
    return `${path} ${values} (remove it to forget the slot migration)`;
  const { attempt = "", id = "", source = "", dest = "", slots = "" } = Object.fromEntries(values);
  const ranges = parseRanges(slots);
  return ranges === null ? null : { attempt, id, source, dest, ranges };
}

export class TaskFile {
  /** The last write has failed. */
  isFailing = false;
  private readonly config: Config;
  private readonly disk: Disk;
  /** A queue; the first write is in progress. */
  private readonly writes: { readonly move: Move | null; readonly done: Done }[] = [];

  constructor(config: Config, disk: Disk) {
    this.config = config;
    this.disk = disk;
  }

  save(move: Move | null, done: Done): void {
    if (this.writes.push({ move, done }) === 1) this.write();
  }

  private write(): void {
    const { done, move } = this.writes[0]!;
    const { ranges, ...ids } = move ?? { ranges: [] };
    const text = metaText(Object.entries({ ...ids, slots: formatRanges(ranges) }));
    saveFile(this.disk, pathOf(this.config), text, (error) => {
      this.writes.shift();
      this.isFailing = error !== null;
      if (this.writes.length > 0) this.write();
      done(error);
    });
  }
}

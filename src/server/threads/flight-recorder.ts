/**
 * Lists the last commands of every shard that a thread has locked, for the thread's crash report.
 */
import type { CommandTable } from "../../commands/core/table.ts";
import {
  H_SHARDS,
  LOCK_OWNER,
  RECORDER_ENTRIES,
  S_RECORDER,
  S_RECORDER_AT,
  shardRow,
} from "../../memory/layout.ts";

export function flightRecord(
  control: Int32Array,
  thread: number,
  commands: CommandTable,
): string[] {
  const lines: string[] = [];
  const shards = control[H_SHARDS]!;
  for (let shard = 0; shard < shards; shard++) {
    const row = shardRow(shard);
    if (control[row + LOCK_OWNER] !== thread + 1) continue;
    lines.push(`shard ${shard} is locked by this thread; its last commands, newest first:`);
    lines.push(...entries(control, row, commands));
  }
  if (lines.length === 0) lines.push("this thread holds no shard");
  return lines;
}

/** The id of the shard's last command, if this thread has run it; else -1. */
export function recordedCommand(control: Int32Array, shard: number, thread: number): number {
  const row = shardRow(shard);
  const word =
    control[row + S_RECORDER + ((control[row + S_RECORDER_AT]! - 1) & (RECORDER_ENTRIES - 1))]!;
  return ((word >>> 15) & 0x7f) === thread ? (word >>> 22) - 1 : -1;
}

function entries(control: Int32Array, row: number, commands: CommandTable): string[] {
  const { list } = commands;
  const lines: string[] = [];
  const next = control[row + S_RECORDER_AT]!;
  for (let n = 1; n <= RECORDER_ENTRIES; n++) {
    const word = control[row + S_RECORDER + ((next - n) & (RECORDER_ENTRIES - 1))]!;
    if (word === 0) break;
    const name = list[(word >>> 22) - 1]?.name ?? "?";
    lines.push(`  ${name} slot ${(word & 0x7fff) - 1} thread ${(word >>> 15) & 0x7f}`);
  }
  return lines;
}

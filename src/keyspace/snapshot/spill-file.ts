/**
 * A temporary file for the old values that a snapshot needs and the heap has no room for. The first
 * writer that needs it creates it, all threads append to it, and the snapshot's end closes it.
 */
import {
  closeScratch,
  openScratch,
  readScratch,
  writeScratch,
} from "../../env/files/scratch-file.ts";
import { UNIT_BYTES } from "../../limits.ts";
import { H_SPILL_FILE, H_SPILL_UNITS } from "../../memory/layout.ts";

export const NOT_SPILLED = -1;

/** Appends the bytes. Returns their position in units, or NOT_SPILLED. */
export function spill(control: Int32Array, folder: string, bytes: Uint8Array): number {
  if (Atomics.load(control, H_SPILL_FILE) === 0) {
    const opened = openScratch(folder);
    if (opened === 0) return NOT_SPILLED;
    if (Atomics.compareExchange(control, H_SPILL_FILE, 0, opened) !== 0) closeScratch(opened);
  }
  // The file ends at 16 GiB, long before the counter could wrap to a position in use.
  if (Atomics.load(control, H_SPILL_UNITS) < 0) return NOT_SPILLED;
  const position = Atomics.add(control, H_SPILL_UNITS, Math.ceil(bytes.length / UNIT_BYTES));
  const file = Atomics.load(control, H_SPILL_FILE);
  return position >= 0 && writeScratch(file, bytes, position * UNIT_BYTES) ? position : NOT_SPILLED;
}

/** False on an error of the disk. */
export function readSpilled(control: Int32Array, position: number, into: Uint8Array): boolean {
  return readScratch(Atomics.load(control, H_SPILL_FILE), into, position * UNIT_BYTES);
}

/** No shard keeps old values any more. */
export function closeSpillFile(control: Int32Array): void {
  const file = Atomics.exchange(control, H_SPILL_FILE, 0);
  Atomics.store(control, H_SPILL_UNITS, 0);
  if (file !== 0) closeScratch(file);
}

/**
 * A temporary file for the old values that a snapshot needs and the heap has no room for. The first
 * writer that needs the file creates it, all threads append to it, and it is closed when the
 * snapshot ends.
 */
import type { ScratchFiles } from "../../env/files/scratch-file.ts";
import { UNIT_BYTES } from "../../limits.ts";
import { H_SPILL_FILE, H_SPILL_UNITS } from "../../memory/layout.ts";

export const NOT_SPILLED = -1;

export class SpillFile {
  private readonly control: Int32Array;
  private readonly files: ScratchFiles;
  private readonly folder: () => string;

  constructor(control: Int32Array, files: ScratchFiles, folder: () => string) {
    this.control = control;
    this.files = files;
    this.folder = folder;
  }

  /** Creates the file unless it exists. False if the folder cannot hold it. */
  open(): boolean {
    const { control, files } = this;
    if (Atomics.load(control, H_SPILL_FILE) !== 0) return true;
    const opened = files.open(this.folder());
    if (opened === 0) return false;
    if (Atomics.compareExchange(control, H_SPILL_FILE, 0, opened) !== 0) files.close(opened);
    return true;
  }

  /** Appends the bytes. Returns their position in units, or NOT_SPILLED. */
  append(bytes: Uint8Array): number {
    const { control, files } = this;
    if (!this.open()) return NOT_SPILLED;
    // The counter turns negative at 16 GiB. Stop there, long before it wraps to a position in use.
    if (Atomics.load(control, H_SPILL_UNITS) < 0) return NOT_SPILLED;
    const position = Atomics.add(control, H_SPILL_UNITS, Math.ceil(bytes.length / UNIT_BYTES));
    const file = Atomics.load(control, H_SPILL_FILE);
    return position >= 0 && files.write(file, bytes, position * UNIT_BYTES)
      ? position
      : NOT_SPILLED;
  }

  /** False on an error of the disk. */
  read(position: number, into: Uint8Array): boolean {
    return this.files.read(Atomics.load(this.control, H_SPILL_FILE), into, position * UNIT_BYTES);
  }

  /** Call once no shard keeps old values. */
  close(): void {
    const file = Atomics.exchange(this.control, H_SPILL_FILE, 0);
    Atomics.store(this.control, H_SPILL_UNITS, 0);
    if (file !== 0) this.files.close(file);
  }
}

/** Files without a name, which any thread can use by their descriptors. Reads and writes block. */

import { close, openSync, readSync, statfsSync, unlinkSync, writeSync } from "node:fs";
import { fromBinary } from "../../base/bytes.ts";
import { randomHex } from "../entropy.ts";

export type ScratchFiles = {
  /** Returns the descriptor, or 0 unless the folder is writable and on a disk. */
  open(folder: string): number;
  write(file: number, bytes: Uint8Array, position: number): boolean;
  read(file: number, into: Uint8Array, position: number): boolean;
  /** Frees the file's space in the background. */
  close(file: number): void;
  /** The free bytes of a folder's disk; infinite if the system cannot tell. */
  freeBytes(folder: string): number;
};

/** tmpfs and ramfs, whose files count as a container's memory. */
const IN_MEMORY = [0x01021994, 0x858458f6];

function openScratch(folder: string): number {
  const path = fromBinary(`${folder}/temp-${randomHex(16)}`);
  let file = 0;
  try {
    if (IN_MEMORY.includes(statfsSync(fromBinary(folder)).type)) return 0;
    file = openSync(path, "wx+", 0o600);
    unlinkSync(path);
    return file;
  } catch {
    if (file !== 0) closeScratch(file);
    return 0;
  }
}

function writeScratch(file: number, bytes: Uint8Array, position: number): boolean {
  try {
    return writeSync(file, bytes, 0, bytes.length, position) === bytes.length;
  } catch {
    return false;
  }
}

function readScratch(file: number, into: Uint8Array, position: number): boolean {
  try {
    return readSync(file, into, 0, into.length, position) === into.length;
  } catch {
    return false;
  }
}

function closeScratch(file: number): void {
  close(file, () => {});
}

function freeBytes(folder: string): number {
  try {
    const stats = statfsSync(fromBinary(folder));
    return stats.bavail * stats.frsize;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

export const systemScratch: ScratchFiles = {
  open: openScratch,
  write: writeScratch,
  read: readScratch,
  close: closeScratch,
  freeBytes,
};

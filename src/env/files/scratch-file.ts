/** A file without a name, which any thread can use by its descriptor. Reads and writes block. */
import { randomUUID } from "node:crypto";
import { close, openSync, readSync, statfsSync, unlinkSync, writeSync } from "node:fs";
import { toPath } from "../config-host.ts";

/** tmpfs and ramfs, whose files count as a container's memory. */
const IN_MEMORY = [0x01021994, 0x858458f6];

/** Returns the descriptor, or 0 unless the folder is writable and on a disk. */
export function openScratch(folder: string): number {
  const path = toPath(`${folder}/temp-${randomUUID()}`);
  let file = 0;
  try {
    if (IN_MEMORY.includes(statfsSync(toPath(folder)).type)) return 0;
    file = openSync(path, "wx+", 0o600);
    unlinkSync(path);
    return file;
  } catch {
    if (file !== 0) closeScratch(file);
    return 0;
  }
}

export function writeScratch(file: number, bytes: Uint8Array, position: number): boolean {
  try {
    return writeSync(file, bytes, 0, bytes.length, position) === bytes.length;
  } catch {
    return false;
  }
}

export function readScratch(file: number, into: Uint8Array, position: number): boolean {
  try {
    return readSync(file, into, 0, into.length, position) === into.length;
  } catch {
    return false;
  }
}

/** Frees the file's space in the background. */
export function closeScratch(file: number): void {
  close(file, () => {});
}

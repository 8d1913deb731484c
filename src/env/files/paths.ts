/** Paths as applications write them, for the layers that do not see Node's modules. */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from "node:fs";
import { dirname, resolve } from "node:path";

export function absolutePath(...parts: string[]): string {
  return resolve(...parts);
}

/** A folder and its ancestors, the nearest first. */
export function foldersAbove(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...foldersAbove(dirname(folder))];
}

export function exists(...parts: string[]): boolean {
  return existsSync(resolve(...parts));
}

/** Without links. Throws the system's error. */
export function realPath(path: string): string {
  return realpathSync(resolve(path));
}

/** False if the folder is missing. Throws the system's error if it cannot be entered. */
export function checkAccess(folder: string): boolean {
  return statSync(`${folder}/.`, { throwIfNoEntry: false }) !== undefined;
}

export function removeFile(...parts: string[]): void {
  rmSync(resolve(...parts), { force: true });
}

/** Unix milliseconds; 0 if there is no such file. */
export function modifiedMs(...parts: string[]): number {
  return statSync(resolve(...parts), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** Whether the path exists, and this process may not write there. */
export function isReadOnly(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch {
    return existsSync(path);
  }
}

/** Up to `length` bytes from the start of a file; null if it cannot be read. */
export function readHead(path: string, length: number): Uint8Array | null {
  return readEnd(path, length, false);
}

/** Like `readHead`, from the end of a file. */
export function readTail(path: string, length: number): Uint8Array | null {
  return readEnd(path, length, true);
}

function readEnd(path: string, length: number, isTail: boolean): Uint8Array | null {
  let file: number | null = null;
  try {
    file = openSync(path, "r");
    const bytes = new Uint8Array(length);
    const position = isTail ? Math.max(fstatSync(file).size - length, 0) : null;
    return bytes.slice(0, readSync(file, bytes, 0, length, position));
  } catch {
    return null;
  } finally {
    if (file !== null) closeSync(file);
  }
}

/** Makes the folder of `to` if it is missing. Throws the system's error. */
export function move(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true });
  renameSync(from, to);
}

/** The sizes of a folder's files by name; none if it cannot be read. */
export function fileSizes(...parts: string[]): Map<string, number> {
  const folder = absolutePath(...parts);
  try {
    const sizeOf = (name: string): number => statSync(absolutePath(folder, name)).size;
    return new Map(readdirSync(folder).map((name) => [name, sizeOf(name)]));
  } catch {
    return new Map();
  }
}

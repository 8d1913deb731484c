/** Paths as applications write them, for the layers that do not see Node's modules. */
import { existsSync, realpathSync, rmSync, statSync } from "node:fs";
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

/** The folders of the project that `zerohop run --redirect` runs in. */

import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { foldersAbove } from "../../env/files/paths.ts";
import { manifestField } from "./manifest-field.ts";

/** The search for workspaces finds at most this many folders, the shallowest first. */
const FOLDERS_MAX = 2000;
const DEPTH_MAX = 4;

function subfolders(folder: string): string[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && !/^\.|^node_modules$/.test(entry.name))
      .map(({ name }) => join(folder, name));
  } catch {
    return [];
  }
}

/** A folder and those in it, except for dependencies and hidden ones. */
export function foldersBelow(top: string): string[] {
  const all = [top];
  for (let depth = 0, from = 0; depth < DEPTH_MAX; depth++) {
    for (const end = all.length; from < end && all.length < FOLDERS_MAX; from++)
      all.push(...subfolders(all[from]!).slice(0, FOLDERS_MAX - all.length));
  }
  return all;
}

/** The root of the monorepo that holds this folder, or null. */
export function workspaceRoot(from: string): string | null {
  const root = foldersAbove(from).find((folder) => existsSync(join(folder, "pnpm-workspace.yaml")));
  const manifest = root === undefined ? manifestField("workspaces", from) : null;
  return root ?? (manifest && dirname(manifest.path));
}

export function hasPinnedNode(folders: readonly string[]): boolean {
  return folders.some((folder) => existsSync(join(folder, "node_modules/.bin/node")));
}

/** Whether a folder's project or one of its workspaces pins Node, even before it is installed. */
export function pinsNode(folder: string): boolean {
  const engines = manifestField("devEngines", folder)?.value as { runtime?: unknown } | undefined;
  if (engines?.runtime !== undefined || hasPinnedNode(foldersAbove(folder))) return true;
  const root = workspaceRoot(folder);
  return root !== null && hasPinnedNode(foldersBelow(root));
}

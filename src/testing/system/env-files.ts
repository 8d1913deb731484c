/** Finds and reads the `.env` files of a project, for `zerohop run --redirect`. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseEnv } from "node:util";
import { foldersAbove } from "../../env/files/paths.ts";
import { foldersBelow } from "./project-folders.ts";

export type EnvFile = { readonly path: string; readonly variables: NodeJS.ProcessEnv };

const ENV_NAME = /^\.env(?:\.|$)|\.env$/;
const TEMPLATE = /\b(?:defaults|dist|example|sample|schema|template)\b/;

/** Taken before `watchEnvReads` replaces it, so that our own reads do not count. */
const readText = readFileSync;

/** Empty if the folder was removed. */
export function workingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return "";
  }
}

/** False for templates, such as `.env.example`. */
export function isEnvFile(path: string): boolean {
  return ENV_NAME.test(basename(path)) && !TEMPLATE.test(basename(path));
}

/** Leaves out those that cannot be read. */
export function readEnvFiles(paths: readonly string[]): EnvFile[] {
  return paths.flatMap((path) => {
    try {
      // A secrets manager may put a pipe there, which only the application may read.
      if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return [];
      // Unlike Node, dotenv takes a byte order mark, lone carriage returns and `NAME: value`.
      const text = readText(path, "utf8")
        .replace(/^\uFEFF/, "")
        .replace(/\r\n?/g, "\n")
        .replace(/^([ \t]*(?:export )?\w+):[ \t]+/gm, "$1=");
      return [{ path, variables: parseEnv(text) }];
    } catch {
      return [];
    }
  });
}

/** The names that loaders try by themselves, the one with the highest priority first. */
export function usualEnvNames(): string[] {
  const mode = process.env["NODE_ENV"] ?? "development";
  return [...new Set([`.env.${mode}.local`, ".env.local", `.env.${mode}`, ".env", ".env.test"])];
}

/** The files that this process was told to load, the one with the highest priority first. */
export function flaggedEnvPaths(): string[] {
  const flagged = process.execArgv.join("\n").match(/(?<=^--env-file(?:-if-exists)?[=\n]).+/gm);
  return (flagged?.reverse() ?? []).map((path) => resolve(workingDirectory() || "/", path));
}

function usualFilesIn(folder: string): EnvFile[] {
  return readEnvFiles(usualEnvNames().map((name) => join(folder, name)));
}

/**
 * The files that this process may load, the likeliest first: those that it was started with, then
 * those of the nearest folder that has any.
 */
export function envFiles(): EnvFile[] {
  const configured = process.env["DOTENV_CONFIG_PATH"];
  const named = readEnvFiles([...flaggedEnvPaths(), ...(configured ? [configured] : [])]);
  for (const folder of foldersAbove(workingDirectory() || "/")) {
    const found = usualFilesIn(folder);
    if (found.length > 0) return [...named, ...found];
  }
  return named;
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

/** All files of one folder, also those with unusual names, such as `.env.ci`. */
export function envFilesIn(folder: string): EnvFile[] {
  const paths = namesIn(folder).map((name) => join(folder, name));
  return readEnvFiles(paths.filter(isEnvFile));
}

/** The usual files of a folder and of its workspaces. */
export function envFilesBelow(top: string): EnvFile[] {
  return top === "" ? [] : foldersBelow(top).flatMap(usualFilesIn);
}

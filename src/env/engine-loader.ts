/**
 * Loads the kit and the engine once for each test worker. Jest gives each file a sandbox
 * with its own globals and modules, so a bundle that is required there is compiled and run again.
 */
import { existsSync } from "node:fs";
import { createRequire, Module } from "node:module";
import { join } from "node:path";
import { runInThisContext } from "node:vm";
import { loadCached } from "./code-cache.ts";
import { isNode } from "./runtime.ts";

/** Of the package's bundles. It is `__dirname` there, which a user's own bundle may lack. */
export function ownFolder(): string {
  try {
    return import.meta.dirname ?? "";
  } catch {
    return "";
  }
}

/** The executable, for `process: true`. */
export const PROGRAM: string = ownFolder() && join(ownFolder(), "main.js");

/** Null if a bundler has left no such file, or the runtime has no use for these tricks. */
function bundlePath(name: string): string | null {
  const path = join(ownFolder(), name);
  return isNode && ownFolder() !== "" && existsSync(path) ? path : null;
}

/** A bundle as loaded outside the sandbox that this code runs in; null if there is no sandbox. */
export function outsideSandbox<Exports>(name: string): Exports | null {
  const outer = isNode ? (runInThisContext("globalThis") as typeof globalThis) : globalThis;
  const path = outer === globalThis ? null : bundlePath(name);
  if (path === null) return null;
  return outer.process.getBuiltinModule("node:module").createRequire(path)(path) as Exports;
}

/**
 * Loads the engine with a code cache and puts it where `require` finds it. The caller still
 * requires it, so that bundlers can follow. Returns the `save` of the cache.
 */
export function preloadEngine(): (stage: number) => void {
  const path = bundlePath("engine.cjs");
  const cache = path === null ? {} : createRequire(path).cache;
  if (path === null || cache[path] !== undefined) return () => {};
  const { exports, save } = loadCached(path, "kit");
  cache[path] = Object.assign(new Module(path), { exports, filename: path, loaded: true });
  return save;
}

/** Where to look for the user's packages: beside this one, then from the working directory. */
export function packageSearchFolders(): string[] {
  return [ownFolder(), process.cwd()].filter((folder) => folder !== "");
}

/**
 * Loads the kit and the engine once for each test worker. Jest gives each file a sandbox
 * with its own globals and modules, so a bundle that is required there is compiled and run again.
 */
import { existsSync } from "node:fs";
import { createRequire, Module } from "node:module";
import { join } from "node:path";
import { runInThisContext } from "node:vm";
import { loadCached } from "./code-cache.ts";
import { realTime } from "./real-time.ts";
import { isNode } from "./runtime.ts";

const SAVE_AFTER_MS = 1000;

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

function outerGlobal(): typeof globalThis {
  return isNode ? (runInThisContext("globalThis") as typeof globalThis) : globalThis;
}

/** A bundle as loaded outside the sandbox that this code runs in; null if there is no sandbox. */
export function outsideSandbox<Exports>(name: string): Exports | null {
  const outer = outerGlobal();
  const path = outer === globalThis ? null : bundlePath(name);
  if (path === null) return null;
  return outer.process.getBuiltinModule("node:module").createRequire(path)(path) as Exports;
}

/**
 * Loads the engine with a code cache and puts it where `require` finds it. The caller still
 * requires it, so that bundlers can follow. Returns the `save` of the cache.
 */
export function preloadEngine(purpose: "kit" | "store"): (stage: number) => void {
  const path = bundlePath("engine.cjs");
  const cache = path === null ? {} : createRequire(path).cache;
  if (path === null || cache[path] !== undefined) return () => {};
  const { exports, save } = loadCached(path, purpose);
  cache[path] = Object.assign(new Module(path), { exports, filename: path, loaded: true });
  return save;
}

/**
 * Like `preloadEngine`, for `open`. The result saves the cache when a store has opened, before V8
 * can drop the code that did it. It saves again a moment later, or at exit, to add the first calls.
 */
export function preloadStore(): (hasFiles: boolean) => void {
  // In a test runner's sandbox the store must belong to that realm. An application's own bundle may
  // lie beside an unrelated engine.cjs.
  const isOwn = outerGlobal() === globalThis && bundlePath("redirect-bin") !== null;
  const save = isOwn ? preloadEngine("store") : null;
  let wanted = -1;
  const saveNow = (): void => {
    process.off("exit", saveNow);
    save?.(2 * wanted + 1);
  };
  return (hasFiles) => {
    if (save === null || wanted >= Number(hasFiles)) return;
    wanted = Number(hasFiles);
    save(2 * wanted);
    process.on("exit", saveNow);
    realTime.wake(SAVE_AFTER_MS, saveNow);
  };
}

/** Where to look for the user's packages: beside this one, then from the working directory. */
export function packageSearchFolders(): string[] {
  return [ownFolder(), process.cwd()].filter((folder) => folder !== "");
}

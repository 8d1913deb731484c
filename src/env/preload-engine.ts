/**
 * Loads the engine with a code cache and puts it where `require` finds it. The kit's door imports
 * this before anything else, and still requires the engine, so that bundlers can follow it.
 */
import { existsSync } from "node:fs";
import { createRequire, Module } from "node:module";
import { join } from "node:path";
import { runInThisContext } from "node:vm";
import { type CachedBundle, loadCached } from "./code-cache.ts";
import { isNode } from "./runtime.ts";

/** Of the package's bundles. It is `__dirname` there, which a user's own bundle may lack. */
function ownFolder(): string {
  try {
    return import.meta.dirname ?? "";
  } catch {
    return "";
  }
}

/** The executable, for `process: true`. */
export const PROGRAM: string = ownFolder() && join(ownFolder(), "main.js");

function preload(): CachedBundle<unknown> | null {
  // A test runner with a sandbox has its own modules, and the engine must get its globals.
  if (!isNode || runInThisContext("globalThis") !== globalThis) return null;
  // A bundler may have left no such file, and no folder either.
  if (ownFolder() === "") return null;
  const path = join(ownFolder(), "engine.cjs");
  if (!existsSync(path)) return null;
  const { cache } = createRequire(path);
  if (cache[path] !== undefined) return null;
  const engine = loadCached(path, "kit");
  const { exports } = engine;
  cache[path] = Object.assign(new Module(path), { exports, filename: path, loaded: true });
  return engine;
}

const engine = preload();

/** Saves the code that has run once this has started. A cluster runs more than a server. */
export async function caching<T>(what: "server" | "cluster", starting: Promise<T>): Promise<T> {
  const started = await starting;
  engine?.save(what === "server" ? 0 : 1);
  return started;
}

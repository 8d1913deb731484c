/**
 * A bundle that threads load on first use. A server reads it into shared memory at its start, since
 * the package on disk may have been upgraded or removed by then.
 */
import { readFileSync } from "node:fs";
import { compileFunction } from "node:vm";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

/** Call it before any thread starts. The file must be CommonJS, and must require nothing. */
export function keepBundle(name: "stemmers", file: URL): void {
  let source: Buffer;
  try {
    source = readFileSync(file);
  } catch {
    // The bundle is optional: a command that needs it reports the missing file.
    return;
  }
  const shared = new SharedArrayBuffer(source.length);
  new Uint8Array(shared).set(source);
  setEnvironmentData(`zerohop:${name}`, shared);
}

/** Runs the bundle and returns its exports. Null if it was not kept, as in an embedded store. */
export function loadKeptBundle(name: "stemmers"): unknown {
  const shared = getEnvironmentData(`zerohop:${name}`) as SharedArrayBuffer | undefined;
  if (shared === undefined) return null;
  const loaded = { exports: {} };
  compileFunction(Buffer.from(shared).toString(), ["module", "exports"])(loaded, loaded.exports);
  return loaded.exports;
}

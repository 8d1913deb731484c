/**
 * Loads a CommonJS bundle with V8's code cache, since compiling is most of a server's start.
 *
 * The cache is in `.cache` beside the bundle, so whoever can change it could change the code too.
 * Where it cannot be read or written, the bundle is compiled each time. Node has its own cache only
 * from version 22, and keeps it in a folder that all users share.
 *
 * A cache file is the CRC-32 of the source and of V8's data, then that data: V8 checks neither.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { cachedDataVersionTag } from "node:v8";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";
import { isNode } from "./runtime.ts";

const CHECKSUM_BYTES = 4;

export type CachedBundle<Exports> = {
  readonly exports: Exports;
  /** Writes the cache if there was none, with the functions that have run so far. */
  save(): void;
};

export function loadCached<Exports>(path: string): CachedBundle<Exports> {
  const require = createRequire(path);
  if (!isNode) return { exports: require(path) as Exports, save() {} };
  const source = readFileSync(path);
  const seed = crc32(source);
  const file = join(dirname(path), ".cache", `${basename(path)}-${cachedDataVersionTag()}`);
  const cachedData = readCache(file, seed);
  const wrapped = `(function (module, exports, require) {${source.toString()}\n})`;
  const script = new Script(wrapped, { filename: path, cachedData });
  const module = { exports: {} };
  script.runInThisContext()(module, module.exports, require);
  const isCached = script.cachedDataRejected === false;
  return {
    exports: module.exports as Exports,
    save() {
      if (!isCached) writeCache(file, seed, script);
    },
  };
}

function readCache(file: string, seed: number): Buffer | undefined {
  try {
    const bytes = readFileSync(file);
    const data = bytes.subarray(CHECKSUM_BYTES);
    return bytes.readUInt32LE() === crc32(data, seed) ? data : undefined;
  } catch {
    return undefined;
  }
}

function writeCache(file: string, seed: number, script: Script): void {
  const fresh = `${file}.${process.pid}`;
  try {
    mkdirSync(dirname(file), { recursive: true });
    // Fails before the costly part if the folder is read-only.
    writeFileSync(fresh, "");
  } catch {
    return;
  }
  try {
    const data = script.createCachedData();
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32LE(crc32(data, seed));
    writeFileSync(fresh, Buffer.concat([checksum, data]));
    renameSync(fresh, file);
  } catch {
    rmSync(fresh, { force: true });
  }
}

/**
 * The lock of folder-lock.ts for a caller that cannot await. Each handle of a store listens on a
 * socket of its own, so the folder stays locked until the last one closes or its thread ends. Two
 * stores that open at the same moment may both be refused, but never both admitted.
 */
import { readdirSync, symlinkSync, unlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { Worker } from "node:worker_threads";
import { FOLDER_LOCK_ANSWER_MS } from "../../limits.ts";
import { errorText } from "../config-host.ts";
import { randomHex } from "../entropy.ts";
import { type FolderLock, HOLDING, NAME } from "./folder-lock.ts";

/** The longest path of a socket on macOS, which allows the least. */
const PATH_BYTES_MAX = 103;
/** Another process's lock may have a longer name, by its process id. */
const SPARE_BYTES = 7;
/** Includes the start of a thread on a busy machine. */
const PROBE_MS = 4 * FOLDER_LOCK_ANSWER_MS;
const GONE = 1;
const THERE = 2;

/** Connecting needs an event loop, so a short-lived thread does it while the caller waits. */
const PROBE = `
  const { paths, states } = require("node:worker_threads").workerData;
  paths.forEach((path, i) => {
    const tell = (error) => {
      const isGone = error?.code === "ECONNREFUSED" || error?.code === "ENOENT";
      Atomics.store(states, i, isGone ? ${GONE} : ${THERE});
      Atomics.notify(states, i);
      peer.destroy();
    };
    const peer = require("node:net").connect({ path }, tell).on("error", tell);
  });`;

/** With `joins`, the caller shares a lock that its store holds already. */
export function lockFolderSync(folder: string, what: string, joins: boolean): FolderLock {
  const absolute = resolve(folder);
  const own = `${what}.lock.${process.pid}.${randomHex(6)}`;
  const server = process.getBuiltinModule("node:net").createServer((peer) => {
    peer.on("error", () => undefined);
    peer.unref().end(HOLDING);
  });
  // `listening` tells of a failure at once.
  server.on("error", () => undefined).unref();
  const release = (): void => {
    server.close();
    remove(join(absolute, own));
  };
  const isLong = Buffer.byteLength(join(absolute, own)) + SPARE_BYTES > PATH_BYTES_MAX;
  const short = isLong ? `/tmp/zerohop.${randomHex(6)}` : absolute;
  try {
    if (isLong) symlinkSync(absolute, short);
    server.listen({ path: join(short, own), exclusive: true });
    if (!server.listening) throw new Error("No socket can be made there");
    const holder = joins ? undefined : holderOf(short, what, own);
    if (holder === undefined) return { kind: "held", release };
    release();
    return { kind: "used", processId: NAME.exec(holder)![2]! };
  } catch (error) {
    release();
    return { kind: "impossible", error: errorText(error) };
  } finally {
    if (isLong) remove(short);
  }
}

/** The name of another lock that somebody listens on. Removes those of ended processes. */
function holderOf(folder: string, what: string, own: string): string | undefined {
  const names = readdirSync(folder).filter((name) => NAME.exec(name)?.[1] === what && name !== own);
  if (names.length === 0) return undefined;
  const paths = names.map((name) => join(folder, name));
  const states = new Int32Array(new SharedArrayBuffer(4 * names.length));
  // Without the application's flags and preloads, which might need this thread.
  new Worker(PROBE, { eval: true, execArgv: [], env: {}, workerData: { paths, states } })
    .on("error", () => undefined)
    .unref();
  for (const [i, path] of paths.entries()) {
    Atomics.wait(states, i, 0, PROBE_MS);
    if (Atomics.load(states, i) !== GONE) return names[i];
    remove(path);
  }
  return undefined;
}

function remove(path: string): void {
  try {
    unlinkSync(path);
  } catch {
    // A socket that nobody listens on locks nothing.
  }
}

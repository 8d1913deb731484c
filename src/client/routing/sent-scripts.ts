/**
 * The scripts that each connection has sent. The first call sends the source, because waiting for
 * NOSCRIPT would put later calls before it. A new connection may lead to a server that lacks them.
 */
import type { Connection } from "../connection.ts";
import type { Request } from "../peers.ts";

export const DENIES_EVAL: RegExp = /^NOPERM .*'eval'/;
/** A server keeps the last 500 scripts of EVAL. */
const SCRIPTS_MAX = 400;

export class SentScripts {
  #hashes = new WeakMap<Connection, Set<string>>();

  /** Turns the EVAL among `requests` into EVALSHA, unless it is the connection's first. */
  shorten(connection: Connection, hash: string, requests: readonly Request[]): readonly Request[] {
    const hashes = this.#hashes.get(connection) ?? new Set();
    if (hashes.has(hash))
      return requests.map((words) =>
        words[0] === "EVAL" ? ["EVALSHA", hash, ...words.slice(2)] : words,
      );
    if (hashes.size === SCRIPTS_MAX) hashes.clear();
    this.#hashes.set(connection, hashes.add(hash));
    return requests;
  }

  /** A server that has redirected or deferred a script has not loaded it. */
  refused(connection: Connection, hash: string, error: string): void {
    if (!DENIES_EVAL.test(error) && !/^NOSCRIPT | script: /.test(error))
      this.#hashes.get(connection)?.delete(hash);
  }

  clear(): void {
    this.#hashes = new WeakMap();
  }
}

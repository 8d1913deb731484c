/**
 * The scripts that each connection has sent. The first call sends the source, because waiting for
 * NOSCRIPT would put later calls before it. A new connection may lead to a server that lacks them.
 */
import { sha1Hex } from "../../env/sha1.ts";
import type { Connection } from "../connection.ts";
import type { Request } from "../peers.ts";

const DENIES_EVAL = /^NOPERM .*'eval'/;
/** A server keeps the last 500 scripts of EVAL. */
const SCRIPTS_MAX = 400;

function byHash(words: Request, hash: string): Request {
  return words.toSpliced(0, 2, "EVALSHA", hash);
}

/** The other way to send an EVAL that has failed with this error, or null if there is none. */
export function otherForm(words: Request, hash: string, error: string): Request | null {
  if (error.startsWith("NOSCRIPT ")) return words;
  return DENIES_EVAL.test(error) ? byHash(words, hash) : null;
}

export class SentScripts {
  #hashes = new WeakMap<Connection, Set<string>>();
  readonly #hashOfSource = new Map<string, string>();

  hashOf(source: string): string {
    const known = this.#hashOfSource;
    if (!known.has(source)) {
      if (known.size === SCRIPTS_MAX) known.clear();
      known.set(source, sha1Hex(Buffer.from(source)));
    }
    return known.get(source)!;
  }

  /** Turns the EVAL among `requests` into EVALSHA, unless it is the connection's first. */
  shorten(connection: Connection, hash: string, requests: readonly Request[]): readonly Request[] {
    const hashes = this.#hashes.get(connection) ?? new Set();
    if (hashes.has(hash))
      return requests.map((words) => (words[0] === "EVAL" ? byHash(words, hash) : words));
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

/**
 * The scripts that each connection has sent. The first call sends the source, because waiting for
 * NOSCRIPT would put later calls before it. A new connection may lead to a server that lacks them.
 */
import { sha1Hex } from "../../env/sha1.ts";
import { lowerWord } from "../command-info.ts";
import type { Connection } from "../connection.ts";
import type { Request } from "../peers.ts";

const DENIES_EVAL = /^NOPERM .* has no permissions to run the 'eval' command/;
const LACKS_SCRIPT = /^NOSCRIPT No matching script\.(?: Please use EVAL\.)?$/;
/** A server keeps the last 500 scripts of EVAL. */
const SCRIPTS_MAX = 400;

function byHash(words: Request, hash: string): Request {
  const short = words.slice();
  short[0] = "EVALSHA";
  short[1] = hash;
  return short;
}

/** The other way to send an EVAL that has failed with this error, or null if there is none. */
export function otherForm(words: Request, hash: string, error: string): Request | null {
  const isMissing = LACKS_SCRIPT.test(error);
  if (!isMissing && !DENIES_EVAL.test(error)) return null;
  // No command gives a script these errors, but a script may return them as its own.
  if (words.some((word) => lowerWord(word).includes(error.toLowerCase()))) return null;
  return isMissing ? words : byHash(words, hash);
}

export class SentScripts {
  #hashes = new WeakMap<Connection, Set<string>>();
  readonly #hashOfSource = new Map<string, string>();

  hashOf(source: string): string {
    const known = this.#hashOfSource;
    const hash = known.get(source);
    if (hash !== undefined) return hash;
    if (known.size === SCRIPTS_MAX) known.clear();
    return known.set(source, sha1Hex(Buffer.from(source))).get(source)!;
  }

  /** Turns the EVAL among `requests` into EVALSHA, unless it is the connection's first. */
  shorten(connection: Connection, hash: string, requests: readonly Request[]): readonly Request[] {
    const hashes = this.#hashes.get(connection) ?? new Set();
    if (hashes.has(hash))
      return requests.length === 1
        ? [byHash(requests[0]!, hash)]
        : requests.map((words) => (words[0] === "EVAL" ? byHash(words, hash) : words));
    if (hashes.size === SCRIPTS_MAX) hashes.clear();
    this.#hashes.set(connection, hashes.add(hash));
    return requests;
  }

  /** A server that has redirected or deferred a script has not loaded it. */
  refused(connection: Connection, hash: string, error: string): void {
    if (!DENIES_EVAL.test(error) && !/ script: /.test(error)) this.forget(connection, hash);
  }

  forget(connection: Connection, hash: string): void {
    this.#hashes.get(connection)?.delete(hash);
  }

  clear(): void {
    this.#hashes = new WeakMap();
  }
}

/**
 * A client's name, library name and library version. CLIENT LIST separates fields with spaces, so
 * only printable characters are allowed. They are stored in a fixed-size row, so each has a length
 * limit.
 *
 * Redis checks and shows them as C strings, up to the first zero byte. Later bytes are unchecked,
 * and only CLIENT GETNAME returns them.
 */

import type { Args } from "../../base/args.ts";
import { NAME_BYTES_MAX } from "../../observe/client-table.ts";
import type { SessionUser } from "../core/hosts/server.ts";

/** The user of a client that has not authenticated as another. */
export const DEFAULT_USER = "default";

/** The program that a store is embedded in. No rule binds it. */
export const APPLICATION: SessionUser = { name: DEFAULT_USER, isFree: true };

const FIRST_PRINTABLE = 33;
const LAST_PRINTABLE = 126;

/** Checks only up to the first zero byte. */
export function isPrintable(args: Args, i: number): boolean {
  const source = args.source(i);
  const end = args.end[i]!;
  for (let at = args.start[i]!; at < end; at++) {
    const byte = source[at]!;
    if (byte === 0) return true;
    if (byte < FIRST_PRINTABLE || byte > LAST_PRINTABLE) return false;
  }
  return true;
}

/** Why argument `i` cannot be a client's name, or null. An empty name clears it. */
export function nameError(args: Args, i: number): string | null {
  if (!isPrintable(args, i)) {
    return "ERR Client names cannot contain spaces, newlines or special characters.";
  }
  return args.length(i) > NAME_BYTES_MAX ? tooLong("Client names", NAME_BYTES_MAX) : null;
}

export function tooLong(what: string, limit: number): string {
  return `ERR ${what} cannot be longer than ${limit} bytes`;
}

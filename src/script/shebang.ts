/** The first line of a script, `#!lua flags=no-writes,allow-stale`, which says what it may do. */

import { Args } from "../base/args.ts";
import { latin1Bytes } from "../base/bytes.ts";
import { INLINE_MAX } from "../limits.ts";
import { splitInline } from "../protocol/inline.ts";

/** Upstash's own flag, which changes nothing here. Redis refuses it, so it is for HTTP only. */
export const KEY_LOCKING = "allow-key-locking";

export type ScriptFlag =
  | "no-writes"
  | "allow-oom"
  | "allow-stale"
  | "no-cluster"
  | "allow-cross-slot-keys"
  | typeof KEY_LOCKING;

/** In the order in which FUNCTION LIST shows them. */
export const FLAGS: readonly ScriptFlag[] = [
  ...(["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"] as const),
];

export interface Shebang {
  /** Null for a script without such a line: it may do what scripts always could. */
  readonly flags: ReadonlySet<ScriptFlag> | null;
  /** Where the text for Lua begins: at the line's end, so that lines keep their numbers. */
  readonly length: number;
}

const NONE: Shebang = { flags: null, length: 0 };

/** The error is without a code. */
export function parseShebang(script: string, isHttp = false): Shebang | { readonly error: string } {
  if (!script.startsWith("#!")) return NONE;
  const length = script.indexOf("\n");
  if (length < 0) return { error: "Invalid script shebang" };
  const words = wordsOf(script.slice(0, length));
  if (words === undefined) return { error: "Invalid engine in script shebang" };
  const [engine, ...options] = words;
  if (engine !== "#!lua") return { error: `Unexpected engine in script shebang: ${engine}` };
  const flags = new Set<ScriptFlag>();
  for (const option of options) {
    if (!option.startsWith("flags=")) return { error: `Unknown lua shebang option: ${option}` };
    const names = option.slice("flags=".length);
    for (const name of names === "" ? [] : names.split(",")) {
      const flag = isHttp && name === KEY_LOCKING ? name : FLAGS.find((known) => known === name);
      if (flag === undefined) return { error: `Unexpected flag in script shebang: ${name}` };
      flags.add(flag);
    }
  }
  return { flags, length };
}

export function wordsOf(line: string): string[] | undefined {
  if (line.length > INLINE_MAX) return undefined;
  const args = new Args();
  args.buffer = latin1Bytes(line);
  if (!splitInline(args.buffer, 0, args.buffer.length, args)) return undefined;
  return Array.from({ length: args.count }, (_, i) => args.text(i));
}

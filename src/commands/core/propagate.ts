/**
 * Propagates a command's effect as commands that have the same result whenever they are replayed
 * (see keyspace/effects.ts). Keys and values are arguments of the request.
 */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { CommandWriter } from "../../keyspace/effects.ts";

/** Writes argument `i` as the next word. */
export function put(words: CommandWriter, args: Args, i: number): void {
  words.word(args.source(i), args.start[i]!, args.end[i]!);
}

/** DEL of the key in argument `i`. */
export function propagateDeletion(db: Database, args: Args, i: number): void {
  const { effects } = db.store;
  if (effects !== null) put(effects.command("DEL", 2), args, i);
}

/** PERSIST of the key in argument `i`. */
export function propagatePersistence(db: Database, args: Args, i: number): void {
  const { effects } = db.store;
  if (effects !== null) put(effects.command("PERSIST", 2), args, i);
}

/** PEXPIREAT of the key in argument `i`. */
export function propagateExpiry(db: Database, args: Args, i: number, unixMs: number): void {
  const words = db.store.effects?.command("PEXPIREAT", 3);
  if (words === undefined) return;
  put(words, args, i);
  words.integer(unixMs);
}

/** SET of the key in argument `i` to argument `value`, with an expiry. */
export function propagateTimedString(
  db: Database,
  args: Args,
  i: number,
  value: number,
  unixMs: number,
): void {
  const words = db.store.effects?.command("SET", 5);
  if (words === undefined) return;
  put(words, args, i);
  put(words, args, value);
  words.text("PXAT");
  words.integer(unixMs);
}

/** SET of the key in argument `i` to argument `value`, without a new expiry. */
export function propagateString(
  db: Database,
  args: Args,
  i: number,
  value: number,
  keepsTime: boolean,
): void {
  const words = db.store.effects?.command("SET", keepsTime ? 4 : 3);
  if (words === undefined) return;
  put(words, args, i);
  put(words, args, value);
  if (keepsTime) words.text("KEEPTTL");
}

/** SET of the key in argument `i` to some bytes. */
export function propagateBytes(db: Database, args: Args, i: number, bytes: Uint8Array): void {
  const words = db.store.effects?.command("SET", 3);
  if (words === undefined) return;
  put(words, args, i);
  words.word(bytes, 0, bytes.length);
}

/** SET of the key in argument `i` to a text, keeping its expiry. */
export function propagateText(db: Database, args: Args, i: number, text: string): void {
  const words = db.store.effects?.command("SET", 4);
  if (words === undefined) return;
  put(words, args, i);
  words.text(text);
  words.text("KEEPTTL");
}

/** The request up to argument `end`, with `changed` arguments replaced and `more` appended. */
export function propagateRequest(
  db: Database,
  args: Args,
  name: string,
  end: number,
  more: readonly string[],
  changed: ReadonlyMap<number, number> = NONE,
): void {
  const words = db.store.effects?.command(name, end + more.length);
  if (words === undefined) return;
  for (let i = 1; i < end; i++) {
    const value = changed.get(i);
    if (value === undefined) put(words, args, i);
    else words.integer(value);
  }
  for (const word of more) words.text(word);
}

/** `name`, the key in argument 1, `options`, and then the arguments from `first` up to `end`. */
export function propagateWithOptions(
  db: Database,
  args: Args,
  name: string,
  options: readonly (string | number)[],
  first = 0,
  end = 0,
): void {
  const words = db.store.effects?.command(name, 2 + options.length + end - first);
  if (words === undefined) return;
  put(words, args, 1);
  for (const word of options) words.text(String(word));
  for (let i = first; i < end; i++) put(words, args, i);
}

const NONE: ReadonlyMap<number, number> = new Map();

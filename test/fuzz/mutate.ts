/** Damages valid input. Texts have one character per byte. */
import type { Random } from "../support/random.ts";
import { EXTREMES } from "./calls.ts";

/** Lengths and counts of binary formats, at their edges. */
const EDGES = [
  ...["\x00", "\x01", "\x3f", "\x7f", "\x80", "\x81", "\xc3", "\xfe", "\xff", "\xff\xff"],
  ...["\x00\x00\x00\x00", "\x7f\xff\xff\xff", "\xff\xff\xff\x7f", "\xff\xff\xff\xff"],
  ...["\x80\xff\xff\xff\xff", `\x81${"\xff".repeat(8)}`, "\x00\x1f\xff\xff\xff\xff\xff\xff"],
];

export type Mutation = {
  /** Pieces that mean something in the format. */
  readonly words: readonly string[];
  /** Other valid inputs, to splice with. */
  readonly corpus: readonly string[];
};

function mutateOnce(text: string, random: Random, { corpus, words }: Mutation): string {
  const at = random.below(text.length + 1);
  const to = Math.min(text.length, at + random.pick([1, 1, 2, 4, 12, 60]));
  const [head, part, tail] = [text.slice(0, at), text.slice(at, to), text.slice(to)];
  const overwrite = (piece: string): string => head + piece + text.slice(at + piece.length);
  const other = random.pick(corpus);
  const ways: readonly (() => string)[] = [
    () => head,
    () => head + tail,
    () => head + part.repeat(random.pick([2, 2, 3, 300])) + tail,
    () => head + other.slice(random.below(other.length + 1)),
    () => head + random.pick(words) + part + tail,
    () => head + (part + tail).replace(/[\w.-]+/, () => random.pick(words)),
    () => head + (part + tail).replace(/-?\d+/, random.pick(EXTREMES)),
    () => overwrite(random.pick(words)),
    () => overwrite(random.pick(EDGES)),
    () => overwrite(String.fromCharCode(random.below(256))),
    () => overwrite(String.fromCharCode((text.charCodeAt(at) ^ (1 << random.below(8))) & 255)),
    () => overwrite(String.fromCharCode((text.charCodeAt(at) + random.pick([1, 255])) & 255)),
  ];
  return random.pick(ways)();
}

export function mutate(text: string, random: Random, mutation: Mutation): string {
  let damaged = text;
  for (let n = random.pick([1, 1, 1, 2, 4]); n > 0; n--)
    damaged = mutateOnce(damaged, random, mutation);
  return damaged;
}

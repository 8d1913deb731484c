/** The requests that a connection has received and not yet begun. */
import { latin1 } from "../../base/bytes.ts";
import { ARRAY, ElementReader, ProtocolError } from "../../base/element-reader.ts";
import type { Backlog } from "../../server/session/backlog.ts";
import type { SentCommand } from "../types.ts";

const WORD_MAX = 64;

function headOfWords(words: readonly string[]): string {
  return words
    .slice(0, 2)
    .map((word) => word.slice(0, WORD_MAX).toUpperCase())
    .join(" ");
}

/** A request's first two words, in upper case. */
export function headOf({ args, command }: SentCommand): string {
  return headOfWords([...command.split(" "), ...args.slice(0, 1)]);
}

/** The head of each request, up to the first that is incomplete, inline or malformed. */
export function queuedRequests({ bytes, end, start }: Backlog): string[] {
  const reader = new ElementReader().open(bytes.subarray(start, end));
  const heads: string[] = [];
  try {
    while (reader.read() && reader.mark === ARRAY) {
      const [count, words] = [reader.children, [] as string[]];
      while (words.length < Math.min(count, 2) && reader.read())
        words.push(
          latin1(reader.bytes, reader.start, Math.min(reader.end, reader.start + WORD_MAX)),
        );
      if (reader.skip(count - words.length) > 0) break;
      heads.push(headOfWords(words));
    }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
  }
  return heads;
}

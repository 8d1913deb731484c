/**
 * The ID "$" of XREAD means the stream's end at the time of the request. A call that is sent again
 * would miss the entries since its first attempt, so the client looks that end up first.
 */
import { AS_TEXT } from "../../api/reply-decoder.ts";
import { isClientError, ReplyError } from "../client-errors.ts";
import { lowerWord } from "../command-info.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import type { Oversight } from "./oversight.ts";
import type { SendHost } from "./sending.ts";

function isEnd(id: Word): boolean {
  return lowerWord(id) === "$";
}

/** The IDs end the request, one for each of its `count` streams. */
export function readsFromEnd(words: Request, count: number): boolean {
  return count > 0 && words.slice(-count).some(isEnd);
}

/** If the server refuses to tell, the ID stays, and XREAD reports any error of the key. */
export async function withFixedIds(
  host: SendHost,
  words: Request,
  keys: readonly Word[],
  oversight: Oversight | undefined,
): Promise<Request> {
  const lastIdOf = (key: Word): Promise<Word> =>
    host.send([["XREVRANGE", key, "+", "-", "COUNT", 1]], AS_TEXT, { oversight }).then(
      (entries) => (entries as [id: string][])[0]?.[0] ?? "0-0",
      (error: unknown) => {
        if (error instanceof ReplyError && /^(?:NOPERM|WRONGTYPE|ERR)$/.test(error.code))
          return "$";
        if (isClientError(error)) error.command = "XREAD";
        throw error;
      },
    );
  const ids = words.slice(-keys.length).map((id, i) => (isEnd(id) ? lastIdOf(keys[i]!) : id));
  return [...words.slice(0, -keys.length), ...(await Promise.all(ids))];
}

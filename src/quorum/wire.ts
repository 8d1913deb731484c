/**
 * The quorum port speaks RESP arrays of bulk strings: the verb, the number of a group, then the
 * fields that `FIELDS` lists for the verb. A position or a rank takes two words. An option comes
 * last, and takes a word only if it is set.
 */

import { EPOCH_MAX, QUORUM_MESSAGE_BYTES_MAX } from "../limits.ts";
import { type Rank, wireOffset } from "../replication/rank.ts";
import type { GroupMessage } from "./message.ts";

type Kind = "number" | "flag" | "text" | "position" | "option";
type Fields = {
  readonly [Message in GroupMessage as Message["verb"]]: Record<
    Exclude<keyof Message, "verb">,
    Kind
  >;
};

const FIELDS: Fields = {
  HB: { epoch: "number", answers: "number", rank: "position", isEligible: "flag" },
  ANNOUNCE: { epoch: "number", sentMs: "number", rank: "position", isShort: "option" },
  PREVOTE: { epoch: "number", rank: "position" },
  OFFER: { epoch: "number", rank: "position" },
  ACCEPT: { epoch: "number", isTrial: "flag" },
  ASSENT: { epoch: "number", isTrial: "flag" },
  RESIGN: { epoch: "number", position: "position" },
  SUCCEED: { epoch: "number" },
  ORIGIN: { id: "text", start: "position", base: "position", isFinal: "flag" },
  LINEAGE: { id: "text", spread: "number", hasCopy: "flag", hasKeys: "flag", leads: "flag" },
  OUTSIDE: {},
  FILES: { isPersistent: "flag" },
  LEAVE: { epoch: "number", answers: "number", rank: "position" },
  RELEASE: {},
  STOPPED: { position: "position", floor: "position" },
  KEPT: { position: "position" },
  COPY: {},
  HAS: { rank: "position", keys: "number", bytes: "number", isWriter: "flag", isOpen: "flag" },
  WRITER: { epoch: "number", writer: "text", from: "text" },
  OWNERS: { announced: "text" },
  EARLIER: { parts: "text", asks: "flag" },
};

const FIELD_LISTS: ReadonlyMap<string, readonly (readonly [string, Kind])[]> = new Map(
  Object.entries(FIELDS).map(([verb, fields]) => [verb, Object.entries<Kind>(fields)]),
);

export function messageWords(group: number, message: GroupMessage): string[] {
  const words = [message.verb, String(group)];
  for (const [name, kind] of FIELD_LISTS.get(message.verb)!) {
    const value = (message as Record<string, unknown>)[name];
    if (kind === "position") {
      const rank = value as Rank;
      words.push(String(rank.generation), String(wireOffset(rank)));
    } else if (kind !== "option") words.push(String(kind === "flag" ? Number(value) : value));
    else if (value === true) words.push("1");
  }
  return words;
}

/** Null for an unknown verb, a wrong word count or an invalid number. */
export function parseMessage(
  words: readonly string[],
): { group: number; message: GroupMessage } | null {
  const verb = words[0]!;
  const fields = FIELD_LISTS.get(verb);
  if (fields === undefined) return null;
  let at = 1;
  let isValid = true;
  const number = (): number => {
    const word = words[at++] ?? "";
    isValid &&= /^-?\d{1,16}$/.test(word);
    return Number(word);
  };
  const group = number();
  const message: Record<string, unknown> = { verb };
  for (const [name, kind] of fields) {
    if (kind === "position") message[name] = { generation: number(), offset: number() };
    else if (kind === "text") message[name] = words[at++];
    else if (kind !== "option") message[name] = kind === "flag" ? number() !== 0 : number();
    else if (at < words.length) message[name] = number() !== 0;
  }
  isValid &&= Math.abs(Number(message["epoch"] ?? 0)) <= EPOCH_MAX;
  const parsed = message as GroupMessage;
  if (parsed.verb === "ORIGIN") isValid &&= parsed.base.generation <= parsed.start.generation;
  return isValid && at === words.length ? { group, message: parsed } : null;
}

/** Cuts a stream into arrays of words. No word of this protocol contains a line break. */
export class WordReader {
  private rest = "";

  /** Returns the complete arrays; null if the stream is malformed or an array is too long. */
  read(text: string): string[][] | null {
    const lines = (this.rest + text).split("\r\n");
    const whole = lines.length - 1;
    const arrays: string[][] = [];
    let at = 0;
    while (at < whole) {
      if (!/^\*[1-9]\d?$/.test(lines[at]!)) return null;
      const end = at + 1 + 2 * Number(lines[at]!.slice(1));
      if (end > whole) break;
      const words: string[] = [];
      for (at++; at < end; at += 2) {
        if (lines[at] !== `$${lines[at + 1]!.length}`) return null;
        words.push(lines[at + 1]!);
      }
      arrays.push(words);
    }
    this.rest = lines.slice(at).join("\r\n");
    return this.rest.length > QUORUM_MESSAGE_BYTES_MAX ? null : arrays;
  }
}

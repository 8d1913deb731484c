/** Turns the path and the body of a request into commands. */
import { toBinary } from "../base/bytes.ts";
import { REST_VALUES_MAX } from "../limits.ts";
import { Refusal } from "./refusal.ts";

/** One character for each byte. */
export type Words = readonly string[];

export type Target = {
  readonly segments: Words;
  /** The parameters, names and values in turn, without `_token`. */
  readonly parameters: Words;
  readonly token: string | null;
};

export type Job = {
  readonly kind: "command" | "pipeline" | "transaction" | "events";
  readonly commands: readonly Words[];
};

/** Stands for a command with a null among its words, which fails alone. */
export const HAS_NULL: Words = [];

const TOO_MANY = new Refusal(413, `ERR The body has more than ${REST_VALUES_MAX} values`);
const ROOT: Target = { segments: [], parameters: [], token: null };
const BATCHES: ReadonlyMap<string, Job["kind"]> = new Map([
  ["pipeline", "pipeline"],
  ["multi-exec", "transaction"],
]);
const EVENTS = /^(?:p?subscribe|monitor)$/i;
const COMMAND_SHAPE = 'a command is a JSON array that is not empty, like ["GET", "key"]';
const BATCH_SHAPE = 'the body must be a JSON array of commands, like [["GET", "key"]]';

export function targetOf(requested: string): Target {
  if (requested === "/") return ROOT;
  // A client that takes this port for a proxy sends the whole URL.
  const url = requested.replace(/^https?:\/\/[^/?]*/i, "");
  const question = url.indexOf("?");
  const segments = (question < 0 ? url : url.slice(0, question)).split("/").slice(1);
  if (segments.at(-1) === "") segments.pop();
  const parameters: string[] = [];
  let token: string | null = null;
  for (const pair of question < 0 ? [] : url.slice(question + 1).split("&")) {
    const equals = pair.indexOf("=");
    if (pair.startsWith("_token=")) {
      token = unescaped(pair.slice(equals + 1));
    } else if (pair !== "") {
      const parts = equals < 0 ? [pair] : [pair.slice(0, equals), pair.slice(equals + 1)];
      for (const part of parts) if (part !== "") parameters.push(part.replaceAll("+", " "));
    }
  }
  return { segments: segments.map(unescaped), parameters: parameters.map(unescaped), token };
}

/** Unlike `decodeURIComponent`, this takes bytes that are not UTF-8. */
function unescaped(text: string): string {
  return text.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}

/** `takes` says whether a command can have so many words. */
export function jobOf(
  { parameters, segments }: Target,
  body: Buffer,
  takes: (name: string, count: number) => boolean,
): Job | Refusal {
  const [first] = segments;
  const kind = first === undefined ? "command" : BATCHES.get(first);
  if (kind !== undefined) {
    if (hasTooManyValues(body)) return TOO_MANY;
    const commands = commandsOf(body, kind !== "command");
    return typeof commands === "string" ? new Refusal(400, `ERR ${commands}`) : { kind, commands };
  }
  // Upstash's client sends a body with a subscription, which means nothing.
  if (EVENTS.test(first!)) return { kind: "events", commands: [segments] };
  // An empty body is a value too if the path lacks one, or a parameter would take its place.
  const hasValue = body.length > 0 || !takes(first!, segments.length);
  const value = hasValue ? [body.toString("latin1")] : [];
  return { kind: "command", commands: [[...segments, ...value, ...parameters]] };
}

/** Parsed, tiny values take many times the memory of their text. */
function hasTooManyValues(body: Buffer): boolean {
  if (body.length <= REST_VALUES_MAX) return false;
  const text = body.toString("latin1");
  let count = 0;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '"') at = endOfString(text, at);
    else if (char === "," || char === "[" || char === "{") count++;
  }
  return count > REST_VALUES_MAX;
}

/** The commands, or what is wrong. */
function commandsOf(body: Buffer, isBatch: boolean): Words[] | string {
  if (body.length === 0) return `The body is empty: ${isBatch ? BATCH_SHAPE : COMMAND_SHAPE}`;
  const text = body.toString("utf8");
  if (text.includes("\ufffd") && !body.equals(Buffer.from(text))) return "The body is not UTF-8";
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    return `The body is not JSON: ${(error as Error).message}`;
  }
  const commands = isBatch ? parsed : [parsed];
  if (!Array.isArray(commands) || commands.length === 0) return `No commands: ${BATCH_SHAPE}`;
  const isAscii = text.length === body.length && !text.includes("\\u");
  let literals: Iterator<string> | null = null;
  for (const [index, words] of commands.entries()) {
    if (!Array.isArray(words) || words.length === 0) return `Not a command: ${COMMAND_SHAPE}`;
    for (let i = 0; i < words.length; i++) {
      if (words[i] === null) commands[index] = HAS_NULL;
      if (typeof words[i] !== "string") {
        literals ??= literalsOf(text, isBatch ? 2 : 1);
        words[i] = literals.next().value;
      }
      if (!isAscii) words[i] = toBinary(words[i]);
    }
  }
  return commands;
}

/**
 * The source text of each value at this depth that is not a string. `JSON.parse` would change
 * 9007199254740993 and 1.0. The text is valid JSON.
 */
function* literalsOf(text: string, depth: number): Generator<string> {
  let level = 0;
  let start = -1;
  for (let at = 0; at < text.length; at++) {
    const char = text[at]!;
    if (level === depth) {
      const isEnd = char === "," || char === "]";
      if (isEnd && start >= 0) yield text.slice(start, at).trimEnd();
      if (isEnd) start = -1;
      else if (start < 0 && char > " " && char !== '"') start = at;
    }
    if (char === '"') at = endOfString(text, at);
    else if (char === "[" || char === "{") level++;
    else if (char === "]" || char === "}") level--;
  }
}

function endOfString(text: string, quote: number): number {
  let at = quote + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at;
}

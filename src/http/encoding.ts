/** Replies of RESP2 as the body of a response: JSON, or events. */
import { ARRAY, BULK, ElementReader, ERROR, INTEGER } from "../base/element-reader.ts";
import { JsonPiece } from "./json-piece.ts";
import { itemsOf, textOf } from "./replies.ts";

const OK: Buffer = Buffer.from("+OK\r\n");
/** About the length of a piece of JSON. A multiple of 3, so that pieces of base64 can be joined. */
export const PIECE_BYTES: number = 3 * 16384;

export function errorJson(text: string): string {
  return `{"error":${JSON.stringify(text)}}`;
}

/** An array with the JSON of each reply, in pieces. */
export function* resultsJson(replies: readonly Buffer[], isBase64: boolean): Generator<string> {
  let json = "[";
  for (const [index, reply] of replies.entries()) {
    if (index > 0) json += ",";
    for (const piece of resultJson(reply, isBase64)) {
      json += piece;
      if (json.length < PIECE_BYTES) continue;
      yield json;
      json = "";
    }
  }
  yield `${json}]`;
}

/** `{"result":...}` or `{"error":...}`, in pieces. */
export function resultJson(reply: Buffer, isBase64: boolean): Iterable<string> {
  if (reply[0] === ERROR) return [errorJson(textOf(reply))];
  // Clients leave "OK" undecoded only here, not inside an array.
  if (reply.length === OK.length && reply.equals(OK)) return ['{"result":"OK"}'];
  return valueJson(reply, isBase64);
}

function* valueJson(reply: Buffer, isBase64: boolean): Generator<string> {
  const reader = new ElementReader().open(reply);
  /** For each array that is open, the elements that it lacks. */
  const open: number[] = [];
  const json = new JsonPiece();
  json.mark('{"result":');
  while (reader.read()) {
    if (reader.mark === ARRAY && reader.count > 0) {
      open.push(reader.count);
      json.mark("[");
      continue;
    }
    if (reader.mark === BULK && reader.count > PIECE_BYTES) {
      yield `${json.take()}"`;
      yield* stringJson(reply.subarray(reader.start, reader.end), isBase64);
      json.mark('"');
    } else {
      addElement(json, reply, reader, isBase64);
    }
    while (open.length > 0 && --open[open.length - 1]! === 0) {
      open.pop();
      json.mark("]");
    }
    if (open.length > 0) json.mark(",");
    if (json.length >= PIECE_BYTES) yield json.take();
  }
  yield `${json.take()}}`;
}

/** What stands between the quotes of a long string. */
function* stringJson(bytes: Buffer, isBase64: boolean): Generator<string> {
  for (let start = 0, end = 0; start < bytes.length; start = end) {
    end = Math.min(start + PIECE_BYTES, bytes.length);
    if (!isBase64) end = characterStart(bytes, end);
    const text = bytes.toString(isBase64 ? "base64" : "utf8", start, end);
    yield isBase64 ? text : JSON.stringify(text).slice(1, -1);
  }
}

/** Where the UTF-8 character around `at` begins. A stray continuation byte stands for itself. */
function characterStart(bytes: Buffer, at: number): number {
  for (let start = at; start > at - 4; start--) if ((bytes[start] ?? 0) >> 6 !== 2) return start;
  return at;
}

function addElement(
  json: JsonPiece,
  reply: Buffer,
  element: ElementReader,
  isBase64: boolean,
): void {
  const { count, end, mark, start } = element;
  if (count < 0) json.mark("null");
  else if (mark === ARRAY) json.mark("[]");
  else if (mark === INTEGER) json.integer(reply, start, end);
  else if (mark === ERROR) json.add(errorJson(reply.toString("utf8", start, end)));
  else json.string(reply, start, end, isBase64);
}

/**
 * A server-sent event, such as `data: message,CHANNEL,TEXT`. Upstash's client takes each line that
 * starts with "data: " for a message of its own. So further lines go without the optional space,
 * and a message cannot pose as another.
 */
export function eventText(reply: Buffer): string {
  const text = reply[0] === ARRAY ? itemsOf(reply).map(textOf).join() : textOf(reply);
  const lines = text.replace(/(?:\r\n|\r|\n)( ?)/g, "\ndata:$1$1");
  return `data: ${text === "OK" ? '"OK"' : lines}\n\n`;
}

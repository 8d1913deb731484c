/** Replies of RESP2 as the body of a response: JSON, or events. */
import { ARRAY, ElementReader, ERROR, INTEGER, itemsOf, textOf } from "./replies.ts";

const OK: Buffer = Buffer.from("+OK\r\n");
/** Short strings are joined as they add up, since each costs more than its text. */
const PIECES_MAX = 4096;

export function errorJson(text: string): string {
  return `{"error":${JSON.stringify(text)}}`;
}

/** `{"result":...}` or `{"error":...}`. */
export function resultJson(reply: Buffer, isBase64: boolean): string {
  if (reply[0] === ERROR) return errorJson(textOf(reply));
  // Clients leave "OK" undecoded only here, not inside an array.
  if (reply.length === OK.length && reply.equals(OK)) return '{"result":"OK"}';
  const reader = new ElementReader();
  /** For each array that is open, the elements that it lacks. */
  const open: number[] = [];
  const pieces: string[] = [];
  let json = "";
  while (reader.read(reply)) {
    if (pieces.length > PIECES_MAX) json += pieces.splice(0).join("");
    if (reader.mark === ARRAY && reader.count > 0) {
      open.push(reader.count);
      pieces.push("[");
      continue;
    }
    pieces.push(elementJson(reply, reader, isBase64));
    while (open.length > 0 && --open[open.length - 1]! === 0) {
      open.pop();
      pieces.push("]");
    }
    if (open.length > 0) pieces.push(",");
  }
  return `{"result":${json}${pieces.join("")}}`;
}

function elementJson(reply: Buffer, element: ElementReader, isBase64: boolean): string {
  const { count, end, mark, start } = element;
  if (count < 0) return "null";
  if (mark === ARRAY) return "[]";
  if (mark === INTEGER) return reply.toString("latin1", start, end);
  if (mark === ERROR) return errorJson(reply.toString("utf8", start, end));
  if (isBase64) return `"${reply.toString("base64", start, end)}"`;
  return JSON.stringify(reply.toString("utf8", start, end));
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

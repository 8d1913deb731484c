/** Replies of RESP2 as the body of a response: JSON, RESP2 again, or events. */
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, stringOf } from "../client/reply-values.ts";

export function errorReply(text: string): ServerReply {
  return { mark: "-", bytes: Buffer.from(text) };
}

export function errorJson(text: string): string {
  return `{"error":${JSON.stringify(text)}}`;
}

/** `{"result":...}` or `{"error":...}`. */
export function resultJson(reply: ServerReply, isBase64: boolean): string {
  if (reply.mark === "-") return errorJson(stringOf(reply));
  // Clients leave "OK" undecoded only here, not inside an array.
  if (reply.mark === "+" && stringOf(reply) === "OK") return '{"result":"OK"}';
  return `{"result":${valueJson(reply, isBase64)}}`;
}

function valueJson(reply: ServerReply, isBase64: boolean): string {
  if (reply.mark === "nil") return "null";
  if ("items" in reply) return `[${reply.items.map((item) => valueJson(item, isBase64)).join()}]`;
  if (reply.mark === ":") return stringOf(reply);
  if (reply.mark === "-") return errorJson(stringOf(reply));
  return isBase64 ? `"${reply.bytes.toString("base64")}"` : JSON.stringify(stringOf(reply));
}

/** One character for each byte. */
export function respText(reply: ServerReply): string {
  if (reply.mark === "nil") return "$-1\r\n";
  if ("items" in reply) return `*${reply.items.length}\r\n${reply.items.map(respText).join("")}`;
  const length = reply.mark === "$" ? `${reply.bytes.length}\r\n` : "";
  return `${reply.mark}${length}${bytesOf(reply).toString("latin1")}\r\n`;
}

/**
 * A server-sent event, such as `data: message,CHANNEL,TEXT`. Upstash's client takes each line that
 * starts with "data: " for a message of its own. So further lines go without the optional space,
 * and a message cannot pose as another.
 */
export function eventText(reply: ServerReply): string {
  const text = "items" in reply ? reply.items.map(stringOf).join() : stringOf(reply);
  const lines = text.replace(/(?:\r\n|\r|\n)( ?)/g, "\ndata:$1$1");
  return `data: ${text === "OK" ? '"OK"' : lines}\n\n`;
}

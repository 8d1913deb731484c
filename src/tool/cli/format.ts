/**
 * Replies as text, in the forms that redis-cli has. Text is a binary string: a character per byte.
 */
import type { ServerReply } from "../../client/reply-reader.ts";

/** In double quotes, with escapes for what cannot be printed. */
export type Quote = (text: string) => string;
export type Format = "formatted" | "raw" | "json" | "csv";

const SEPARATORS: Readonly<Record<string, string>> = { "~": "~", "%": "#" };
const EMPTY: Readonly<Record<string, string>> = { "~": "(empty set)", "%": "(empty hash)" };
/** The kind of a verbatim string, "txt:", is in front of its text. */
const VERBATIM_HEAD = 4;

/** One reply, with the line feed after it. */
export function show(reply: ServerReply, format: Format, quote: Quote): string {
  switch (format) {
    case "formatted":
      return `${formatted(reply, "", quote)}\n`;
    case "raw":
      return `${raw(reply)}\n`;
    case "json":
      return `${json(reply)}\n`;
    case "csv":
      return `${csv(reply, quote)}\n`;
  }
}

/** The text of a reply that is one. */
export function textOf(reply: ServerReply): string {
  if (!("bytes" in reply)) return "";
  return reply.bytes.toString("latin1", reply.mark === "=" ? VERBATIM_HEAD : 0);
}

/** `indent` is what stands before every line except the first. */
function formatted(reply: ServerReply, indent: string, quote: Quote): string {
  if (reply.mark === "nil") return "(nil)";
  if ("items" in reply) return formattedItems(reply, indent, quote);
  const text = textOf(reply);
  switch (reply.mark) {
    case "-":
      return `(error) ${text}`;
    case ":":
      return `(integer) ${text}`;
    case ",":
      return `(double) ${text}`;
    case "#":
      return text === "t" ? "(true)" : "(false)";
    case "$":
      return quote(text);
    default:
      return text;
  }
}

function formattedItems(
  reply: ServerReply & { items: ServerReply[] },
  indent: string,
  quote: Quote,
): string {
  const { items, mark } = reply;
  if (items.length === 0) return EMPTY[mark] ?? "(empty array)";
  const isMap = mark === "%";
  const count = isMap ? items.length / 2 : items.length;
  const digits = String(count).length;
  const within = indent + " ".repeat(digits + 2);
  const lines: string[] = [];
  for (let i = 0; i < count; i++) {
    const number = `${String(i + 1).padStart(digits)}${SEPARATORS[mark] ?? ")"} `;
    const first = formatted(items[isMap ? 2 * i : i]!, within, quote);
    const value = isMap ? ` => ${formatted(items[2 * i + 1]!, within, quote)}` : "";
    lines.push(number + first + value);
  }
  return lines.join(`\n${indent}`);
}

function raw(reply: ServerReply): string {
  if (reply.mark === "nil") return "";
  if (reply.mark === "%") {
    const pairs: string[] = [];
    for (let i = 0; i < reply.items.length; i += 2) {
      pairs.push(`${raw(reply.items[i]!)} ${raw(reply.items[i + 1]!)}`);
    }
    return pairs.join("\n");
  }
  if ("items" in reply) return reply.items.map(raw).join("\n");
  const text = textOf(reply);
  if (reply.mark === "-") return `${text}\n`;
  if (reply.mark === "#") return text === "t" ? "(true)" : "(false)";
  return text;
}

function json(reply: ServerReply): string {
  if (reply.mark === "nil") return "null";
  if (reply.mark === "%") {
    const pairs: string[] = [];
    for (let i = 0; i < reply.items.length; i += 2) {
      const key = reply.items[i]!;
      pairs.push(
        `${jsonText("bytes" in key ? textOf(key) : json(key))}:${json(reply.items[i + 1]!)}`,
      );
    }
    return `{${pairs.join(",")}}`;
  }
  if ("items" in reply) return `[${reply.items.map(json).join(",")}]`;
  const text = textOf(reply);
  if (reply.mark === "-") return `error:${jsonText(text)}`;
  if (reply.mark === "#") return text === "t" ? "true" : "false";
  return reply.mark === ":" || reply.mark === "," ? text : jsonText(text);
}

/** JSON.stringify leaves bytes above 127 as they are, which together are the text's UTF-8. */
function jsonText(text: string): string {
  return JSON.stringify(text);
}

function csv(reply: ServerReply, quote: Quote): string {
  if (reply.mark === "nil") return "NULL";
  if ("items" in reply) return reply.items.map((item) => csv(item, quote)).join(",");
  const text = textOf(reply);
  if (reply.mark === "-") return `ERROR,${quote(text)}`;
  if (reply.mark === "#") return text === "t" ? "true" : "false";
  return reply.mark === ":" || reply.mark === "," ? text : quote(text);
}

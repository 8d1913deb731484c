/**
 * The text of the `*.meta` files: one `name value` a line, between these two.
 *
 *   format 1
 *   checksum 0123456789abcdef        CRC64 of everything before this line
 */
import { latin1Bytes } from "../base/bytes.ts";
import { type Crc64, crc64 } from "../rdb/crc64.ts";

const FORMAT = "1";
const CHECKSUM_LINE = /^checksum ([0-9a-f]{16})$/;

export function metaText(values: Iterable<readonly [name: string, value: string]>): string {
  let text = `format ${FORMAT}\n`;
  for (const [name, value] of values) text += `${name} ${value}\n`;
  return `${text}checksum ${checksumOf(text)}\n`;
}

/** The values by name; or what is wrong with the file, to be read after its name. */
export function metaValues(text: string): Map<string, string> | string {
  if (text === "") return "is empty";
  if (!text.endsWith("\n")) return "is cut off";
  const lines = text.slice(0, -1).split("\n");
  const sum = CHECKSUM_LINE.exec(lines.pop() ?? "")?.[1];
  if (sum === undefined) return "has no checksum at its end";
  const body = lines.map((line) => `${line}\n`).join("");
  if (sum !== checksumOf(body)) return "is damaged: its checksum is wrong";
  const values = new Map<string, string>();
  for (const line of lines) {
    const space = line.indexOf(" ");
    if (space > 0) values.set(line.slice(0, space), line.slice(space + 1));
  }
  const format = values.get("format");
  values.delete("format");
  return format === FORMAT ? values : `has format ${format}, which is not known here`;
}

function checksumOf(text: string): string {
  const sum: Crc64 = { hi: 0, lo: 0 };
  const bytes = latin1Bytes(text);
  crc64(bytes, 0, bytes.length, sum);
  return hex32(sum.hi) + hex32(sum.lo);
}

function hex32(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}

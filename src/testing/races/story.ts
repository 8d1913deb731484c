/** The lines of a report: who has sent each command or transaction, and its reply. */
import { ReplyDecoder } from "../../api/reply-decoder.ts";
import { PUSH } from "../../base/element-reader.ts";
import type { RanBatch } from "../faults/client-tap.ts";
import { showBatch } from "../faults/selector.ts";
import type { Sender } from "./connection.ts";

const REPLY_MAX = 60;

function show(value: unknown): string {
  if (value === null) return "nil";
  if (value instanceof Error) return value.message;
  if (value instanceof Map) return show([...value].flat());
  if (Array.isArray(value)) return `[${value.slice(0, REPLY_MAX).map(show).join(", ")}]`;
  if (typeof value !== "string" || value === "OK") return String(value);
  return JSON.stringify(value.slice(0, REPLY_MAX));
}

function repliesOf({ commands, output }: RanBatch): string[] {
  const decoder = new ReplyDecoder((text) => new Error(text));
  const bytes = Buffer.concat(output);
  const replies: string[] = [];
  for (let at = 0; replies.length < commands.length; at = decoder.at) {
    if (decoder.open(bytes, at).skip(1) > 0) break;
    if (bytes[at] === PUSH) continue;
    const text = show(decoder.open(bytes, at).value(false));
    replies.push(text.length > REPLY_MAX ? `${text.slice(0, REPLY_MAX)}…` : text);
  }
  return replies;
}

function nameOf(sender: Sender, connection: number): string {
  if (sender === null) return `connection ${connection}`;
  const { habits, name } = sender;
  return habits.connections.size > 1 ? `${name}, connection ${connection}` : name;
}

export function linesOf(batch: RanBatch, senders: readonly Sender[], connection: number): string[] {
  const { commands } = batch;
  const replies = repliesOf(batch);
  const lines: string[] = [];
  for (let at = 0, end = 0; at < commands.length; at = ++end) {
    if (commands[at]!.command === "MULTI")
      while (end < commands.length - 1 && !/^(?:EXEC|DISCARD)$/.test(commands[end]!.command)) end++;
    const reply = end < replies.length ? ` → ${replies[end]}` : "";
    const name = nameOf(senders[at] ?? null, connection);
    lines.push(`${name}: ${showBatch(commands.slice(at, end + 1))}${reply}`);
  }
  return lines;
}

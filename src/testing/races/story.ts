/** The lines of a report: who has sent each command or transaction, and its reply. */
import { ReplyDecoder } from "../../api/reply-decoder.ts";
import { PUSH } from "../../base/element-reader.ts";
import type { RanBatch } from "../faults/client-tap.ts";
import { showBatch } from "../faults/selector.ts";

const REPLY_MAX = 60;
const VALUES_MAX = 5;

function show(value: unknown): string {
  if (value === null) return "nil";
  if (value instanceof Error) return value.message;
  if (value instanceof Map) return show([...value].flat());
  if (Array.isArray(value)) return `[${value.slice(0, REPLY_MAX).map(show).join(", ")}]`;
  if (typeof value !== "string" || value === "OK") return String(value);
  return JSON.stringify(value.slice(0, REPLY_MAX));
}

function valuesOf(output: readonly Uint8Array[], count: number, withPushes: boolean): string[] {
  const decoder = new ReplyDecoder((text) => new Error(text));
  const bytes = Buffer.concat(output);
  const replies: string[] = [];
  for (let at = 0; replies.length < count; at = decoder.at) {
    if (decoder.open(bytes, at).skip(1) > 0) break;
    if (bytes[at] === PUSH && !withPushes) continue;
    const text = show(decoder.open(bytes, at).value(false));
    replies.push(text.length > REPLY_MAX ? `${text.slice(0, REPLY_MAX)}…` : text);
  }
  return replies;
}

/** Empty for what has passed at once. `steps` are those that have overtaken it. */
export function showHeld(ms: number, steps = 0): string {
  if (ms >= 1) return ` (held for ${Math.round(ms)} ms)`;
  return steps > 0 ? ` (held for ${steps} ${steps === 1 ? "step" : "steps"})` : "";
}

/** The replies and messages in some writes of the server. */
export function showOutput(chunks: readonly Uint8Array[]): string {
  return valuesOf(chunks, VALUES_MAX, true).join(", ") || "more bytes";
}

/** `names` has the sender of each command. */
export function linesOf(batch: RanBatch, names: readonly string[]): string[] {
  const { commands } = batch;
  const replies = valuesOf(batch.output, commands.length, false);
  const lines: string[] = [];
  for (let at = 0, end = 0; at < commands.length; at = ++end) {
    if (commands[at]!.command === "MULTI")
      while (end < commands.length - 1 && !/^(?:EXEC|DISCARD)$/.test(commands[end]!.command)) end++;
    const reply = end < replies.length ? ` → ${replies[end]}` : "";
    lines.push(`${names[at] ?? names.at(-1)}: ${showBatch(commands.slice(at, end + 1))}${reply}`);
  }
  return lines;
}

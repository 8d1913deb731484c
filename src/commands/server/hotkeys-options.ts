/** The arguments of HOTKEYS START. */
import type { Args } from "../../base/args.ts";
import { SLOTS } from "../../limits.ts";
import { CPU, type HotKeyOptions, NET } from "../../observe/hot-keys.ts";
import { INVALID_SLOT, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Server } from "../core/session.ts";

export const DEFAULT_HOT_KEYS = 10;

const NUMBERS = [
  { word: "COUNT", most: 64, error: "ERR COUNT must be between 1 and 64" },
  { word: "DURATION", most: 1_000_000, error: "ERR DURATION must be between 1 and 1000000" },
  { word: "SAMPLE", most: 2 ** 31 - 1, error: "ERR SAMPLE ratio must be positive" },
] as const;

/** A whole number from 1 to `limit`, or null. */
function countAt(args: Args, i: number, limit: number): number | null {
  const value = args.integer(i);
  return value !== null && value >= 1 && value <= limit ? value : null;
}

function parseMetrics(args: Args, count: number): number[] | string {
  if (4 + count > args.count)
    return "ERR METRICS count does not match number of metric types provided";
  const metrics: number[] = [];
  for (let i = 4; i < 4 + count; i++) {
    const name = (["CPU", "NET"] as const).find((word) => args.is(i, word));
    if (name === undefined) continue;
    const metric = name === "CPU" ? CPU : NET;
    if (metrics.includes(metric)) return `ERR METRICS ${name} defined more than once!`;
    metrics.push(metric);
  }
  return metrics.length > 0 ? metrics : "ERR METRICS no valid metrics passed. Supported: CPU|NET";
}

/** `at` is the index of the slot count. */
function parseSlots({ cluster, topology }: Server, args: Args, at: number): number[] | string {
  if (cluster === null && topology === null)
    return "ERR SLOTS parameter cannot be used in non-cluster mode";
  const count = countAt(args, at, SLOTS);
  if (count === null) return `ERR SLOTS count must be between 1 and ${SLOTS}`;
  if (at + count >= args.count) return "ERR not enough slot numbers provided";
  const slots = new Set<number>();
  for (let i = at + 1; i <= at + count; i++) {
    const slot = args.integer(i);
    if (slot === null || slot < 0 || slot >= SLOTS) return INVALID_SLOT;
    if (cluster?.isOfShard(slot) === false) return `ERR slot ${slot} not handled by this node`;
    if (slots.has(slot)) return "ERR duplicate slot number";
    slots.add(slot);
  }
  return [...slots].sort((a, b) => a - b);
}

/** The options, or an error reply. */
export function parseHotKeyOptions(server: Server, args: Args): HotKeyOptions | string {
  if (args.count < 4 || !args.is(2, "METRICS")) return "ERR METRICS parameter is required";
  const count = countAt(args, 3, 2);
  if (count === null) return "ERR METRICS count must be > 0 and <= 2";
  const metrics = parseMetrics(args, count);
  if (typeof metrics === "string") return metrics;
  const numbers = { COUNT: DEFAULT_HOT_KEYS, DURATION: Number.POSITIVE_INFINITY, SAMPLE: 1 };
  let slots: number[] | null = null;
  for (let i = 4 + count; i < args.count; i += 2) {
    if (i + 1 === args.count) return SYNTAX_ERROR;
    if (args.is(i, "SLOTS")) {
      if (slots !== null) return "ERR SLOTS parameter already specified";
      const parsed = parseSlots(server, args, i + 1);
      if (typeof parsed === "string") return parsed;
      slots = parsed;
      i += parsed.length;
      continue;
    }
    const option = NUMBERS.find(({ word }) => args.is(i, word));
    if (option === undefined) return SYNTAX_ERROR;
    const value = countAt(args, i + 1, option.most);
    if (value === null) return option.error;
    numbers[option.word] = value;
  }
  const durationMs = numbers.DURATION * 1000;
  return { metrics, count: numbers.COUNT, durationMs, sampleRatio: numbers.SAMPLE, slots };
}

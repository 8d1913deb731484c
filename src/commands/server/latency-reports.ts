/**
 * What LATENCY GRAPH and LATENCY DOCTOR say about the events that were sampled, as text.
 *
 * A graph has a column for each sample: four rows of bars in three heights, an empty row, and then
 * the sample's age written downwards. At most 80 columns stand side by side.
 */
import type { LatencySample, LatencySeries } from "../../observe/latency-events.ts";

const COLUMNS = 80;
const ROWS = 4;
/** Characters for the top of a bar, from lowest to highest. BAR fills the rows below. */
const TOPS = "_o#";
const BAR = "|";

const MINUTE = 60;
const HOUR = 3600;
const DAY = 86400;

/** The age of a sample in its largest whole unit. */
function age(seconds: number): string {
  if (seconds < MINUTE) return `${seconds}s`;
  if (seconds < HOUR) return `${Math.floor(seconds / MINUTE)}m`;
  if (seconds < DAY) return `${Math.floor(seconds / HOUR)}h`;
  return `${Math.floor(seconds / DAY)}d`;
}

type Column = { height: number; label: string };

/** Character of a column in a row, the top one being row 0. */
function barAt(height: number, row: number): string {
  const above = height - (ROWS - 1 - row) * TOPS.length;
  if (above < 0) return " ";
  return TOPS[above] ?? BAR;
}

function drawn(columns: readonly Column[]): string {
  const lines: string[] = [];
  for (let row = 0; row < ROWS; row++) {
    lines.push(columns.map(({ height }) => barAt(height, row)).join(""));
  }
  lines.push(" ".repeat(columns.length));
  const longest = columns.reduce((max, { label }) => Math.max(max, label.length), 0);
  for (let at = 0; at < longest; at++) {
    lines.push(columns.map(({ label }) => label[at] ?? " ").join(""));
  }
  return lines.map((line) => `${line}\n`).join("");
}

export function latencyGraph({ event, maxMs, samples }: LatencySeries, nowSeconds: number): string {
  const lengths = samples.map(({ ms }) => ms);
  const high = lengths.reduce((a, b) => Math.max(a, b));
  const low = lengths.reduce((a, b) => Math.min(a, b));
  const range = Math.max(high - low, 1);
  const steps = ROWS * TOPS.length;
  const columns = samples.map(({ unixSeconds, ms }) => ({
    height: Math.min(Math.floor(((ms - low) * steps) / range), steps - 1),
    label: age(nowSeconds - unixSeconds),
  }));
  const parts: string[] = [];
  for (let at = 0; at < columns.length; at += COLUMNS) {
    parts.push(drawn(columns.slice(at, at + COLUMNS)));
  }
  return (
    `${event} - high ${high} ms, low ${low} ms (all time high ${maxMs} ms)\n` +
    `${"-".repeat(COLUMNS)}\n${parts.join("\n")}`
  );
}

function mean(numbers: readonly number[]): number {
  return Math.floor(numbers.reduce((sum, n) => sum + n, 0) / numbers.length);
}

function summary(series: LatencySeries, nowSeconds: number): string {
  const { event, maxMs, samples } = series;
  const average = mean(samples.map(({ ms }) => ms));
  const deviation = mean(samples.map(({ ms }) => Math.abs(average - ms)));
  const oldest = samples.reduce(
    (min, { unixSeconds }: LatencySample) => Math.min(min, unixSeconds),
    Infinity,
  );
  const period = Math.max(nowSeconds - oldest, 1) / samples.length;
  return (
    `${event}: ${samples.length} spikes, one every ${period.toFixed(2)} s, of ${average} ms on ` +
    `average (mean deviation ${deviation} ms). The worst took ${maxMs} ms.`
  );
}

const OFF =
  "The latency monitor is off. Turn it on with 'CONFIG SET latency-monitor-threshold " +
  "<milliseconds>'.\n";

const NOTHING = "No latency spikes have been recorded.\n";

const FOUND = "Latency spikes have been recorded:\n\n";

const INSPECT_SLOW_LOG = "SLOWLOG GET shows which commands were slow.";

const SLOW_SYSTEM =
  "Commands that take constant time were slow, so the process is probably waiting for a " +
  "processor. Check the load of the machine and any CPU quota, and set threads no higher " +
  "than the number of processors.";

const SLOW_EXPIRY = "Many keys expire in the same moment. Spread their times to live, if you can.";

const SLOW_EVICTION =
  "Commands waited for many keys to be evicted. Lower maxmemory in small steps, and avoid " +
  "values that are much larger than the rest.";

export type DoctorSettings = {
  thresholdMs: number;
  slowlogUsec: number;
  slowlogLength: number;
};

function slowLogAdvice({ thresholdMs, slowlogUsec, slowlogLength }: DoctorSettings): string[] {
  const wanted = `'CONFIG SET slowlog-log-slower-than ${thresholdMs * 1000}'`;
  if (slowlogUsec < 0 || slowlogLength === 0) {
    return [`The slow log is off. Turn it on with ${wanted} and a slowlog-max-len above 0.`];
  }
  if (Math.floor(slowlogUsec / 1000) <= thresholdMs) return [];
  return [`The slow log misses some of these spikes. Lower its threshold with ${wanted}.`];
}

function adviceOn({ event }: LatencySeries, settings: DoctorSettings): string[] {
  switch (event) {
    case "command":
      return [...slowLogAdvice(settings), INSPECT_SLOW_LOG];
    case "fast-command":
      return [SLOW_SYSTEM];
    case "expire-cycle":
      return [SLOW_EXPIRY];
    case "eviction-cycle":
      return [SLOW_EVICTION];
  }
}

/** The report of LATENCY DOCTOR. */
export function latencyReport(
  all: readonly LatencySeries[],
  settings: DoctorSettings,
  nowSeconds: number,
): string {
  if (all.length === 0) return settings.thresholdMs === 0 ? OFF : NOTHING;
  const events = all.map((series, i) => `${i + 1}. ${summary(series, nowSeconds)}\n`);
  const advice = new Set(all.flatMap((series) => adviceOn(series, settings)));
  return (
    `${FOUND}${events.join("")}\nAdvice:\n\n` + [...advice].map((text) => `- ${text}\n`).join("")
  );
}

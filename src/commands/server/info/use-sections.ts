/** INFO sections with one line per command, error code or thread. */

import { SPAN_BYTES } from "../../../limits.ts";
import { H_FREE_SPANS, H_SPANS_USED } from "../../../memory/layout.ts";
import { ERROR_CODES, errorStat, NAMED_ERRORS, type StatName } from "../../../observe/counters.ts";
import { valueAtPercentile } from "../../../observe/latency-histogram.ts";
import { type Field, family, field, type Section } from "./section.ts";
import type { InfoView } from "./view.ts";

function commandLines(view: InfoView): string[] {
  const lines: string[] = [];
  for (const command of view.usedCommands()) {
    const { calls, usec, rejected, failed } = view.commandUse(command.id);
    if (calls === 0 && rejected === 0 && failed === 0) continue;
    const perCall = calls === 0 ? 0 : usec / calls;
    lines.push(
      `cmdstat_${command.name}:calls=${calls},usec=${Math.round(usec)},` +
        `usec_per_call=${perCall.toFixed(2)},rejected_calls=${rejected},failed_calls=${failed}`,
    );
  }
  return lines;
}

export const COMMANDSTATS: Section = {
  title: "Commandstats",
  names: ["commandstats"],
  inDefault: false,
  about: "Use of each command that was called.",
  entries: [
    family(
      "cmdstat_<command>",
      "Calls, microseconds (of the calls that were timed, a 64th of the fast ones, carried over to " +
        "all), calls refused before they ran, calls that failed.",
      commandLines,
    ),
  ],
};

const ERROR_STATS: readonly StatName[] = ERROR_CODES.map(errorStat);

function errorLines(view: InfoView): string[] {
  const lines = (counts: [string, number][]): string[] =>
    counts
      .filter(([, count]) => count > 0)
      .map(([code, count]) => `errorstat_${code}:count=${count}`);
  const known = ERROR_CODES.map((code, i): [string, number] => [code, view.stat(ERROR_STATS[i]!)]);
  // No script has raised a custom error code, so `known` has all the counts.
  if (view.server.stats.errorNames.nameOf(0) === "") return lines(known);
  const counts = new Map(known).set("OTHER", view.stat("unnamed_errors"));
  for (const [cell, stat] of NAMED_ERRORS.entries()) {
    const name = view.server.stats.errorNames.nameOf(cell);
    if (name === "") continue;
    // Replace characters that would break INFO's line format.
    const code = name.replace(/[#:\r\n]/g, "_");
    const count = view.stat(stat);
    counts.set(code, (counts.get(code) ?? 0) + count);
  }
  return lines([...counts].sort(([a], [b]) => (a < b ? -1 : 1)));
}

export const ERRORSTATS: Section = {
  title: "Errorstats",
  names: ["errorstats"],
  inDefault: true,
  about: "Error replies by their first word.",
  entries: [
    family(
      "errorstat_<code>",
      `How many; OTHER are those beyond ${NAMED_ERRORS.length} codes that scripts made up.`,
      errorLines,
    ),
  ],
};

/** Whole nanoseconds as microseconds with three decimals. It is faster than `toFixed`. */
function usecText(ns: number): string {
  return `${Math.floor(ns / 1000)}.${String(1000 + (ns % 1000)).slice(1)}`;
}

function latencyLines(view: InfoView): string[] {
  const { commandStats, config, latencyHistograms } = view.server;
  const { latencyPercentiles } = config;
  if (!config.latencyTracking) return [];
  const labels = latencyPercentiles.map((percentile, i) => `${i > 0 ? "," : ""}p${percentile}=`);
  const lines: string[] = [];
  for (const { id, name } of view.usedCommands()) {
    if (commandStats.trackedCalls(id) === 0) continue;
    const histogram = latencyHistograms.of(id);
    if (histogram.total === 0) continue;
    let line = `latency_percentiles_usec_${name}:`;
    for (let i = 0; i < labels.length; i++)
      line += labels[i]! + usecText(valueAtPercentile(histogram, latencyPercentiles[i]!));
    lines.push(line);
  }
  return lines;
}

export const LATENCYSTATS: Section = {
  title: "Latencystats",
  names: ["latencystats"],
  inDefault: false,
  about: "How long calls of each command took, on all ports; empty if `latency-tracking` is off.",
  entries: [
    family(
      "latency_percentiles_usec_<command>",
      "Microseconds, for each of `latency-tracking-info-percentiles`, of the calls that were timed.",
      latencyLines,
    ),
  ],
};

/** A counter summed over all threads, the same on every port. */
function total(name: Parameters<InfoView["stat"]>[0], about: string): Field {
  return field(name, about, ({ server }) => server.stats.sum(name));
}

function most(name: Parameters<InfoView["stat"]>[0], about: string): Field {
  return field(name, about, ({ server }) => Math.round(server.stats.most(name)));
}

function spans(view: InfoView, ...words: number[]): number {
  let sum = 0;
  for (const word of words) sum += view.server.store.control[word]!;
  return sum * SPAN_BYTES;
}

const BOUNDED = ", but for commands that are not documented as O(1)";

/** Numbers of the live threads. An embedded store's handles come and go. */
function threadsOf({ server }: InfoView): number[] {
  const threads: number[] = [];
  for (let thread = 0; thread < server.threads; thread++)
    if (server.services.process.isThread(thread)) threads.push(thread);
  return threads;
}

function threadLines(view: InfoView): string[] {
  return threadsOf(view).map((thread) => {
    const of = (name: Parameters<InfoView["stat"]>[0]): number => view.threadStat(thread, name);
    return (
      `thread${thread}:accepted_connections=${of("connections_received")},` +
      `connections=${of("connections_current")},commands=${of("commands_processed")},` +
      `lock_acquisitions=${of("lock_acquisitions")},js_heap_used=${of("js_heap_used")}`
    );
  });
}

export const THREADS: Section = {
  title: "Threads",
  names: ["threads"],
  inDefault: true,
  about: "The threads, their load, and how long they hold locks and wait for them. ZeroHop only.",
  entries: [
    field(
      "threads",
      "Threads that may run commands; with `threads auto`, the most that start.",
      (view) => threadsOf(view).length,
    ),
    field("threads_running", "Of those, the ones that run now.", (view) =>
      Math.min(view.server.loads.running, threadsOf(view).length),
    ),
    total("moved_clients", "Times that a client has moved to another thread."),
    field("shards", "Locks over ranges of slots.", ({ server }) => server.shards),
    field(
      "accept_mode",
      "How connections reach threads: `single`, `acceptor`, `portable`.",
      ({ server }) => server.status.acceptMode,
    ),
    total("keyed_commands_local", "Commands with keys run by the thread that received them."),
    total("replay_commands", "Commands that have repeated the writes of another server."),
    total(
      "replay_batched_commands",
      "Writes from a primary or the append-only file that were offered to all threads.",
    ),
    total("replay_helped_commands", "Of those, run by other threads than the first."),
    total("replay_parallel_usec", "Microseconds for which such batches ran."),
    total("lock_acquisitions", "Locks of shards taken."),
    total("lock_contended", "Of those, not had at once."),
    total("lock_wait_usec", "Microseconds of waiting for locks."),
    most(
      "lock_hold_max_usec",
      "Longest that all locks, one of a walk over all, or one of background work was held; eviction " +
        "has figures of its own.",
    ),
    total("parked_sessions", "Times that a session was set aside because of a lock or of memory."),
    total("memory_waits", "Of those, until keys were evicted."),
    total("buffer_waits", "Of those, until the buffers of other clients had drained."),
    most("eviction_slice_max_usec", "Longest that a thread evicted at a stretch."),
    most("eviction_slice_max_keys", "Most keys that it removed then."),
    most("eviction_slice_max_visits", "Most slots, segments and records that it looked at then."),
    most("eviction_slice_max_bytes", "Most bytes of keys that it removed then."),
    total("mailbox_messages", "Messages between threads: 0."),
    field("arena_bytes_used", "Bytes in blocks of the heap.", (view) => view.memory().allocated),
    field("arena_bytes_reserved", "Bytes of the heap's chunks.", (view) =>
      spans(view, H_SPANS_USED, H_FREE_SPANS),
    ),
    total("js_heap_used", "Bytes of JavaScript heap of all threads, a second old at most."),
    most("work_bytes_copied_max", `Most bytes copied under one lock${BOUNDED}.`),
    most("work_entries_moved_max", `Most table entries moved under one lock${BOUNDED}.`),
    most("work_elements_visited_max", `Most elements visited under one lock${BOUNDED}.`),
    family(
      "thread<i>",
      "Connections accepted and open, commands run, locks taken, bytes of JavaScript heap.",
      threadLines,
    ),
  ],
};

/**
 * Records call durations in the statistics and histogram and, for slow calls, in the slow log and
 * LATENCY. Also decides how often calls are timed.
 *
 * Durations exclude time spent waiting for locks or parked.
 */

import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_FAST, FLAG_SKIP_SLOWLOG } from "../../commands/core/flags.ts";
import type { Config } from "../../config/config.ts";
import { BIG_ARGUMENT_BYTES } from "../../limits.ts";
import { SAMPLE_EVERY } from "../../observe/command-stats.ts";
import { statIndex } from "../../observe/counters.ts";
import type { LatencyEvent } from "../../observe/latency-events.ts";
import type { SlowEntry } from "../../observe/slow-log.ts";
import type { ThreadContext } from "../context.ts";

const SLOW_COMMANDS = statIndex("slow_commands");
const SLOW_MS = statIndex("slow_commands_ms");
const SLOW_MS_MAX = statIndex("slow_commands_ms_max");

/** A call that takes this long is always recorded. With a lower slow log threshold, all are. */
export const SLOW_MS_MIN = 1;
/** A fast command that took longer than this was interrupted, so it is not a typical sample. */
const FAST_USEC_MAX = 20;

/** The client shown for a slow call. */
export type SlowCaller = {
  readonly remote: string;
  readonly name: string;
  readonly ownerPort?: number;
};

export class CallTimes {
  /** One in this many calls of a command is a sample. */
  sampleEvery: number = SAMPLE_EVERY;
  /** COMMANDLOG records calls whose request or reply exceeds these sizes. */
  largeRequestBytes: number = Number.POSITIVE_INFINITY;
  largeReplyBytes: number = Number.POSITIVE_INFINITY;
  /**
   * The estimated microseconds per call, by command ID. Every call adds the estimate to its
   * command's total time. A timed call that took longer adds the difference too.
   */
  readonly estimates: Float64Array;
  /** The lower of the slow log and LATENCY thresholds. */
  private noticedUsec = Number.POSITIVE_INFINITY;
  private slowUsec = Number.POSITIVE_INFINITY;
  private latencyMs = Number.POSITIVE_INFINITY;
  private unsampled = 0;
  private tracks = true;
  private readonly context: ThreadContext;

  constructor(context: ThreadContext) {
    this.context = context;
    this.estimates = new Float64Array(context.commands.list.length);
  }

  /** True if the sampling rate or the tracking changed. */
  configure(config: Config): boolean {
    const before = [this.sampleEvery, this.tracks];
    const { slowlogUsec, slowlogLength, latencyThresholdMs } = config;
    const isLogging = slowlogUsec >= 0 && slowlogLength > 0;
    this.slowUsec = isLogging ? slowlogUsec : Number.POSITIVE_INFINITY;
    this.latencyMs = latencyThresholdMs > 0 ? latencyThresholdMs : Number.POSITIVE_INFINITY;
    this.noticedUsec = Math.min(this.slowUsec, this.latencyMs * 1000);
    const timesAll = this.slowUsec < SLOW_MS_MIN * 1000 || latencyThresholdMs > 0;
    this.sampleEvery = timesAll ? 1 : SAMPLE_EVERY;
    const limit = (bytes: number): number => (bytes < 0 ? Number.POSITIVE_INFINITY : bytes);
    this.largeRequestBytes = limit(config.number("commandlog-request-larger-than"));
    this.largeReplyBytes = limit(config.number("commandlog-reply-larger-than"));
    this.tracks = config.latencyTracking;
    return this.sampleEvery !== before[0] || this.tracks !== before[1];
  }

  /**
   * Trims the slow log to `slowlog-max-len`. Only the thread that ran CONFIG SET calls this: a
   * thread that saw the change late could drop entries logged under a newer, higher limit. A
   * disabled log is not trimmed, since Redis trims only when it logs a command.
   */
  trimSlowLog(): void {
    if (this.slowUsec === Number.POSITIVE_INFINITY) return;
    this.context.slowLog.trim(this.context.config.slowlogLength);
  }

  /**
   * Records a call that took `ms` and represents `weight` calls. True if it belongs in the slow
   * log.
   */
  record(command: Command, ms: number, weight: number): boolean {
    const { context, estimates } = this;
    const { id } = command;
    const usec = Math.max(0, ms * 1000);
    const charged = estimates[id]!;
    if (usec > charged) context.commandStats.addTime(id, usec - charged);
    // Only a periodic sample (weight above 1) may raise the estimate. Other timed calls, such as
    // long requests, may be atypical.
    estimates[id] = weight > 1 ? usec : Math.min(usec, charged);
    if (this.tracks) context.latencyHistograms.record(command.id, usec, weight);
    if (usec < this.noticedUsec) return false;
    context.store.clock.refresh();
    if (usec >= this.latencyMs * 1000) {
      const isFast = (command.flagBits & FLAG_FAST) !== 0;
      this.sample(isFast ? "fast-command" : "command", usec / 1000);
    }
    return usec >= this.slowUsec && (command.flagBits & FLAG_SKIP_SLOWLOG) === 0;
  }

  /**
   * Adds the call's time to the slot of its first key. Also samples that key for HOTKEYS, once in
   * SAMPLE_EVERY calls.
   */
  sampleKey(
    { keyFirst, container, traits }: Command,
    args: Args,
    ms: number,
    weight: number,
  ): void {
    // Tools that watch a key, as with MEMORY USAGE, must not make it hot.
    if (container !== null || traits.onlyInspects) return;
    if (keyFirst <= 0 || keyFirst >= args.count || args.length(keyFirst) >= BIG_ARGUMENT_BYTES)
      return;
    const { keySamples, slotUsec, store } = this.context;
    // A replicated write counts on the server that took it from its client.
    if (store.isApplying) return;
    const usec = Math.max(0, ms * 1000);
    slotUsec[args.slot[keyFirst]!]! += usec + (weight - 1) * Math.min(usec, FAST_USEC_MAX);
    if (weight === 1 && (this.unsampled = (this.unsampled + 1) % SAMPLE_EVERY) !== 0) return;
    keySamples.add(
      store.clock.unixMs,
      usec,
      args.source(keyFirst),
      args.start[keyFirst]!,
      args.end[keyFirst]!,
    );
  }

  /** Logs a slow call. */
  log(session: SlowCaller, ms: number, words: readonly string[]): void {
    const { config, slowLog, stats } = this.context;
    stats.add(SLOW_COMMANDS, 1);
    stats.add(SLOW_MS, Math.max(0, ms));
    stats.max(SLOW_MS_MAX, ms);
    slowLog.add(
      this.entryOf(session, Math.floor(Math.max(0, ms * 1000)), words),
      config.slowlogLength,
    );
  }

  /** Adds a large request or reply to COMMANDLOG. The entry's `usec` holds the size in bytes. */
  logLarge(
    session: SlowCaller,
    requestBytes: number,
    replyBytes: number,
    words: readonly string[],
  ): void {
    const { config, largeReplies, largeRequests } = this.context;
    if (requestBytes > this.largeRequestBytes) {
      largeRequests.add(
        this.entryOf(session, requestBytes, words),
        config.number("commandlog-large-request-max-len"),
      );
    }
    if (replyBytes > this.largeReplyBytes) {
      largeReplies.add(
        this.entryOf(session, replyBytes, words),
        config.number("commandlog-large-reply-max-len"),
      );
    }
  }

  private entryOf(
    session: SlowCaller,
    usec: number,
    words: readonly string[],
  ): Omit<SlowEntry, "id"> {
    const unixSeconds = Math.floor(this.context.store.clock.unixMs / 1000);
    const { name, ownerPort = -1, remote: address } = session;
    // The first owner also reports the calls of the plain port.
    const owner = Math.max(ownerPort, 0);
    return { unixSeconds, usec, words, address, clientName: cString(name), owner };
  }

  /** Records the duration of an event other than a command. */
  event(event: LatencyEvent, ms: number): void {
    if (ms >= this.latencyMs) this.sample(event, ms);
  }

  private sample(event: LatencyEvent, ms: number): void {
    const { latencyEvents, store } = this.context;
    latencyEvents.add(event, ms, Math.floor(store.clock.unixMs / 1000));
  }
}

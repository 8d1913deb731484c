/** HOTKEYS: the most expensive keys, from continuous sampling or from a HOTKEYS START session. */
import { SLOTS } from "../../limits.ts";
import { SAMPLE_EVERY } from "../../observe/command-stats.ts";
import {
  ALL,
  CPU,
  HOT_KEY_BYTES,
  type HotKeys,
  hotKeyBytes,
  type Moment,
  NET,
  SAMPLED,
  SELECTED,
} from "../../observe/hot-keys.ts";
import { KEY_SAMPLE_RING } from "../../observe/note-ring.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, int, multiple, opt, token } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { Server } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { DEFAULT_HOT_KEYS, parseHotKeyOptions } from "./hotkeys-options.ts";

const SAMPLE_WINDOW_MS = 60_000;

type Value = number | string | readonly Value[];
/** A field that is false is left out. */
type Report = Record<string, Value | false>;

function writeValue(reply: Reply, value: Value): void {
  if (typeof value === "string") reply.text(value);
  else if (typeof value === "number") reply.integer(Math.round(value));
  else {
    reply.array(value.length);
    for (const item of value) writeValue(reply, item);
  }
}

function ranking(sums: ReadonlyMap<string, number>, count: number): Value {
  return [...sums]
    .sort((a, b) => b[1] - a[1])
    .slice(0, count)
    .flat();
}

function now({ services, store }: Server): Moment {
  store.clock.refresh();
  const { systemSeconds, userSeconds } = services.process.usage();
  return { unixMs: store.clock.unixMs, userSeconds, systemSeconds };
}

function isTracking({ hotKeys, store }: Server): boolean {
  store.clock.refresh();
  return hotKeys?.isActive(store.clock.unixMs) === true;
}

function sampleReport({ keySamples, store: { clock } }: Server): Report {
  clock.refresh();
  const samples = keySamples
    .notes()
    .filter(({ unixMs }) => unixMs > clock.unixMs - SAMPLE_WINDOW_MS);
  const beganMs = Math.min(samples.at(-1)?.unixMs ?? Infinity, clock.unixMs);
  const usec = new Map<string, number>();
  const calls = new Map<string, number>();
  for (const { text, value } of samples) {
    usec.set(text, (usec.get(text) ?? 0) + value);
    calls.set(text, (calls.get(text) ?? 0) + 1);
  }
  return {
    "tracking-active": 1,
    "sample-ratio": SAMPLE_EVERY,
    "collection-start-time-unix-ms": beganMs,
    "collection-duration-ms": clock.unixMs - beganMs,
    "by-cpu-time-us": ranking(usec, DEFAULT_HOT_KEYS),
    "by-calls": ranking(calls, DEFAULT_HOT_KEYS),
  };
}

/** A range is written as its first and last slot, or as one slot if they are equal. */
function selectedRanges({ cluster }: Server, selected: readonly number[] | null): number[][] {
  const all = Array.from({ length: SLOTS }, (_, slot) => slot);
  const ranges: number[][] = [];
  for (const slot of selected ?? all.filter((one) => cluster?.isOfShard(one) ?? true)) {
    const last = ranges.at(-1);
    if (last?.at(-1) === slot - 1) last[1] = slot;
    else ranges.push([slot]);
  }
  return ranges;
}

function trackingReport(server: Server, hotKeys: HotKeys): Report {
  const { count, metrics, sampleRatio, slots, start } = hotKeys.tracking;
  const moment = now(server);
  const isActive = hotKeys.isActive(moment.unixMs);
  if (!isActive) hotKeys.stop(moment);
  const end = hotKeys.end ?? moment;
  const [hasCpu, hasNet] = [metrics.includes(CPU), metrics.includes(NET)];
  const isSelective = slots !== null;
  const isSampled = isSelective && sampleRatio > 1;
  return {
    "tracking-active": Number(isActive),
    "sample-ratio": sampleRatio,
    "selected-slots": selectedRanges(server, slots),
    "sampled-commands-selected-slots-us": isSampled && hotKeys.total(SAMPLED, CPU),
    "all-commands-selected-slots-us": isSelective && hotKeys.total(SELECTED, CPU),
    "all-commands-all-slots-us": hotKeys.total(ALL, CPU),
    "net-bytes-sampled-commands-selected-slots": isSampled && hotKeys.total(SAMPLED, NET),
    "net-bytes-all-commands-selected-slots": isSelective && hotKeys.total(SELECTED, NET),
    "net-bytes-all-commands-all-slots": hotKeys.total(ALL, NET),
    "collection-start-time-unix-ms": start.unixMs,
    "collection-duration-ms": end.unixMs - start.unixMs,
    "total-cpu-time-user-ms": hasCpu && (end.userSeconds - start.userSeconds) * 1000,
    "total-cpu-time-sys-ms": hasCpu && (end.systemSeconds - start.systemSeconds) * 1000,
    "total-net-bytes": hasNet && hotKeys.total(SAMPLED, NET),
    "by-cpu-time-us": hasCpu && ranking(hotKeys.sums(CPU), count),
    "by-net-bytes": hasNet && ranking(hotKeys.sums(NET), count),
  };
}

const SUBCOMMAND = {
  since: "8.6.0",
  complexity: "O(1)",
  flags: ["admin", "noscript"],
  tips: ["request_policy:special"],
} as const;

export const HOTKEYS_COMMANDS: readonly CommandSpec[] = [
  {
    name: "HOTKEYS",
    since: "8.6.0",
    complexity: "That of the subcommand.",
    summary: "A container for hot key commands.",
    flags: [],
    locks: "container",
  },
  {
    ...SUBCOMMAND,
    name: "HOTKEYS GET",
    summary: "Returns the keys that cost most.",
    tips: ["nondeterministic_output", "request_policy:special", "response_policy:special"],
    differs:
      `Before START and after RESET it reports samples that are always taken: the first key of one call in ${SAMPLE_EVERY}, ` +
      `the last ${KEY_SAMPLE_RING.cells} of the last minute. That report adds by-calls, counts no network bytes, ` +
      `leaves out TYPE, PTTL and subcommands, and cuts keys at ${KEY_SAMPLE_RING.textBytes} bytes.`,
    locks: "none",
    run({ server }, _args, reply) {
      const { hotKeys } = server;
      const report = hotKeys === null ? sampleReport(server) : trackingReport(server, hotKeys);
      const fields = Object.entries(report).filter(([, value]) => value !== false);
      reply.array(1);
      reply.map(fields.length);
      for (const item of fields.flat()) writeValue(reply, item as Value);
    },
  },
  helpCommand("HOTKEYS", { since: "8.6.1" }, [
    "START METRICS <count> [CPU] [NET] [COUNT <k>] [DURATION <seconds>] [SAMPLE <ratio>]",
    "      [SLOTS <count> <slot> ...]",
    "    Track the <k> keys (default: 10) that take the most time or network bytes.",
    "STOP",
    "    End the tracking, and keep its results.",
    "GET",
    "    Return those results or, without any, the hottest sampled keys of the last minute.",
    "RESET",
    "    Forget results and samples.",
  ]),
  {
    ...SUBCOMMAND,
    name: "HOTKEYS RESET",
    summary: "Forgets the results of tracking, and the sampled calls.",
    locks: "none",
    run({ server }, _args, reply) {
      if (isTracking(server))
        return reply.error("ERR hotkey tracking session in progress, stop tracking first");
      if (server.hotKeys !== null) server.services.settings.trackHotKeys(null);
      server.keySamples.clear();
      reply.ok();
    },
  },
  {
    ...SUBCOMMAND,
    name: "HOTKEYS START",
    summary: "Begins to track the keys that take the most time or network bytes.",
    arity: -2,
    args: [
      token("METRICS", block("metrics", int("count"), opt(token("CPU")), opt(token("NET")))),
      opt(token("COUNT", int("k"))),
      opt(token("DURATION", int("seconds"))),
      opt(token("SAMPLE", int("ratio"))),
      opt(token("SLOTS", block("slots", int("count"), multiple(int("slot"))))),
    ],
    differs: `Cuts keys at ${HOT_KEY_BYTES} bytes, charges a script to its declared keys, and leaves out calls that blocked.`,
    locks: "none",
    run({ server }, args, reply) {
      if (isTracking(server)) return reply.error("ERR hotkey tracking session already in progress");
      const options = parseHotKeyOptions(server, args);
      if (typeof options === "string") return reply.error(options);
      const buffer = new SharedArrayBuffer(hotKeyBytes(server.threads));
      server.services.settings.trackHotKeys({ ...options, start: now(server), buffer });
      reply.ok();
    },
  },
  {
    ...SUBCOMMAND,
    name: "HOTKEYS STOP",
    summary: "Ends the tracking of hot keys, and keeps its results.",
    locks: "none",
    run({ server }, _args, reply) {
      if (!isTracking(server)) return reply.nil();
      server.hotKeys!.stop(now(server));
      reply.ok();
    },
  },
];

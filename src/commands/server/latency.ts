/** LATENCY: long events by kind, and how long calls of each command took. */

import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { ARGUMENT_SHOWN_BYTES_MAX } from "../../limits.ts";
import type { LatencySeries } from "../../observe/latency-events.ts";
import { cumulativeCalls } from "../../observe/latency-histogram.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { CommandInfo } from "../core/catalog.ts";
import { multiple, opt, str } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { Server, Session } from "../core/session.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";
import { latencyGraph, latencyReport } from "./latency-reports.ts";

const FIRST = 2;

const HELP: readonly string[] = [
  "DOCTOR",
  "    Explains the recorded latency spikes in words, with advice.",
  "GRAPH <event>",
  "    Draws the spikes of one event as text.",
  "HISTORY <event>",
  "    Lists the recorded spikes of one event.",
  "LATEST",
  "    Shows the newest and the worst spike of each event.",
  "RESET [<event> ...]",
  "    Forgets the spikes of some or all events.",
  "HISTOGRAM [COMMAND ...]",
  "    Shows how the run times of commands are distributed.",
];

const META = {
  since: "2.8.13",
  complexity: "O(1)",
  flags: ["admin", "noscript", "loading", "stale"],
} as const satisfies Partial<CommandMeta>;

const TIPS: CommandMeta["tips"] = [
  "nondeterministic_output",
  "request_policy:all_nodes",
  "response_policy:special",
];

const EVENT = str("event");

function nowSeconds({ store }: Server): number {
  return Math.floor(store.clock.unixMs / 1000);
}

function seriesNamed(session: Session, args: Args): LatencySeries | undefined {
  const name = args.text(FIRST);
  return session.server.latencyEvents.all().find(({ event }) => event === name);
}

const LATENCY: CommandSpec = {
  ...META,
  name: "LATENCY",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands of the latency monitor.",
  flags: [],
  locks: "container",
};

const LATENCY_DOCTOR: CommandSpec = {
  ...META,
  name: "LATENCY DOCTOR",
  summary: "Explains the recorded latency spikes in words, with advice.",
  tips: TIPS,
  differs: "Only advice that can help here is given.",
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const { server } = session;
    const { latencyThresholdMs: thresholdMs, slowlogUsec, slowlogLength } = server.config;
    const settings = { thresholdMs, slowlogUsec, slowlogLength };
    const all = server.latencyEvents.all();
    reply.verbatim(latencyReport(all, settings, nowSeconds(server)), "txt");
  },
};

const LATENCY_GRAPH: CommandSpec = {
  ...META,
  name: "LATENCY GRAPH",
  summary: "Draws the spikes of one event as text.",
  args: [EVENT],
  tips: TIPS,
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const series = seriesNamed(session, args);
    if (series === undefined) {
      const name = cString(args.head(FIRST, ARGUMENT_SHOWN_BYTES_MAX));
      reply.error(`ERR No samples available for event '${name}'`);
      return;
    }
    reply.verbatim(latencyGraph(series, nowSeconds(session.server)), "txt");
  },
};

const LATENCY_HELP: CommandSpec = helpCommand("LATENCY", { since: "2.8.13" }, HELP);

type Times = { command: CommandInfo; calls: number; levels: [usec: number, calls: number][] };

function timesOf(server: Server, command: CommandInfo): Times[] {
  const calls = server.commandStats.trackedCalls(command.id);
  if (calls === 0) return [];
  const histogram = server.latencyHistograms.of(command.id);
  // A call running on another thread is already counted, but not yet timed.
  if (histogram.total === 0) return [];
  return [{ command, calls, levels: cumulativeCalls(histogram, calls) }];
}

/** The named commands in order, including the subcommands of containers. */
function commandsNamed(server: Server, args: Args): readonly CommandInfo[] {
  if (args.count === FIRST) return server.commands.callable;
  const named: CommandInfo[] = [];
  for (let i = FIRST; i < args.count; i++) {
    const command = server.commands.named(args.text(i));
    if (command === null) continue;
    named.push(command);
    for (const subcommand of command.subcommands.values()) named.push(subcommand);
  }
  return named;
}

const LATENCY_HISTOGRAM: CommandSpec = {
  ...META,
  name: "LATENCY HISTOGRAM",
  since: "7.0.0",
  complexity: "O(N) for N commands.",
  summary: "Shows how the run times of commands are distributed.",
  args: [opt(multiple(str("command")))],
  tips: TIPS,
  differs:
    "For a command on keys, every 64th call stands for the others that take under a millisecond; " +
    "calls are counted exactly.",
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const { server } = session;
    const all = commandsNamed(server, args).flatMap((command) => timesOf(server, command));
    reply.map(all.length);
    for (const { command, calls, levels } of all) {
      reply.text(command.name);
      reply.map(2);
      reply.text("calls");
      reply.integer(calls);
      reply.text("histogram_usec");
      reply.map(levels.length);
      for (const [usec, count] of levels) {
        reply.integer(usec);
        reply.integer(count);
      }
    }
  },
};

const LATENCY_HISTORY: CommandSpec = {
  ...META,
  name: "LATENCY HISTORY",
  summary: "Lists the recorded spikes of one event.",
  args: [EVENT],
  tips: TIPS,
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const samples = seriesNamed(session, args)?.samples ?? [];
    reply.array(samples.length);
    for (const { unixSeconds, ms } of samples) {
      reply.array(2);
      reply.integer(unixSeconds);
      reply.integer(ms);
    }
  },
};

const LATENCY_LATEST: CommandSpec = {
  ...META,
  name: "LATENCY LATEST",
  summary: "Shows the newest and the worst spike of each event.",
  tips: TIPS,
  locks: "none",
  run(session: Session, _args: Args, reply: Reply): void {
    const all = session.server.latencyEvents.all();
    reply.array(all.length);
    for (const { event, maxMs, samples } of all) {
      const last = samples.at(-1);
      reply.array(4);
      reply.text(event);
      reply.integer(last?.unixSeconds ?? 0);
      reply.integer(last?.ms ?? 0);
      reply.integer(maxMs);
    }
  },
};

const LATENCY_RESET: CommandSpec = {
  ...META,
  name: "LATENCY RESET",
  summary: "Forgets the spikes of some or all events.",
  args: [opt(multiple(EVENT))],
  tips: ["request_policy:all_nodes", "response_policy:agg_sum"],
  locks: "none",
  run(session: Session, args: Args, reply: Reply): void {
    const names: string[] = [];
    for (let i = FIRST; i < args.count; i++) names.push(args.text(i));
    reply.integer(session.server.latencyEvents.reset(names));
  },
};

export const LATENCY_COMMANDS: readonly CommandSpec[] = [
  LATENCY,
  LATENCY_DOCTOR,
  LATENCY_GRAPH,
  LATENCY_HELP,
  LATENCY_HISTOGRAM,
  LATENCY_HISTORY,
  LATENCY_LATEST,
  LATENCY_RESET,
];

/** EVENTS and HOTKEYS: what happened to this server lately, and which keys it was asked for. */
import { SAMPLE_EVERY } from "../../observe/command-stats.ts";
import { EVENT_LEVELS, KEY_SAMPLE_RING, type Note } from "../../observe/note-ring.ts";
import { unknownSubcommandOrArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int, opt } from "../grammar.ts";
import { helpCommand } from "../help.ts";
import type { CommandSpec } from "../spec.ts";
import { countOrReply } from "./slowlog.ts";

const HOT_WINDOW_MS = 60_000;
const HOT_KEYS = 10;

function field(reply: Reply, name: string, value: string | number): void {
  reply.text(name);
  if (typeof value === "string") reply.text(value);
  else reply.integer(Math.round(value));
}

function ranking(
  reply: Reply,
  name: string,
  samples: readonly Note[],
  weight: (sample: Note) => number,
): void {
  const sums = new Map<string, number>();
  for (const sample of samples)
    sums.set(sample.text, (sums.get(sample.text) ?? 0) + weight(sample));
  const top = [...sums].sort((a, b) => b[1] - a[1]).slice(0, HOT_KEYS);
  reply.text(name);
  reply.array(2 * top.length);
  for (const [key, sum] of top) field(reply, key, sum);
}

export const EVENTS_COMMANDS: readonly CommandSpec[] = [
  {
    name: "EVENTS",
    since: "7.4.0",
    complexity: "That of the subcommand.",
    summary: "A container for commands about the server's recent events.",
    flags: [],
    locks: "container",
  },
  {
    name: "EVENTS GET",
    since: "7.4.0",
    complexity: "O(1)",
    summary: "Returns the last notices and warnings about persistence, replication and elections.",
    flags: ["admin", "loading", "stale"],
    args: [opt(int("count"))],
    tips: ["request_policy:all_nodes", "nondeterministic_output"],
    locks: "none",
    run({ server }, args, reply) {
      if (args.count > 3) return reply.error(unknownSubcommandOrArity(args));
      const count = countOrReply(args, reply);
      if (Number.isNaN(count)) return;
      const events = server.events.notes().slice(0, count);
      reply.array(events.length);
      for (const { id, unixMs, value, text } of events) {
        reply.map(4);
        field(reply, "id", id);
        field(reply, "unix-ms", unixMs);
        field(reply, "level", EVENT_LEVELS[value]!);
        field(reply, "text", text);
      }
    },
  },
  helpCommand("EVENTS", { since: "7.4.0" }, [
    "GET [<count>]",
    "    Return the last <count> events, newest first (default: 10, -1 means all 256).",
  ]),
];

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
    name: "HOTKEYS GET",
    since: "8.6.0",
    complexity: "O(1)",
    summary: "Returns the keys with the most calls and the most time.",
    flags: ["admin", "noscript"],
    tips: ["nondeterministic_output", "request_policy:special", "response_policy:special"],
    differs:
      `Always on, so there is no START or STOP. It samples the first key of one call in ${SAMPLE_EVERY} and sums ` +
      `the last ${KEY_SAMPLE_RING.cells} samples of the last minute. It adds by-calls, counts no network bytes, ` +
      `leaves out TYPE, PTTL and subcommands, and cuts keys at ${KEY_SAMPLE_RING.textBytes} bytes.`,
    locks: "none",
    run({ server }, _args, reply) {
      const { clock } = server.store;
      clock.refresh();
      const samples = server.keySamples
        .notes()
        .filter(({ unixMs }) => unixMs > clock.unixMs - HOT_WINDOW_MS);
      const beganMs = Math.min(samples.at(-1)?.unixMs ?? Infinity, clock.unixMs);
      reply.array(1);
      reply.map(6);
      field(reply, "tracking-active", 1);
      field(reply, "sample-ratio", SAMPLE_EVERY);
      field(reply, "collection-start-time-unix-ms", beganMs);
      field(reply, "collection-duration-ms", clock.unixMs - beganMs);
      ranking(reply, "by-cpu-time-us", samples, ({ value }) => value);
      ranking(reply, "by-calls", samples, () => 1);
    },
  },
  helpCommand("HOTKEYS", { since: "8.6.1" }, [
    "GET",
    "    Return the hottest keys among the sampled calls of the last minute.",
    "RESET",
    "    Forget the samples.",
  ]),
  {
    name: "HOTKEYS RESET",
    since: "8.6.0",
    complexity: "O(1)",
    summary: "Forgets the sampled calls.",
    tips: ["request_policy:special"],
    flags: ["admin", "noscript"],
    locks: "none",
    run({ server }, _args, reply) {
      server.keySamples.clear();
      reply.ok();
    },
  },
];

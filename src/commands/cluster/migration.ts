/**
 * CLUSTER MIGRATION, and CLUSTER SYNCSLOTS, which the two nodes of a migration say to each other.
 */
import type { Args } from "../../base/args.ts";
import { mergeRanges, parseRanges, type SlotRange } from "../../base/slot-ranges.ts";
import { SLOTS } from "../../limits.ts";
import { INVALID_SLOT, SYNTAX_ERROR, wrongArity } from "../../protocol/errors.ts";
import { block, int, multiple, oneOf, str, token } from "../core/grammar.ts";
import { type MigrationOrder, SYNC_STEPS } from "../core/hosts/cluster.ts";
import type { CommandSpec } from "../core/spec.ts";
import { anyCount, change } from "./layout.ts";
import { slotAt } from "./orders.ts";

const ARITY: string = wrongArity("cluster|migration");
const UNKNOWN = "ERR unknown argument";

/** The pairs of slots from argument `from` on, merged; or what is wrong with them. */
export function readRanges(args: Args, from: number): SlotRange[] | string {
  const ranges: SlotRange[] = [];
  const named = new Uint8Array(SLOTS);
  for (let i = from; i < args.count; i += 2) {
    const [first, last] = [slotAt(args, i), slotAt(args, i + 1)];
    if (first === null || last === null) return INVALID_SLOT;
    if (first > last)
      return `ERR start slot number ${first} is greater than end slot number ${last}`;
    const twice = named.subarray(first, last + 1).indexOf(1);
    if (twice >= 0) return `ERR Slot ${first + twice} specified multiple times`;
    named.fill(1, first, last + 1);
    ranges.push([first, last]);
  }
  return mergeRanges(ranges);
}

function readImport(args: Args): MigrationOrder | string {
  const ranges = args.count % 2 === 0 ? ARITY : readRanges(args, 3);
  return typeof ranges === "string" ? ranges : { kind: "migration", verb: "import", ranges };
}

function readMigration(args: Args): MigrationOrder | string {
  const verb = args.lower(2);
  if (verb === "import") return readImport(args);
  if (verb !== "status" && verb !== "cancel") return UNKNOWN;
  const isAll = args.is(3, "ALL");
  if (!isAll && !args.is(3, "ID")) return UNKNOWN;
  if (args.count !== (isAll ? 4 : 5)) return ARITY;
  return { kind: "migration", verb, id: isAll ? null : args.text(4) };
}

function readStep(args: Args): MigrationOrder | string {
  const step = SYNC_STEPS.find((name) => args.is(2, name));
  const ranges = args.count === 8 ? parseRanges(args.text(7)) : null;
  if (step === undefined || ranges === null) return SYNTAX_ERROR;
  const ids = { attempt: args.text(3), id: args.text(4), source: args.text(5), dest: args.text(6) };
  if (!Object.values(ids).every((id) => /^[0-9a-f]{40}$/.test(id))) return SYNTAX_ERROR;
  return { kind: "migration", verb: "step", step, move: { ...ids, ranges } };
}

export const CLUSTER_MIGRATION: CommandSpec = {
  name: "CLUSTER MIGRATION",
  since: "8.4.0",
  complexity: "O(N) for N slots.",
  summary: "Starts, shows or cancels an atomic import of slots.",
  flags: ["admin", "stale", "no_async_loading"],
  args: [
    oneOf(
      "subcommand",
      token("IMPORT", multiple(block("import", int("start-slot"), int("end-slot")))),
      token("CANCEL", oneOf("cancel", token("ID", str("task-id")), token("ALL"))),
      token("STATUS", oneOf("status", token("ID", str("task-id")), token("ALL"))),
    ),
  ],
  differs: "Both nodes must be ZeroHop. The hand-over holds up only the slots that move.",
  locks: "none",
  ...change(readMigration, anyCount),
};

const SYNC_STEP = change(readStep, anyCount);

export const CLUSTER_SYNCSLOTS: CommandSpec = {
  name: "CLUSTER SYNCSLOTS",
  since: "8.4.0",
  availability: { valkey: "9.0" },
  complexity: "O(1)",
  summary: "Carries the steps of an atomic slot migration between nodes.",
  flags: ["admin", "stale", "no_async_loading"],
  traits: { isBetweenNodes: true },
  system: true,
  arity: -3,
  tips: ["nondeterministic_output"],
  differs: "Its words are ZeroHop's own.",
  locks: "none",
  ...SYNC_STEP,
  run(session, args, reply) {
    // Redis and Valkey tell their replicas about their own migrations, which changes no data.
    if (session.isApplying) reply.ok();
    else SYNC_STEP.run(session, args, reply);
  },
};

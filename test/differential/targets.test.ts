/**
 * `target` against the servers that it names. Each line of the corpora goes to the real server, to
 * ours with that target, and to ours without one.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { serverCommands } from "../../src/commands/all.ts";
import { needs, needsLong, ownParts, requireTool, type Tool } from "../support/environment.ts";
import type { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { type Server, startRedis, startZeroHop } from "../support/servers.ts";
import { CORPORA, TYPES } from "./corpora.ts";
import { describe, Lane, type Outcome } from "./runner.ts";
import { type Case, connectionCount, isStateless, parseCorpus } from "./script.ts";
import { TARGETS } from "./target-calls.ts";

const REAL: Readonly<Record<string, Tool>> = {
  "redis-6.2": "redis-6.2",
  "redis-7.0": "redis-7.0",
  "redis-7.2": "redis-7.2",
  "redis-7.4": "redis-7.4",
  "redis-8.8": "redis-8",
  "valkey-9.1": "valkey-9",
  "redis-7.2 cluster": "redis-7.2",
  "redis-8.8 cluster": "redis-8",
};

/** A refused write can leave a later command blocked. */
const SILENCE_MS = 2000;
/** These would take the slots from a real cluster. */
const RESETS = /^CLUSTER (?:RESET|FLUSHSLOTS)/;
/** Numbers near 2^63 crash Redis 6.2. */
const CRASHES = /^(?:SETRANGE|[HSZ]RAND\w+) .*\d{19}/;
const NOTE = / \(ZeroHop target: /;

const CHECKS_VALUES = "a target checks words, and leaves values to the command";

/** Where a real server may differ from its target. `line` and `real` must both match. */
const EXCUSED: readonly { line: RegExp; real: RegExp; reason: string; target?: RegExp }[] = [
  {
    line: /^HEXPIRE h \d+ (?:NX NX|FIELDS 1 a )/,
    real: /FIELDS is missing|numfields/,
    reason: "its words for a misplaced option",
    target: /7\.4/,
  },
  {
    line: /^JSON\./,
    real: /unknown command/,
    reason: "the reference loads no modules",
    target: /8\.8/,
  },
  {
    line: /^EXEC$/,
    real: /EXECABORT/,
    reason: "a WATCH or MULTI that failed also aborts",
    target: /valkey/,
  },
  { line: /^SCAN /, real: /invalid cursor|unknown type name/, reason: CHECKS_VALUES },
  { line: /^GETEX /, real: /invalid expire time|not an integer/, reason: CHECKS_VALUES },
  { line: /^CLIENT LIST ID /, real: /greater than 0/, reason: CHECKS_VALUES },
  { line: /^ZADD .* 0x10 /, real: /not a valid float/, reason: CHECKS_VALUES },
  { line: /\\x00/, real: /Client names cannot|Invalid argument/, reason: CHECKS_VALUES },
  { line: /^RESTORE/, real: /payload version/, reason: "a target does not restrict loading" },
  {
    line: /^CONFIG SET /,
    real: /Unsupported CONFIG parameter/,
    reason: "directives have no versions",
  },
  {
    line: /^LOLWUT /,
    real: /^-ERR/,
    reason: "each release has a picture with arguments of its own",
  },
  {
    line: /^XGROUP CREATE .* MKSTREAM \S/,
    real: /key to exist/,
    reason: "Redis 6 overlooks MKSTREAM here",
  },
];

/** The errors of a reply: its own, or those within the reply of EXEC. */
function errorsOf(outcome: Outcome): string[] {
  if (typeof outcome === "string") return [];
  const { reply } = outcome;
  const items = "items" in reply ? (reply.items ?? []) : [reply];
  return items.flatMap((item) => (show(item).startsWith("-") ? [show(item)] : []));
}

/** Redis 6 wraps the errors of scripts, and words its own differently. */
function beginningOf(error: string): string {
  return /script/i.test(error) ? "-ERR" : error.toLowerCase().split(/[ .]/).slice(0, 3).join(" ");
}

function faultOf(real: Outcome, targeted: Outcome, plain: Outcome): string | null {
  const [theirs, ours, without] = [errorsOf(real), errorsOf(targeted), errorsOf(plain)];
  if (theirs.length > 0 && ours.length === 0) return "not refused";
  const refusal = ours.find((error) => NOTE.test(error));
  if (refusal === undefined || without.length > 0) return null;
  if (theirs.length === 0) return "newly refused";
  const isAlike = theirs.some((error) => beginningOf(error) === beginningOf(refusal));
  return isAlike ? null : "another error";
}

async function faultsOf(target: string, one: Case, lanes: readonly Lane[]): Promise<string[]> {
  const faults: string[] = [];
  await Promise.all(lanes.map((lane) => lane.prepare(connectionCount(one), isStateless(one))));
  // In Redis 6 a script can damage the libraries for all later ones.
  if (one.name.startsWith("scripting"))
    await Promise.all(lanes.map((lane) => lane.call(1, ["SCRIPT", "FLUSH"])));
  for (const { args, connection, line } of one.steps) {
    if (RESETS.test(line) || (target === "redis-6.2" && CRASHES.test(line))) continue;
    const calls = await Promise.all(lanes.map((lane) => lane.call(connection, args)));
    const [real, targeted, plain] = calls.map(({ outcome }) => outcome) as [
      Outcome,
      Outcome,
      Outcome,
    ];
    const fault = faultOf(real, targeted, plain);
    const isExcused = EXCUSED.some(
      (row) =>
        row.target?.test(target) !== false && row.line.test(line) && row.real.test(describe(real)),
    );
    if (fault !== null && !isExcused)
      faults.push(
        `${fault}: ${line} => ${describe(real).slice(0, 110)} | ${describe(targeted).slice(0, 70)}`,
      );
    assert.ok(real !== "closed" || plain === "closed", `the real server has ended at ${line}`);
    if (calls.some(({ outcome }) => typeof outcome === "string")) {
      for (const lane of lanes) lane.close();
      return faults;
    }
  }
  if (!isStateless(one)) for (const lane of lanes) lane.close();
  return faults;
}

async function startReal(target: string): Promise<Server> {
  const isCluster = target.endsWith("cluster");
  const options = {
    ...(isCluster && { "cluster-enabled": "yes" }),
    ...(target !== "redis-6.2" && { "enable-debug-command": "yes" }),
  };
  const server = await startRedis(options, requireTool(REAL[target]!));
  if (!isCluster) return server;
  const client = await server.connect();
  await client.call("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  while (!show((await client.call("CLUSTER", "INFO")).reply).includes("cluster_state:ok"))
    await client.call("WAIT", 1, 100);
  return server;
}

async function knownOf(client: RespClient, names: readonly string[]): Promise<string[]> {
  const replies = await client.pipeline(names.map((name) => ["COMMAND", "INFO", name]));
  return names.filter((name, i) => show(replies[i]!.reply).includes(name));
}

for (const target of ownParts(Object.keys(REAL))) {
  test(`${target} refuses what the real one does`, {
    ...needs(REAL[target]!),
    ...needsLong(),
  }, async (t) => {
    const options = { threads: 1, "enable-debug-command": "yes" };
    const servers = await Promise.all([
      startReal(target),
      startZeroHop({ ...options, target }),
      startZeroHop(options),
    ]);
    t.after(() => Promise.all(servers.map((server) => server.stop())));
    const [real, ours] = await Promise.all(servers.map((server) => server.connect()));
    // The references load no modules. Redis 6 lists neither its subcommands nor QUIT.
    const unlisted = (name: string): boolean => target === "redis-6.2" && /\||^quit$/.test(name);
    const names = serverCommands()
      .list.filter(({ name, spec }) => !spec.flags.includes("module") && !unlisted(name))
      .map(({ name }) => name);
    assert.deepEqual(await knownOf(ours!, names), await knownOf(real!, names));

    const lanes = servers.map(({ address }) => new Lane(address, 2, SILENCE_MS));
    const faults: string[] = [];
    for (const [title, text] of [["targets", TARGETS] as const, ...CORPORA, ...TYPES])
      for (const one of parseCorpus(title, text))
        faults.push(...(await faultsOf(target, one, lanes)));
    for (const lane of lanes) lane.end();
    assert.equal(faults.length, 0, [...new Set(faults)].join("\n"));
  });
}

/**
 * The lab: experiments that show shard owners, clusters and scopes at work, beside redis-server.
 *
 * Exit codes: 0 done, 1 ZeroHop lost or misrouted data or an experiment failed, 2 usage.
 */
import { spawnSync } from "node:child_process";
import { availableParallelism, cpus, loadavg } from "node:os";
import { resolve } from "node:path";
import { scanArguments } from "../../src/env/process/arguments.ts";
import { EXIT_FAILED, failure } from "../exit.ts";
import { DEFAULTS, UsageError } from "../options.ts";
import { planServer } from "../server.ts";
import { formatTable } from "../table.ts";
import { cache } from "./cache.ts";
import { clients } from "./clients.ts";
import { type Experiment, formatWhole, type Side } from "./experiment.ts";
import { failover } from "./failover.ts";
import { moves } from "./moves.ts";
import { routing } from "./routing.ts";
import { skew } from "./skew.ts";
import { slots } from "./slots.ts";

const EXPERIMENTS: readonly Experiment[] = [routing, slots, moves, skew, failover, clients, cache];
const USUAL: readonly Experiment[] = EXPERIMENTS.filter(({ isOnRequest }) => !isOnRequest);
const HELP: readonly string[] = [
  "npm run lab -- [EXPERIMENT…] [OPTION…]",
  "",
  ...EXPERIMENTS.map(({ name, summary }) => `  ${name.padEnd(14)}${summary}`),
  "",
  `Without a name, it runs ${USUAL.map(({ name }) => name).join(", ")}.`,
  "",
  "  --no-redis    leaves out the redis-server on the PATH",
  "  --small       runs every step with little data; the figures mean nothing",
  "  --entry FILE  another build's dist/main.js",
];
const FLAGS: readonly string[] = ["no-redis", "small", "help", "h"];
const COMMON: readonly string[] = ["--repl-diskless-sync-delay", "0"];

type Settings = { chosen: Experiment[]; flags: Set<string>; entry: string | undefined };

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function parse(words: readonly string[]): Settings {
  const settings: Settings = { chosen: [], flags: new Set(), entry: undefined };
  for (const { name, value, word } of scanArguments(words, ["entry"])) {
    const experiment = EXPERIMENTS.find((each) => each.name === word);
    if (experiment !== undefined) settings.chosen.push(experiment);
    else if (name === "entry" && value) settings.entry = resolve(value);
    else if (FLAGS.includes(name ?? "") && value === undefined) settings.flags.add(name!);
    else throw new UsageError(`cannot use '${word}'. Usage: ${HELP.join("\n")}`);
  }
  return settings;
}

function ourSide(entry: string | undefined): Side {
  const plan = planServer({ ...DEFAULTS, entry, isAuto: true }, "zerohop", 1, undefined);
  // Six nodes that warm up at once would take the cores from the experiment.
  const extra = (): string[] => [...COMMON, "--warm-up", "no"];
  return { name: "ZeroHop", plan: { ...plan, extra }, isOurs: true, hasAtomicMigration: true };
}

/** The redis-server on the PATH, or why there is none to compare with. */
function redisSide(): Side | string {
  const { stdout } = spawnSync("redis-server", ["--version"], { encoding: "utf8" });
  const [, product = "Redis", version, major, minor] =
    /^(?:(\w+) )?[sS]erver v=((\d+)\.(\d+)\S*)/.exec(stdout ?? "") ?? [];
  if (version === undefined) return "There is no redis-server on the PATH";
  const release = 100 * Number(major) + Number(minor);
  if (release < 700) return `The redis-server on the PATH is ${version}, older than 7.0`;
  return {
    name: `${product} ${version}`,
    plan: { ...planServer(DEFAULTS, "redis-server", 1, undefined), extra: () => COMMON },
    isOurs: false,
    hasAtomicMigration: product === "Redis" && release >= 804,
  };
}

function sidesOf({ entry, flags }: Settings): Side[] {
  const ours = ourSide(entry);
  const redis = flags.has("no-redis") ? "With --no-redis, there is no comparison" : redisSide();
  const machine = `${availableParallelism()} cores (${cpus()[0]?.model.trim() ?? "unknown"})`;
  print(`Node ${process.version}, ${machine}, load average ${loadavg()[0]!.toFixed(2)}`);
  print(typeof redis === "string" ? `${redis}.` : `ZeroHop runs beside ${redis.name}.`);
  if (flags.has("small")) print("With --small, the figures mean nothing.");
  return typeof redis === "string" ? [ours] : [ours, redis];
}

/** Prints the experiment's table, and returns what went wrong. */
async function runOne(experiment: Experiment, sides: Side[], isSmall: boolean): Promise<string[]> {
  const faults: string[] = [];
  const judge = ({ isOurs }: Side, what: string, count: number): string => {
    if (isOurs && count !== 0) faults.push(`${what}: ${count}`);
    return formatWhole(count);
  };
  try {
    const table = await experiment.run({ sides, isSmall, judge });
    print(`\n${formatTable({ ...table, title: `${experiment.name}: ${experiment.summary}` })}`);
  } catch (error) {
    faults.push(`did not finish: ${failure(error).text}`);
  }
  return faults.map((fault) => `FAILED ${experiment.name}: ${fault}`);
}

async function run(words: readonly string[]): Promise<number> {
  const settings = parse(words);
  const { chosen, flags } = settings;
  if (flags.has("help") || flags.has("h")) {
    print(HELP.join("\n"));
    return 0;
  }
  const sides = sidesOf(settings);
  const faults: string[] = [];
  for (const experiment of chosen.length > 0 ? chosen : USUAL)
    faults.push(...(await runOne(experiment, sides, flags.has("small"))));
  const done = `Done in ${Math.round(process.uptime())} s. ZeroHop lost and misrouted nothing.`;
  print(faults.length > 0 ? faults.join("\n") : done);
  return faults.length > 0 ? EXIT_FAILED : 0;
}

try {
  process.exitCode = await run(process.argv.slice(2));
} catch (error) {
  const { text, code } = failure(error);
  process.stderr.write(`lab: ${text}\n`);
  process.exitCode = code;
}

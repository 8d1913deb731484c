/**
 * Runs a simulated world.
 *
 *   npm run sim -- --seed 7 --steps 20000            the threads of one server, against a model
 *   npm run sim -- --world cluster --seed 7          whole servers: prints every event
 *   npm run sim -- --world journal --seeds 5000      prints the seeds that fail
 *   npm run sim -- --minutes 60 --seed 1000000       shares that CPU time among the election worlds
 *   npm run sim -- --minutes 5 --worlds a,b          or among these
 *
 * A fault ends the run with exit code 1 and names the seed and the step.
 */
import { EXCUSES, excusedBy } from "./nodes/excuses.ts";
import { World } from "./world.ts";
import { runWorld, WORLDS, WORLDS_WITH_ELECTIONS } from "./worlds/all.ts";

const SEED = 1;
const STEPS = 10_000;

function option(name: string, fallback: number): number {
  const at = process.argv.indexOf(`--${name}`);
  if (at < 0) return fallback;
  const n = Number(process.argv[at + 1]);
  if (!Number.isSafeInteger(n) || n < 0) throw new Error(`--${name} takes a whole number`);
  return n;
}

async function runWorlds(name: string): Promise<void> {
  if (!(name in WORLDS)) throw new Error(`--world takes one of ${Object.keys(WORLDS).join(", ")}`);
  const first = option("seed", SEED);
  const seeds = option("seeds", 1);
  let failed = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const { events, failure } = await runWorld(name, seed);
    if (seeds === 1) console.log(events.join("\n"));
    if (failure === null) continue;
    console.log(`seed ${seed}: ${seeds === 1 ? failure.stack : failure.message}`);
    failed++;
  }
  console.log(`${failed} of ${seeds} seeds have failed`);
  if (failed > 0) process.exitCode = 1;
}

function cpuSeconds(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1e6;
}

function chosenWorlds(): readonly string[] {
  const at = process.argv.indexOf("--worlds");
  const names = at < 0 ? WORLDS_WITH_ELECTIONS : (process.argv[at + 1] ?? "").split(",");
  if (names.every((name) => name in WORLDS)) return names;
  throw new Error(`--worlds takes some of ${Object.keys(WORLDS).join(",")}`);
}

/** Always runs the world that has had the least processor time. */
async function runElections(): Promise<void> {
  const first = option("seed", Date.now() % 1e9);
  const endSeconds = cpuSeconds() + 60 * option("minutes", 0);
  const excuses = new Map(EXCUSES.map((excuse) => [excuse, { writes: 0, seeds: 0, example: "" }]));
  const rows = chosenWorlds().map((world) => ({
    world,
    seconds: 0,
    seeds: 0,
    failed: 0,
    judged: 0,
    excused: 0,
  }));
  let isStopped = false;
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => (isStopped = true));
  console.log(`seeds from ${first}`);
  while (!isStopped && cpuSeconds() < endSeconds) {
    const row = rows.reduce((a, b) => (b.seconds < a.seconds ? b : a));
    const seed = first + row.seeds++;
    const before = cpuSeconds();
    const { counts, failure } = await runWorld(row.world, seed);
    row.seconds += cpuSeconds() - before;
    row.judged += counts.get("judged writes") ?? 0;
    row.excused += counts.get("excused losses") ?? 0;
    for (const [excuse, total] of excuses) {
      const writes = counts.get(excusedBy(excuse)) ?? 0;
      if (writes === 0) continue;
      total.writes += writes;
      total.seeds++;
      total.example = `${row.world} ${seed}`;
    }
    // Lets a signal arrive.
    await new Promise(setImmediate);
    if (failure === null) continue;
    console.log(`--world ${row.world} --seed ${seed}: ${failure.message}`);
    row.failed++;
    process.exitCode = 1;
  }
  const sum = (name: "seeds" | "failed" | "judged" | "excused"): number =>
    rows.reduce((total, row) => total + row[name], 0);
  console.table(rows.map((row) => ({ ...row, seconds: Math.round(row.seconds) })));
  console.table(Object.fromEntries(excuses));
  console.log(`${sum("failed")} of ${sum("seeds")} seeds have failed`);
  console.log(`${sum("excused")} of ${sum("judged")} acknowledged writes were lost and excused`);
}

function runThreads(): void {
  const seed = option("seed", SEED);
  const steps = option("steps", STEPS);
  const world = new World(seed);
  world.run(steps);
  world.finish();
  console.log(`seed ${seed} steps ${steps} hash ${world.hash()} replies ${world.replies}`);
}

try {
  const at = process.argv.indexOf("--world");
  if (process.argv.includes("--minutes")) await runElections();
  else if (at < 0) runThreads();
  else await runWorlds(process.argv[at + 1] ?? "");
} catch (error) {
  console.error(`sim: ${(error as Error).message}`);
  process.exitCode = 1;
}

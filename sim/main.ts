/**
 * Runs a simulated world.
 *
 *   npm run sim -- --seed 7 --steps 20000            the threads of one server, against a model
 *   npm run sim -- --world cluster --seed 7          whole servers: prints every event
 *   npm run sim -- --world journal --seeds 5000      prints the seeds that fail
 *
 * A fault ends the run with exit code 1 and names the seed and the step.
 */
import { World } from "./world.ts";
import { runWorld, WORLDS } from "./worlds/all.ts";

const SEED = 1;
const STEPS = 10_000;

function option(name: string, fallback: number): number {
  const at = process.argv.indexOf(`--${name}`);
  if (at < 0) return fallback;
  const n = Number(process.argv[at + 1]);
  if (!Number.isSafeInteger(n) || n < 0) throw new Error(`--${name} takes a whole number`);
  return n;
}

function runWorlds(name: string): void {
  if (!(name in WORLDS)) throw new Error(`--world takes one of ${Object.keys(WORLDS).join(", ")}`);
  const first = option("seed", SEED);
  const seeds = option("seeds", 1);
  let failed = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const { events, failure } = runWorld(name, seed);
    if (seeds === 1) console.log(events.join("\n"));
    if (failure === null) continue;
    console.log(`seed ${seed}: ${seeds === 1 ? failure.stack : failure.message}`);
    failed++;
  }
  console.log(`${failed} of ${seeds} seeds have failed`);
  if (failed > 0) process.exitCode = 1;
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
  if (at < 0) runThreads();
  else runWorlds(process.argv[at + 1] ?? "");
} catch (error) {
  console.error(`sim: ${(error as Error).message}`);
  process.exitCode = 1;
}

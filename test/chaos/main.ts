/** `npm run chaos`: runs one seed after another in every mode, until time is up or one fails. */
import { parseArgs } from "node:util";
import { MODES } from "./modes.ts";
import { judgeExcuses, type Outcome, runChaos } from "./run.ts";

const USAGE = `npm run chaos -- [options]

  --mode NAME    ${Object.keys(MODES).join(", ")}; all by default
  --seed N       the first seed; by default one from the clock
  --minutes N    go on with further seeds for this long; by default one seed
  --rounds N     rounds of faults for each seed and mode (8)
  --first NAME   begin each round with this fault, on an owner
  --verbose      print each fault as it happens
`;

function refuse(problem: string): never {
  process.stderr.write(`chaos: ${problem}\n\n${USAGE}`);
  process.exit(2);
}

function readOptions() {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const options = {
    mode: text,
    seed: text,
    first: text,
    minutes: text,
    rounds: text,
    verbose: flag,
    help: flag,
  };
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    return refuse((error as Error).message);
  }
}

function wholeNumber(name: string, text: string | undefined, fallback: number): number {
  if (text !== undefined && !/^\d+$/.test(text)) refuse(`--${name} takes a whole number`);
  return text === undefined ? fallback : Number(text);
}

const options = readOptions();
if (options.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const modes = options.mode === undefined ? Object.keys(MODES) : [options.mode];
if (!Object.hasOwn(MODES, modes[0]!)) refuse(`there is no mode "${options.mode}"`);
const rounds = wholeNumber("rounds", options.rounds, 8);
const endMs = performance.now() + 60_000 * wholeNumber("minutes", options.minutes, 0);
const say = options.verbose ? (line: string) => console.log(`  ${line}`) : () => {};
// The nodes are ended when this process exits.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

const outcomes: Outcome[] = [];
let seed = wholeNumber("seed", options.seed, Date.now() % 1_000_000);
do {
  for (const mode of modes) {
    try {
      const { confirmed, excuses } = await runChaos({
        mode,
        seed,
        rounds,
        say,
        first: options.first,
      });
      outcomes.push({ confirmed, excuses });
      const excused = excuses.reduce((sum, { writes }) => sum + writes, 0);
      const counts = `${confirmed} writes confirmed, ${excused} lost within the rule`;
      console.log(`ok ${mode}, seed ${seed}: ${counts}`);
      for (const { reason, writes } of excuses) console.log(`  ${writes} in ${reason}`);
    } catch (error) {
      console.log(`FAILED --mode ${mode} --seed ${seed}\n${(error as Error).message}`);
      process.exitCode = 1;
    }
  }
  seed++;
} while (performance.now() < endMs && process.exitCode !== 1);
try {
  console.log(judgeExcuses(outcomes, outcomes.length * rounds));
} catch (error) {
  console.log(`FAILED: ${(error as Error).message}`);
  process.exitCode = 1;
}

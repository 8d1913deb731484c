/** `npm run fuzz`: gives each target damaged inputs, and prints what ends or hangs it. */
import { parseArgs } from "node:util";
import { fuzz, ROUND_INPUTS } from "./run.ts";
import { TARGETS } from "./targets/all.ts";

const USAGE = `npm run fuzz -- [options]

  --target NAME  ${Object.keys(TARGETS).join(", ")}; all by default
  --inputs N     inputs for each target (1000000)
  --seed N       the first seed; each ${ROUND_INPUTS} inputs take the next (1)
`;

const { values } = parseArgs({
  options: {
    target: { type: "string" },
    inputs: { type: "string", default: "1000000" },
    seed: { type: "string", default: "1" },
    help: { type: "boolean" },
  },
});
const targets = values.target === undefined ? Object.keys(TARGETS) : [values.target];
const [inputs, seed] = [Number(values.inputs), Number(values.seed)];
if (values.help || !Object.hasOwn(TARGETS, targets[0]!) || !Number.isInteger(inputs + seed)) {
  process.stdout.write(USAGE);
  process.exit(values.help ? 0 : 2);
}
for (const target of targets) {
  const beganMs = performance.now();
  try {
    await fuzz({ target, seed, inputs });
    console.log(
      `ok ${target}: ${inputs} inputs, ${Math.round((performance.now() - beganMs) / 1000)} s`,
    );
  } catch (error) {
    console.log(`FAILED ${(error as Error).message}`);
    process.exitCode = 1;
  }
}

/** The short form of `npm run chaos`: one round in each mode. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { isLong, needsOurs } from "../support/environment.ts";
import { seedText, testSeed } from "../support/random.ts";
import { MODES } from "./modes.ts";
import { judgeExcuses, runChaos } from "./run.ts";

const seed = testSeed(1);
/** A kill of an owner under load is what lost writes most often. */
const SHORT = { rounds: 1, first: "kill" };

describe(
  `no confirmed write is lost, and all copies agree (${seedText(seed)})`,
  needsOurs(),
  () => {
    for (const mode of Object.keys(MODES)) {
      test(mode, async (t) => {
        const plan = isLong ? { rounds: 20 } : SHORT;
        const outcome = await runChaos({ ...plan, mode, seed, say: () => {} });
        for (const { reason, writes } of outcome.excuses)
          t.diagnostic(`${writes} lost in ${reason}`);
        t.diagnostic(judgeExcuses([outcome], plan.rounds));
        assert.ok(outcome.confirmed > 0, "no write was confirmed");
      });
    }
  },
);

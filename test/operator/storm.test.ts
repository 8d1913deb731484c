/**
 * An operator gives every administrative command and every verb of the cluster tool, in random
 * order and to random nodes, while clients keep all threads busy. No process may end or hang,
 * except as ordered. A seed fixes the orders but not their timing, so a failure may need several
 * runs to repeat.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { reportCounts } from "../support/counts.ts";
import { isLong, needsOurs } from "../support/environment.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { Fleet, type Layout } from "./fleet.ts";
import { Operator } from "./operator.ts";
import { Traffic } from "./traffic.ts";

/** Consecutive seeds take these in turn. */
const LAYOUTS: readonly Layout[] = ["cluster", "cluster", "quorum", "cluster", "pair"];

async function storm(t: TestContext, fleet: Fleet, seed: number): Promise<void> {
  const random = new Random(seed);
  const operator = new Operator(fleet);
  let traffic: Traffic | undefined;
  try {
    await fleet.start(random);
    traffic = new Traffic(fleet, random);
    await operator.storm(random);
    await operator.endPauses();
    if (fleet.faults.length === 0) await traffic.stop();
    await Promise.all(fleet.nodes.map((node) => operator.examine(node)));
  } finally {
    await Promise.all([fleet.kill(), traffic?.stop()]);
    await operator.leave();
    fleet.removeFiles();
  }
  const { refused, served } = traffic;
  reportCounts(t, { served, refused });
  if (fleet.faults.length > 0)
    assert.fail([...operator.history, fleet.faults[0], seedText(seed)].join("\n"));
  assert.ok(served > 0, `no client was served; ${seedText(seed)}`);
}

for (const seed of testSeeds(isLong ? 100 : LAYOUTS.length)) {
  const layout = LAYOUTS[seed % LAYOUTS.length]!;
  test(`no order ends or hangs a ${layout}, seed ${seed}`, needsOurs(), (t) =>
    storm(t, new Fleet(layout), seed),
  );
}

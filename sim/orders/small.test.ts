/** The searches that take seconds, and faults that they must find. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../test/support/environment.ts";
import { loadRules, type Plant } from "./rules.ts";
import { SMALL, testScenarios } from "./scenarios.ts";
import { report, search } from "./search.ts";

testScenarios(SMALL);

const PLANTS: Readonly<Record<string, readonly [scenario: string, ...Plant]>> = {
  "an early claim": [
    "a new epoch and a ping",
    "const { answer } = this.#ask(slot, peer);",
    "const answer = { epoch: peer.configEpoch };",
  ],
  "a successor that takes a released slot": [
    "a failover of the source",
    'reason === "failover" ? !slots.isFree(slot) :',
    "",
  ],
  "a release that the voters need not hear": [
    "the election of a skipped replica",
    "!this.#notices.skipsFailed(request.notice)",
    "true",
  ],
};

for (const [name, [scenario, ...plant]] of Object.entries(PLANTS)) {
  test(`planted: ${name}`, async (t) => {
    const isLoss = (fault: string): boolean => fault.includes("deleted");
    const findings = search(await loadRules(repositoryRoot, plant), SMALL[scenario]!, isLoss);
    assert(findings.faults.keys().some(isLoss), report(findings));
    t.diagnostic(report(findings));
  });
}

/** The scenarios that the search covers: see `Scenario` for the notation. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../test/support/environment.ts";
import { loadRules } from "./rules.ts";
import type { Scenario } from "./scene.ts";
import { report, search } from "./search.ts";

const END = ["D NODE D", "S NODE D", "T NODE D"];
const BACK = ["S IMPORTING D", "D MIGRATING S", "D MIGRATE S", "S NODE S", "D NODE S"];
const EPOCH = ["S BUMPEPOCH"];
const CLAIM = ["D NODE D"];

export const SMALL: Readonly<Record<string, Scenario>> = {
  "a new epoch and a ping": { nodes: "SDT", actors: [END, EPOCH, ["D ping S"]] },
  "a new epoch of each primary": {
    ...{ nodes: "SDT", newest: "T" },
    actors: [CLAIM, EPOCH, ["T BUMPEPOCH"]],
  },
  "a source that is told first": { nodes: "SDT", actors: [END.toReversed(), EPOCH, ["D ping S"]] },
  "a move back": { nodes: "SDT", actors: [[...END, ...BACK], EPOCH] },
  "a restart of the source": { nodes: "SDT", prompt: "T", actors: [END, EPOCH, ["S restart"]] },
  "a restart of the destination": {
    nodes: "SDT",
    prompt: "T",
    actors: [END, EPOCH, ["D restart"]],
  },
  "a release that is taken back": {
    ...{ nodes: "SDT", isEmpty: true, before: ["S NODE D"] },
    actors: [
      ["D STABLE", "D IMPORTING S", "D NODE D", "D SET"],
      ["S STABLE", "S SET"],
    ],
  },
  "a failover of the source": { nodes: "SDTs", prompt: "TD", actors: [END, ["s FAILOVER"]] },
  "a failover of the destination": { nodes: "SDTd", prompt: "TS", actors: [CLAIM, ["d FAILOVER"]] },
  "a move back, and a failover of its destination": {
    ...{ nodes: "SDTs", prompt: "TSD" },
    actors: [[...END, ...BACK], ["s FAILOVER"]],
  },
  "the election of a skipped replica": {
    ...{ nodes: "SDTUVs", prompt: "SDTUV", failed: "s", slow: ["DT", "DU", "DV", "Ds", "Ss"] },
    actors: [[...CLAIM, "s return", "s FAILOVER"]],
  },
};

export const LARGE: Readonly<Record<string, Scenario>> = {
  "a move back, and a ping": { nodes: "SDT", actors: [[...END, ...BACK], EPOCH, ["D ping S"]] },
  "restarts of both ends": {
    nodes: "SDT",
    prompt: "T",
    actors: [END, EPOCH, ["S restart"], ["D restart"]],
  },
  "a move back with a restart": {
    nodes: "SDT",
    prompt: "T",
    actors: [[...END, ...BACK], EPOCH, ["S restart"]],
  },
  "a failover of the source": { nodes: "SDTs", prompt: "T", actors: [END, ["s FAILOVER"]] },
  "a failover of the destination": { nodes: "SDTd", prompt: "T", actors: [CLAIM, ["d FAILOVER"]] },
  "a failover of the source, and an epoch": {
    nodes: "SDTs",
    prompt: "TD",
    actors: [CLAIM, ["s FAILOVER"], EPOCH],
  },
  "a failover of the destination, and an epoch": {
    nodes: "SDTd",
    prompt: "TS",
    actors: [CLAIM, ["d FAILOVER"], EPOCH],
  },
  "a failover of both": {
    nodes: "SDTsd",
    prompt: "TSDd",
    actors: [CLAIM, ["s FAILOVER", "d FAILOVER"]],
  },
  "a move back, and a failover of its source": {
    nodes: "SDTd",
    prompt: "TSD",
    actors: [[...END, ...BACK], ["d FAILOVER"]],
  },
  "the election of a restarted replica": {
    nodes: "SDTs",
    prompt: "TSD",
    actors: [CLAIM, ["s restart", "s FAILOVER"]],
  },
  "a skipped replica of the source that returns at any time": {
    ...{ nodes: "SDTs", prompt: "TDs", failed: "s" },
    actors: [CLAIM, ["s return", "s FAILOVER"]],
  },
  "a skipped replica of the destination that returns at any time": {
    ...{ nodes: "SDTd", prompt: "TS", failed: "d" },
    actors: [CLAIM, ["d return", "d FAILOVER"]],
  },
  "a skipped replica whose voters do not hear the claim": {
    ...{ nodes: "SDTUVs", prompt: "SDTUV", failed: "s" },
    slow: ["DT", "DU", "DV", "Ds", "Ss", "sS", "sD"],
    actors: [CLAIM, ["s return", "s FAILOVER"]],
  },
};

export function testScenarios(scenarios: Readonly<Record<string, Scenario>>): void {
  for (const [name, scenario] of Object.entries(scenarios)) {
    test(`no order loses or hides a key: ${name}`, async (t) => {
      const findings = search(await loadRules(repositoryRoot), scenario);
      assert.equal(findings.faults.size, 0, report(findings));
      t.diagnostic(report(findings));
    });
  }
}

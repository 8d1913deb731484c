import assert from "node:assert/strict";
import { test } from "node:test";
import { type Candidate, choose, OUTAGES, type Outage, type Standing } from "./primary-table.ts";

/**
 * The outage from which a lone answer is taken. The columns: neither given nor with marks; with
 * marks; given; both. A member has no marks of a single primary.
 */
const TAKEN_FROM: Readonly<Record<`${Standing}, ${Candidate["role"]}`, string>> = {
  "in use, primary": "grace none none none",
  "in use, replica": "grace none none none",
  "in use, member": "never - none -",
  "outlived, primary": "never begun grace begun",
  "outlived, replica": "never never never never",
  "outlived, member": "never - grace -",
  "listed, primary": "never grace grace grace",
  "listed, replica": "never never never never",
  "listed, member": "never - grace -",
  "detached, primary": "never never grace grace",
  "detached, replica": "never never never never",
  "detached, member": "never - grace -",
  "unknown, primary": "never never grace grace",
  "unknown, replica": "never never never never",
  "unknown, member": "never - grace -",
  "replaced, primary": "never minute minute minute",
  "replaced, replica": "never never never never",
  "replaced, member": "never - minute -",
};

function candidate(standing: Standing, parts: Partial<Candidate> = {}): Candidate {
  const usual = { isSameProcess: false, isGiven: false, hasMarks: true, role: "primary" } as const;
  return { standing, ...usual, ...parts };
}

test("each kind of answer is taken from its time on, and not before", () => {
  for (const [name, cells] of Object.entries(TAKEN_FROM)) {
    const [standing, role] = name.split(", ") as [Standing, Candidate["role"]];
    cells.split(" ").forEach((from, column) => {
      if (from === "-") return;
      const one = candidate(standing, { role, hasMarks: column % 2 === 1, isGiven: column >= 2 });
      const expected = from === "never" ? [] : OUTAGES.slice(OUTAGES.indexOf(from as Outage));
      const taken = OUTAGES.filter((outage) => choose([one], outage) === one);
      assert.deepEqual(taken, expected, JSON.stringify(one));
    });
  }
});

test("of two answers, the better one is taken, whichever comes first", () => {
  const ranked = [
    candidate("in use", { isSameProcess: true }),
    candidate("outlived"),
    candidate("in use", { isGiven: true, hasMarks: false }),
    candidate("in use", { hasMarks: false }),
    candidate("listed"),
    candidate("detached", { isGiven: true }),
    candidate("replaced", { isGiven: true }),
  ];
  ranked.forEach((better, i) => {
    for (const worse of ranked.slice(i + 1)) {
      assert.equal(choose([better, worse], "minute"), better);
      assert.equal(choose([worse, better], "minute"), better);
    }
  });
});

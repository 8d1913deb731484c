import assert from "node:assert/strict";
import { test } from "node:test";
import { INHERITED, Lineage, SPREAD } from "./lineage.ts";

const HOLDER = { hasCopy: true, hasKeys: true, leads: false };
const HOST = { others: ["b", "c"], isLinked: () => true, newId: () => "new", send() {}, save() {} };

function founder(): Lineage {
  const lineage = new Lineage({ ...HOST, role: () => HOLDER }, { id: "", spread: SPREAD.some });
  lineage.elected(true);
  return lineage;
}

test("an earlier release's files are related only if such a member has taken part", () => {
  for (const spread of [SPREAD.all, SPREAD.earlierRelease]) {
    const lineage = new Lineage({ ...HOST, role: () => HOLDER }, { id: "saved", spread });
    lineage.heard("b", { ...HOLDER, id: INHERITED, spread: SPREAD.some });
    assert.equal(lineage.ignores("b"), spread === SPREAD.all);
  }
});

test("a founding binds the winner only once its group has opened", () => {
  for (const hasOpened of [false, true]) {
    const lineage = founder();
    if (hasOpened) lineage.opened();
    lineage.closed();
    lineage.heard("b", { ...HOLDER, id: "other", spread: SPREAD.some });
    assert.equal(lineage.isUnrelated("b"), hasOpened);
  }
});

test("a founding is in doubt until every member has joined", () => {
  const lineage = founder();
  lineage.opened();
  for (const id of ["b", "c"]) {
    assert.ok(lineage.isInDoubt);
    lineage.heard(id, { ...HOLDER, id: "new", spread: SPREAD.some });
  }
  assert.ok(!lineage.isInDoubt);
});

test("an empty member sides with the younger of two lineages, unless that one stays out", () => {
  const role = () => ({ hasCopy: false, hasKeys: false, leads: false });
  const lineage = new Lineage({ ...HOST, role }, { id: "", spread: SPREAD.some });
  const admitted = (): string[] => HOST.others.filter((id) => !lineage.ignores(id));
  lineage.heard("b", { ...HOLDER, id: "new", spread: SPREAD.some });
  lineage.heard("c", { ...HOLDER, id: "old", spread: SPREAD.all });
  assert.deepEqual(admitted(), ["b"]);
  lineage.heardOutside("b");
  assert.deepEqual(admitted(), ["c"]);
});

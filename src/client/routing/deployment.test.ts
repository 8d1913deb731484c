import assert from "node:assert/strict";
import { test } from "node:test";
import { Deployment } from "./deployment.ts";
import type { Report } from "./node-report.ts";

function report(address: string, parts: Partial<Report>): Report {
  const role = { follows: null, isSyncing: false, replicas: [] };
  return { address, kind: "single", slots: null, scopes: null, marks: ["id"], ...role, ...parts };
}

/** The primary after the client has found `a:1` with a replica, and then gets these answers. */
async function primaryAfter(...answers: Report[]): Promise<string | null> {
  const deployment = new Deployment(["a:1"], Infinity);
  for (const reports of [[report("a:1", { replicas: ["b:1"] })], answers]) {
    const ask = async (at: string) => reports.find(({ address }) => address === at) ?? null;
    await deployment.find({ ask, reject() {}, adopt: async () => true }, ["a:1"]);
  }
  return deployment.primary;
}

test("a promoted replica succeeds at once only if it had lost its primary", async () => {
  assert.equal(await primaryAfter(report("b:1", { wasOrphaned: true })), "b:1");
  assert.equal(await primaryAfter(report("b:1", { wasOrphaned: false })), "a:1");
  assert.equal(await primaryAfter(report("b:1", { wasOrphaned: true, marks: ["other"] })), "a:1");
});

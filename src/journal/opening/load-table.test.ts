import assert from "node:assert/strict";
import { test } from "node:test";
import { decisionsFor, FACTS, type Facts } from "./load-table.ts";

const ALL: Facts[] = FACTS.appendonly.flatMap((appendonly) =>
  FACTS.host.flatMap((host) =>
    FACTS.log.flatMap((log) =>
      FACTS.snapshot.map((snapshot) => ({ appendonly, host, log, snapshot })),
    ),
  ),
);

test("every combination of facts has exactly one row", () => {
  for (const facts of ALL) assert.equal(decisionsFor(facts).length, 1, JSON.stringify(facts));
});

test("no row silently ignores a file that may have further writes", () => {
  for (const facts of ALL) {
    const { host, log, snapshot } = facts;
    const [decision] = decisionsFor(facts);
    const isLogSpare =
      log === "none" ||
      log === "retired" ||
      (log === "base" && snapshot === "doubtful") ||
      (log === "foreign" && host === "follows");
    if (decision === "load the log") assert.notEqual(snapshot, "doubtful");
    if (decision === "load the snapshot, which is equal") assert.equal(snapshot, "equal");
    if (decision === "load the snapshot" || decision?.endsWith("put the log away"))
      assert.ok(isLogSpare, JSON.stringify(facts));
  }
});

test("in its own folder, a host that warns refuses only a log that it cannot load", () => {
  for (const facts of ALL) {
    const { appendonly, host, log } = facts;
    if (host !== "warns" || log === "foreign" || log === "elsewhere") continue;
    const isStopped = /refuse|if both/.test(decisionsFor(facts).join());
    assert.equal(isStopped, log === "damaged" && appendonly === "yes", JSON.stringify(facts));
  }
});

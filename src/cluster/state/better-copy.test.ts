import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Copy,
  judgeCopy,
  type OrphanedReplica,
  type RestartedPrimary,
  type Verdict,
} from "./better-copy.ts";

const NOW = 1_000_000;
const TIMES = { nowMs: NOW, waitedMs: 1500, nodeTimeoutMs: 2000, replicaTimeoutMs: 60_000 };
const LATE = { waitedMs: 10_000 };
const OVERDUE = { waitedMs: 61_000 };

const LEVEL: Copy = {
  ...{ heardMs: NOW, loadingMs: 0, isReplica: true, isWorking: true, isZeroHop: true },
  ...{ willStand: true, isBetter: false, isLoading: false, isFinal: true, isRecent: true },
  ...{ hasFailed: false, hasCrashed: false },
};
const BETTER = { isBetter: true };
const LOADING = { isLoading: true, loadingMs: NOW - 20_000 };
const SILENT = { isWorking: false, heardMs: NOW - 5000 };
const FAILED = { ...SILENT, hasFailed: true };
const DEAD = { ...FAILED, heardMs: 0, hasCrashed: true };

type Row<Self> = [string, Partial<Copy>, Partial<Self>, Verdict];

function check<Self extends RestartedPrimary | OrphanedReplica>(
  usual: Self,
  rows: Row<Self>[],
): void {
  for (const [name, copy, self, verdict] of rows)
    assert.equal(judgeCopy({ ...LEVEL, ...copy }, { ...usual, ...self }), verdict, name);
}

test("a restarted primary judges a replica", () => {
  const self: RestartedPrimary = {
    ...TIMES,
    role: "primary",
    files: "current",
    cutOffMs: 0,
    majorityMs: NOW,
  };
  check(self, [
    ["level", {}, {}, "ignored"],
    ["better", BETTER, OVERDUE, "better"],
    ["better, and a primary too", { ...BETTER, isReplica: false }, LATE, "awaited"],
    ["Redis, better", { ...BETTER, isZeroHop: false }, {}, "better"],
    ["Redis, which does not stand", { ...BETTER, isZeroHop: false }, LATE, "abandoned"],
    ["better, and silent only here", { ...BETTER, ...SILENT }, LATE, "awaited"],
    ["better, and silent for too long", { ...BETTER, ...SILENT }, OVERDUE, "abandoned"],
    ["better, and failed", { ...BETTER, ...FAILED }, LATE, "abandoned"],
    ["the same without a majority", { ...BETTER, ...FAILED }, { majorityMs: 0 }, "awaited"],
    ["loading", LOADING, OVERDUE, "awaited"],
    ["applying", { isFinal: false }, LATE, "awaited"],
    ["applying for too long", { isFinal: false }, OVERDUE, "ignored"],
    ["applying the only copy", { isFinal: false }, { ...OVERDUE, files: "empty" }, "awaited"],
    ["not heard yet", { heardMs: 0 }, {}, "awaited"],
    ["not heard after a partition", { heardMs: 0 }, { ...LATE, cutOffMs: NOW }, "awaited"],
    ["dead", DEAD, {}, "ignored"],
    ["dead, beside stale files", DEAD, { files: "stale" }, "awaited"],
    ["dead for too long", DEAD, { ...LATE, files: "stale" }, "abandoned"],
  ]);
});

test("a replica of a failed primary judges a sibling", () => {
  const self: OrphanedReplica = { ...TIMES, role: "replica", failedMs: NOW - 1500, levelMs: 0 };
  check(self, [
    ["level", {}, {}, "ignored"],
    ["better", BETTER, LATE, "better"],
    ["better, but not eligible", { ...BETTER, willStand: false }, {}, "ignored"],
    ["better, but not elected in time", BETTER, OVERDUE, "ignored"],
    ["better, and just crashed", { ...BETTER, hasCrashed: true }, {}, "awaited"],
    ["level, and just crashed", { hasCrashed: true, heardMs: 1 }, {}, "ignored"],
    ["not heard since the failure", { heardMs: 1 }, {}, "awaited"],
    ["not heard for too long", { heardMs: 1 }, LATE, "ignored"],
    ["loading", LOADING, LATE, "awaited"],
    ["loading older data", LOADING, { ...LATE, levelMs: NOW - 15_000 }, "ignored"],
    ["loading for too long", LOADING, OVERDUE, "ignored"],
  ]);
});

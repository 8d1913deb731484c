/** The lab's experiment `failover`, with a short timeout. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needsPosix } from "../support/environment.ts";
import { assertRows, besideRedis, NEEDED, rowsOf } from "./lab.ts";

test("failover: each fault has a row", { ...NEEDED, ...needsPosix("SIGSTOP") }, async () => {
  const ran = await besideRedis("failover");
  assertRows(ran, 6, 3, 1);
  // Nobody may be elected before the timeout of 2 s, so a shorter outage would be mismeasured.
  for (const row of rowsOf(ran, / freeze {2}/)) assert.ok(Number(row[3]) > 1, row.join());
});

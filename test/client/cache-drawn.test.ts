/** Clients with caches in the kit's cluster, through drawn faults. */
import { test } from "node:test";
import { kitCluster, runDrawn } from "../cache/drawn-run.ts";
import { isLong } from "../support/environment.ts";
import { testSeed } from "../support/random.ts";

test("no read is staler than the bound", async (t) =>
  runDrawn(t, testSeed(1), await kitCluster(t), isLong ? 5 : 1));

/**
 * Crowds under cgroup v2, which charges the container for its sockets too. Emulation stretches
 * every wait, so only the server's survival and the ledger are judged.
 */
import { test } from "node:test";
import { runCrowd } from "../abuse/crowd-run.ts";
import { needsArm } from "./guest.ts";

/** Writers that stall, readers that stop beside a frozen replica, and subscribers that stop. */
const SEEDS = [93, 85, 64];

for (const seed of SEEDS) {
  test(`a crowd under cgroup v2, seed ${seed}`, needsArm(), async (t) => {
    for (const harm of await runCrowd(t, seed)) t.diagnostic(harm);
  });
}

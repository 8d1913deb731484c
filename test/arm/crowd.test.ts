/**
 * Crowds under cgroup v2, which charges the container for its sockets too. Emulation stretches
 * every wait, so only the server's survival and the ledger are judged.
 */
import { test } from "node:test";
import { runCrowd } from "../abuse/crowd-run.ts";
import { needsArm, sharedFolder } from "./guest.ts";

/**
 * 31: HTTP clients of a full cache, with a frozen replica. 34: a thousand clients send long
 * requests, and stop. 93: writers fill their sockets during a full sync.
 */
const SEEDS = [31, 34, 93];

// The guest's own files are in RAM, where the container would pay for the whole AOF.
if (sharedFolder !== undefined) process.env["TMPDIR"] = sharedFolder;

for (const seed of SEEDS) {
  test(`a crowd under cgroup v2, seed ${seed}`, needsArm(), async (t) => {
    for (const harm of await runCrowd(t, seed)) t.diagnostic(harm);
  });
}

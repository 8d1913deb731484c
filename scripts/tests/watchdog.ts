/**
 * Loaded into the process of every test file: ends it when it goes on running long after its
 * tests, and says what keeps it alive. Newer Nodes end a late test but not the file around it.
 */

import { isMainThread } from "node:worker_threads";

const LIFETIME_MS = Number(process.env["ZEROHOP_TEST_LIFETIME_MS"]);

if (isMainThread && process.env["NODE_TEST_CONTEXT"] !== undefined) {
  const end = (): void => {
    const resources = process.getActiveResourcesInfo().join(", ");
    process.stderr.write(`still running after ${LIFETIME_MS / 1000} s, with ${resources}\n`);
    process.exit(1);
  };
  setTimeout(end, LIFETIME_MS).unref();
}

/** A quorum's runbook under Sentinel clients. */
import { test } from "node:test";
import { startTrio } from "../quorum/members.ts";
import { needsOurs } from "../support/environment.ts";
import { inSync, MEMBER, quorumSteps } from "./quorum-steps.ts";
import { allApplications, runBook } from "./runbook.ts";

test("a quorum", needsOurs(), async (t) => {
  const members = await inSync(await startTrio(t, MEMBER));
  const site = { ports: members.map(({ port }) => port), sentinelName: "mymaster", prefix: "" };
  await runBook(t, allApplications(site), quorumSteps(members));
});

/** A scope's runbook. Libraries other than ours follow it by its Sentinel name. */
import { test } from "node:test";
import { startTrio } from "../quorum/members.ts";
import { isOnRelease, needsOurs } from "../support/environment.ts";
import { messenger, writer } from "./applications.ts";
import { inSync, MEMBER, quorumSteps, stop } from "./quorum-steps.ts";
import { allApplications, runBook } from "./runbook.ts";

const PREFIX = "billing:";
const MARK = `${PREFIX}mark`;

test("a scope", needsOurs(), async (t) => {
  const names = isOnRelease ? {} : { "scope-sentinel-names": "yes" };
  const members = await startTrio(t, { ...MEMBER, ...names, scopes: `${PREFIX}=b|c` });
  const [a, b] = members;
  await inSync(members);
  await inSync(members, MARK);
  const site = { ports: members.map(({ port }) => port), sentinelName: PREFIX, prefix: PREFIX };
  const applications = isOnRelease
    ? [writer("ClusterClient", site), messenger("ClusterClient", site)]
    : allApplications(site);
  await runBook(t, applications, {
    async "MOVE-SCOPE"() {
      await b.untilSays(`MOVE-SCOPE ${PREFIX} FROM b TO a`, "+OK");
      await inSync(members, MARK);
    },
    async "MOVE-SCOPE back"() {
      await a.untilSays(`MOVE-SCOPE ${PREFIX} FROM a TO b`, "+OK");
      await inSync(members, MARK);
    },
    "SIGTERM for the writer": () => stop(b),
    async "the writer's return"() {
      await b.start();
      await b.untilSays(`DEL ${MARK}:probe`, ":0");
      await inSync(members, MARK);
    },
    ...quorumSteps(members),
  });
});

/** The runbook of a quorum with shard owners, under cluster clients. */
import { test } from "node:test";
import { planTrio } from "../quorum/members.ts";
import { needsOurs } from "../support/environment.ts";
import { defaultPorts } from "../support/servers.ts";
import { inSync, MEMBER, quorumSteps } from "./quorum-steps.ts";
import { allApplications, runBook } from "./runbook.ts";

test("shard owners in a quorum", needsOurs(), async (t) => {
  const members = await planTrio(t, { ...MEMBER, "shard-owners": 2 });
  // The owners must come back on the same ports.
  for (const member of members)
    member.options = {
      ...member.options,
      ...(await defaultPorts(member.options)),
      port: member.port,
    };
  await Promise.all(members.map((member) => member.start()));
  const ports = (await inSync(members)).map(({ server }) => server.ownerPorts[0]!);
  await runBook(t, allApplications({ ports, prefix: "" }), quorumSteps(members));
});

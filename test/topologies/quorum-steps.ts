/** The planned steps of any quorum. */
import assert from "node:assert/strict";
import { type Member, type Trio, writerFirst } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import type { Options } from "../support/servers.ts";
import type { Steps } from "./runbook.ts";

export const MEMBER: Options = { threads: 1, appendonly: "yes", "quorum-down-after-ms": 5000 };

/** Waits until every member has a new write of this key, and returns them with its writer first. */
export async function inSync(members: Trio, key = "mark"): Promise<Trio> {
  const ordered = await writerFirst(members, `${key}:probe`);
  const value = String(performance.now());
  await ordered[0].untilSays(`SET ${key} ${value}`, "+OK");
  for (const member of members) await member.untilSays(`GET ${key}`, value);
  return ordered;
}

export async function stop({ server }: Member): Promise<void> {
  assert.equal((await server.end("SIGTERM")).code, 0, server.output());
}

export function quorumSteps(members: Trio): Steps {
  let stopped: Member;
  return {
    async FAILOVER() {
      const [old] = await inSync(members);
      await old.untilSays("FAILOVER", "+OK");
      await until("another primary", async () => (await writerFirst(members))[0] !== old);
    },
    async "SIGTERM for the primary"() {
      [stopped] = await inSync(members);
      await stop(stopped);
    },
    async "its restart"() {
      await stopped.start();
      await inSync(members);
    },
    async "a restart of the other replica"() {
      const replica = (await inSync(members)).slice(1).find((member) => member !== stopped)!;
      await stop(replica);
      await replica.start();
      await inSync(members);
    },
  };
}

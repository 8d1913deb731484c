/** A cluster's runbook, by `zerohop cluster`, under cluster clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  addressOf,
  agreed,
  joinCluster,
  replicate,
  startNode,
  untilLinked,
} from "../cluster/nodes.ts";
import { executable } from "../support/build.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram, type Server } from "../support/servers.ts";
import { QUEUE_SLOT } from "./applications.ts";
import { allApplications, runBook } from "./runbook.ts";

const OPTIONS = { threads: 1, appendonly: "yes", "cluster-allow-replica-migration": "no" };

/** The tool is ours also when the nodes are Redis. */
async function tool(verb: string, ...words: (string | Server)[]): Promise<void> {
  const args = words.map((word) => (typeof word === "string" ? word : addressOf(word)));
  const line = [await executable(), "cluster", verb, ...args, "--yes"];
  const { code, stderr, stdout } = await runProgram(process.execPath, line);
  assert.equal(code, 0, stdout + stderr);
}

test("a cluster", async (t) => {
  const dirs = [1, 2, 3, 4, 5].map(() => temporaryFolder());
  const start = (dir: string, more = {}) => startNode("ours", { ...OPTIONS, dir, ...more });
  const nodes = await Promise.all(dirs.map((dir) => start(dir)));
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.end("SIGKILL")));
    for (const dir of dirs) removeFolder(dir);
  });
  const [leaving, first, third, replica, added] = nodes as [Server, Server, Server, Server, Server];
  const founders = [leaving, first, third, replica];
  await joinCluster(founders, ["0 5460", "5461 10922", "10923 16383"]);
  await replicate(replica, first, founders);
  const ports = [leaving, first, third].map(({ port }) => port);

  await runBook(t, allApplications({ ports, prefix: "" }), {
    add: () => tool("add", third, added),
    rebalance: () => tool("rebalance", third),
    async "reshard the busy queue"() {
      for (const to of [added, first])
        await tool("reshard", third, "--to", to, "--slots", String(QUEUE_SLOT));
    },
    async "planned failover"() {
      await tool("failover", third, replica);
      await untilLinked(first);
      await agreed(nodes);
    },
    async "SIGTERM for a primary, and its restart"() {
      assert.equal((await replica.end("SIGTERM")).code, 0);
      nodes[3] = await start(dirs[3]!, { port: replica.port });
      await agreed(nodes);
    },
    remove: () => tool("remove", third, leaving),
    "stop the removed node": () => leaving.end("SIGTERM"),
  });
});

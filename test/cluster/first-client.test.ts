/** The port accepts connections before the threads serve, and clients do not wait for the log. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { freePort } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { startZeroHop } from "../support/servers.ts";

const REQUESTS = [
  ["CLUSTER", "MYID"],
  ["CLUSTER", "MYSHARDID"],
  ["CLUSTER", "SHARDS"],
];

async function identity(client: RespClient): Promise<string[]> {
  const answers = await Promise.all(REQUESTS.map((words) => client.call(...words)));
  return answers.map(({ reply }) => show(reply));
}

test("a node that is starting tells its first client who it is", needsOurs(), async () => {
  for (let round = 0; round < 3; round++) {
    const [port, busPort] = [await freePort(), await freePort()];
    const options = { port, "cluster-enabled": "yes", "cluster-port": busPort, threads: 6 };
    let early: string[] = [];
    const [server] = await Promise.all([
      startZeroHop(options),
      until("the port accepts", async () => {
        const client = await RespClient.connect({ host: "127.0.0.1", port }).catch(() => null);
        if (client !== null) early = await identity(client).finally(() => client.close());
        return client !== null;
      }),
    ]);
    assert.deepEqual(early, await identity(await server.connect()));
    await server.stop();
  }
});

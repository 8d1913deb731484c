/** A quorum beside a real Sentinel: the fields of its replies, and what tools and proxies need. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { launch } from "../../src/env/process/launch.ts";
import { until } from "../replication/support.ts";
import { needs, needsOurs, requireTool } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { line, startTrio, untilEqual, writerFirst } from "./members.ts";

/** It knows a primary, a replica and another Sentinel, none of which runs. */
async function startSentinel(t: TestContext): Promise<RespClient> {
  const folder = temporaryFolder();
  const [port, file] = [await freePort(), join(folder, "sentinel.conf")];
  const lines = [
    `port ${port}`,
    "bind 127.0.0.1",
    `sentinel monitor mymaster 127.0.0.1 ${await freePort()} 2`,
    "sentinel down-after-milliseconds mymaster 100",
    `sentinel known-replica mymaster 127.0.0.1 ${await freePort()}`,
    `sentinel known-sentinel mymaster 127.0.0.1 ${await freePort()} ${"a".repeat(40)}`,
  ];
  writeFileSync(file, lines.join("\n"));
  const { child, exited, output, ready } = launch(requireTool("redis-8"), [file, "--sentinel"], {
    cwd: folder,
  });
  ready.catch(() => "a Sentinel prints no such line");
  t.after(async () => {
    child.kill("SIGKILL");
    await exited;
    removeFolder(folder);
  });
  await until("all are down", async () => output.join("").split("+sdown").length > 3);
  return RespClient.connect({ host: "127.0.0.1", port });
}

/** The names of the fields, and the flags, of the first instance that is down. */
async function shapeOfDown(client: RespClient, topic: string): Promise<string[] | undefined> {
  const { raw } = await client.call("SENTINEL", topic, "mymaster");
  const instance = raw
    .toString()
    .split(/\*\d+\r\n/)
    .find((one) => one.includes("s_down"));
  const words = instance?.split("\r\n").filter((_, i) => i % 2 === 1);
  return words?.filter((_, i) => i % 2 === 0 || words[i - 1] === "flags");
}

test("replies have Sentinel's fields, in its order", {
  ...needsOurs(),
  ...needs("redis-8"),
}, async (t) => {
  const [theirs, trio] = await Promise.all([startSentinel(t), startTrio(t, { threads: 1 })]);
  const [a, b, c] = await writerFirst(trio);
  await a.say("SET k v");
  await untilEqual(trio);

  await t.test("tools get Sentinel's answers where nothing changes", async () => {
    for (const request of [
      ...["RESET other*", "FLUSHCONFIG", "PENDING-SCRIPTS", "CONFIG GET announce-port"],
      ...[
        "SET mymaster quorum 2",
        "SET other quorum 2",
        "SET mymaster foo 1",
        "CONFIG SET announce-port 0",
      ],
    ]) {
      const expected = await line(theirs, "SENTINEL", ...request.split(" "));
      assert.equal(await b.say(`SENTINEL ${request}`), expected, request);
    }
    assert.equal(await b.say("SENTINEL RESET my*"), ":1");
    assert.match(
      await b.say("SENTINEL SET mymaster quorum 1"),
      /^-ERR quorum is 2: .*quorum-peers/,
    );
    assert.match(await b.say("SENTINEL CONFIG SET announce-port 1"), /^-ERR/);
  });

  await t.test("a demoted primary closes a client that never asked a Sentinel", async () => {
    const proxied = await a.server.connect();
    assert.equal(await line(proxied, "SET", "k", "w"), "+OK");
    assert.equal(await a.say(`FAILOVER TO 127.0.0.1 ${b.port}`), "+OK");
    await proxied.expectClosed();
    await b.untilSays("GET k", "w");
    await c.untilSays("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", `*2 127.0.0.1 ${b.port}`);
  });

  assert.doesNotMatch(await c.say("SENTINEL MASTER mymaster"), /s-down-time/);
  await Promise.all([a.kill(), b.kill()]);
  for (const topic of ["MASTER", "REPLICAS", "SENTINELS"]) {
    await until(`${topic}: down`, async () => (await shapeOfDown(c.client, topic)) !== undefined);
    assert.deepEqual(await shapeOfDown(c.client, topic), await shapeOfDown(theirs, topic), topic);
  }
  theirs.close();
});

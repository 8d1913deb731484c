/** Real members are stopped by SIGTERM under writes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Ledger } from "../cluster/ledger.ts";
import { until } from "../replication/support.ts";
import { planTrio, startTrio, writerFirst } from "./members.ts";

test("stopping all members in turn loses no acknowledged write", async (t) => {
  const members = await planTrio(t, { appendonly: "yes" });
  await Promise.all(members.map((member) => member.start()));
  const ports = members.map(({ port }) => port);
  const ledger = new Ledger(ports, "ledger");
  t.after(() => ledger.stop());
  const [last, first, second] = await writerFirst(members, "probe");
  for (const member of [first, second]) {
    await ledger.more();
    assert.equal((await member.server.end("SIGTERM")).code, 0);
  }
  assert.equal(await last.say("SET probe 1"), "-NOREPLICAS primary lost quorum; writes fenced");
  assert.equal((await last.server.end("SIGTERM")).code, 0);
  await Promise.all([first.start(), second.start()]);
  await ledger.more();
  await ledger.stop();
  await ledger.check((await writerFirst([first, second], "probe"))[0].server);
});

test("a scope's writer has handed over to its fallback when it exits", async (t) => {
  const timings = { "quorum-down-after-ms": 5000, "quorum-heartbeat-ms": 200 };
  const members = await startTrio(t, { ...timings, threads: 1, scopes: "bill:=b|c" });
  const [, writer, fallback] = members;
  await writerFirst([writer], "bill:probe");
  const ledger = new Ledger([writer.port, fallback.port], "bill:ledger");
  t.after(() => ledger.stop());
  await writer.untilSays("WAIT 2 100", ":2");
  // The fallback learns at one heartbeat that its copy is whole, and says so at the next.
  const reportedMs = performance.now() + 2 * timings["quorum-heartbeat-ms"];
  await until("the fallback has reported its copy", async () => {
    const askedMs = performance.now();
    const replicas = await writer.say("SENTINEL REPLICAS mymaster");
    const silence = new RegExp(`port ${fallback.port} .*?last-ok-ping-reply (\\d+)`).exec(replicas);
    return askedMs - Number(silence![1]) > reportedMs;
  });
  await ledger.more();
  assert.equal((await writer.server.end("SIGTERM")).code, 0);
  assert.match(writer.server.output(), /hand-over to c committed/);
  assert.equal(await fallback.say("SET bill:1 1"), "+OK");
  await ledger.more();
  await ledger.stop();
  await ledger.check(fallback.server);
});

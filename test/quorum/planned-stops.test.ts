/** Real members are stopped by SIGTERM under writes, and the last one misses the next election. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Ledger } from "../cluster/ledger.ts";
import { planTrio, writerFirst } from "./members.ts";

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

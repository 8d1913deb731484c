/** Elections among real processes. The simulator has the rare orders of events. */

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { load, stopAll, until } from "../replication/support.ts";
import { freePort } from "../support/ports.ts";
import { closed, count, line, planTrio, startTrio, untilEqual, writerFirst } from "./members.ts";

const READONLY = "-READONLY You can't write against a read only replica.";

test("kill -9 under load: WAIT 1 loses nothing, and the old primary comes back as a follower", async (t) => {
  const [old, b, c] = await writerFirst(await startTrio(t));
  await old.untilSays("WAIT 2 100", ":2");
  assert.equal(await b.say("SET k v"), READONLY);
  const loads = await load(old.server, 1, 1);
  let safe = 0;
  const writing = (async () => {
    for (;;) {
      const reply = await old.say("INCR safe");
      if (reply.startsWith(":") && /^:[12]/.test(await old.say("WAIT 1 0")))
        safe = Number(reply.slice(1));
    }
  })().catch(() => {});
  await until("some writes are safe", async () => safe >= 50);
  await old.kill();
  await Promise.all([writing, stopAll(loads)]);
  // It returns empty before the others have noticed, and must not empty them.
  await old.start();
  const [next] = await writerFirst([b, c]);
  assert.ok(Number(await next.say("GET safe")) >= safe);
  await untilEqual([old, b, c]);
  assert.equal(await old.figure("quorum_primary"), next.id);
  assert.equal(await old.figure("master_port"), String(next.port));
});

test("SIGSTOP: a primary that wakes up acknowledges none of the writes that waited for it", async (t) => {
  const [old, b, c] = await writerFirst(await startTrio(t));
  await old.untilSays("WAIT 2 100", ":2");
  const [waiter, queuer] = [await old.server.connect(), await old.server.connect()];
  const popped = line(waiter, "BLPOP", "jobs", 0).catch(closed);
  await queuer.pipeline([["MULTI"], ["SET", "k", "queued"]]);
  await old.untilSays("INFO clients", /blocked_clients:1/);
  old.server.child.kill("SIGSTOP");
  const [next] = await writerFirst([b, c]);
  await next.untilSays("RPUSH jobs one", ":1");
  const late = [old.say("SET k stale"), line(queuer, "EXEC").catch(closed)];
  old.server.child.kill("SIGCONT");
  for (const reply of await Promise.all(late))
    assert.match(reply, /^-.*(writes fenced|READONLY|LOADING|closed)/);
  assert.match(await popped, /^-(UNBLOCKED force unblock|closed)/);
  await untilEqual([old, b, c]);
  assert.equal(await old.say("EXISTS k jobs"), ":1");
});

test("FAILOVER goes round the members and loses no write", async (t) => {
  const members = await writerFirst(await startTrio(t, { "repl-backlog-size": "32mb" }));
  const counter = await count(members, "n");
  for (const [i, from] of members.entries()) {
    const to = members[(i + 1) % 3]!;
    await from.untilSays("WAIT 2 100", ":2");
    assert.equal(await from.say(`FAILOVER TO 127.0.0.1 ${to.port}`), "+OK");
    await writerFirst([to]);
    assert.equal(await to.figure("quorum_last_reason"), "planned hand-over");
    await from.untilSays("INFO replication", /no-failover/);
  }
  const counted = await counter.stop();
  assert.ok(counted > 0);
  for (const member of members) await member.untilSays("GET n", String(counted));
});

test("one-way loss: a primary that nobody hears has stopped when the next one writes", async (t) => {
  const members = await planTrio(t);
  let muted = "nobody";
  const relay = (from: net.Socket, to: net.Socket): void => {
    let hello = "";
    from.on("error", () => to.destroy()).on("close", () => to.destroy());
    from.on("data", (bytes) => {
      hello ||= bytes.toString();
      if (!hello.includes(`HELLO\r\n$1\r\n${muted}\r\n`)) to.write(bytes);
    });
  };
  for (const member of members) {
    const port = await freePort();
    member.options["quorum-port"] = port;
    const proxy = net.createServer((near) => {
      const far = net.connect(port, "127.0.0.1");
      relay(near, far);
      relay(far, near);
    });
    await once(proxy.listen(member.quorumPort, "127.0.0.1"), "listening");
    t.after(() => void proxy.close());
  }
  await Promise.all(members.map((member) => member.start()));
  const [old, b, c] = await writerFirst(members);
  muted = old.id;
  const [next] = await writerFirst([b, c]);
  assert.match(await old.say("SET k stale"), /^-(NOREPLICAS primary lost quorum|READONLY)/);
  await next.untilSays("SET k new", "+OK");
  muted = "nobody";
  await old.untilSays("GET k", "new");
});

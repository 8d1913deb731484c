/** What `scope-sentinel-names` does to the clients of a scope's owner. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { breakStreams } from "../nodes/faults.ts";
import { PORT } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { scoped } from "./scoped.ts";
import { runUntilLogged } from "./stopping.ts";

const SCOPES = "p:=n2|n3, q:=n2|n1";
const NAMED = { "scope-sentinel-names": "yes" };

for (const isNamed of [false, true]) {
  test(`a move ${isNamed ? "closes the clients, and refuses no write" : "closes no client"}`, () => {
    const { servers, stage } = scoped(SCOPES, isNamed ? NAMED : {});
    const [reader, writer, target] = servers;
    const [client, subscriber, operator] = [writer.open(0), writer.open(0), writer.open(0)];
    const [bystander, events] = [reader.open(0), reader.open(0)];
    subscriber.send([["SUBSCRIBE", "news"]]);
    events.send([["SUBSCRIBE", "+switch-master"]]);
    operator.send([["MOVE-SCOPE", "p:", "FROM", "n2", "TO", "n3"]]);
    for (let step = 0; step < 400; step++) {
      if (!client.isEnded && client.values.length >= step >> 2) client.send([["INCR", "p:n"]]);
      stage.time.run(0.5);
    }
    const counts = client.values.filter((reply) => !String(reply).startsWith("-"));
    assert.deepEqual(operator.values, ["OK"]);
    assert.equal(target.ask("GET", "p:n"), counts.at(-1));
    assert.equal(counts.length === client.values.length, isNamed);
    assert.deepEqual(
      [client.isEnded, subscriber.isEnded, bystander.isEnded],
      [isNamed, false, false],
    );
    const address = [target.host, String(PORT)];
    assert.deepEqual(
      reader.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "p:"),
      isNamed ? address : null,
    );
    assert.deepEqual(
      events.values.slice(1).map((push) => (push as string[])[2]),
      isNamed ? [`p: ${writer.host} ${PORT} ${address.join(" ")}`] : [],
    );
    assert.equal(writer.ask("SET", "p:1", 1), `-MISDIRECTED writer is ${address.join(":")}`);
  });
}

test("a client that was sent to the old owner late is closed, once", (t) => {
  expectMark(t, "a member closes the clients that an outdated answer has sent to it");
  const { servers, stage, untilWrites } = scoped(SCOPES, NAMED);
  const [reader, writer, target] = servers;
  reader.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "p:");
  assert.equal(writer.ask("MOVE-SCOPE", "p:", "FROM", "n2", "TO", "n3"), "OK");
  untilWrites(target, "p:");
  const late = writer.open(0);
  stage.time.run(1200);
  const later = writer.open(0);
  stage.time.run(2000);
  assert.deepEqual([late.isEnded, later.isEnded], [true, false]);
});

test("a stand-in closes the clients that were sent to it, although it took no write", () => {
  const { servers, stage, untilWrites } = scoped("p:=n2|n1", NAMED);
  const [fallback, writer, reader] = servers;
  const mend = breakStreams(stage, fallback);
  writer.ask("SET", "p:1", 1);
  stage.time.run(100);
  writer.kill();
  runUntilLogged(stage, /n3: Scope 'p:': elected/);
  const client = reader.open(0);
  mend();
  untilWrites(fallback, "p:");
  assert.ok(client.isEnded);
});

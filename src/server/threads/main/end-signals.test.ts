import assert from "node:assert/strict";
import { test } from "node:test";
import { TestServer } from "../../test-server.ts";
import { EndSignals } from "./end-signals.ts";

function watch(directive = "shutdown-on-sigterm default") {
  const server = new TestServer();
  const client = server.connect();
  assert.equal(client.say(`CONFIG SET ${directive}`), "+OK\r\n");
  const seen = { handOvers: [] as (() => void)[], ends: 0 };
  const { config } = server.host.servers[0]!.context;
  const signals = new EndSignals(config, (done) => seen.handOvers.push(done));
  return { seen, send: (signal: string) => signals.received(signal, () => seen.ends++) };
}

test("SIGTERM ends the server after the hand-over", () => {
  const { seen, send } = watch();
  send("SIGTERM");
  assert.equal(seen.ends, 0);
  seen.handOvers[0]!();
  assert.equal(seen.ends, 1);
});

test("a second signal does not wait, and the server is ended once", () => {
  const { seen, send } = watch();
  send("SIGTERM");
  send("SIGTERM");
  assert.deepEqual([seen.handOvers.length, seen.ends], [1, 1]);
  seen.handOvers[0]!();
  assert.equal(seen.ends, 1);
});

test("the directives choose which signal hands over", () => {
  for (const [directive, signal, handOvers] of [
    ["shutdown-on-sigterm now", "SIGTERM", 0],
    ["shutdown-on-sigint default", "SIGINT", 0],
    ["shutdown-on-sigint failover", "SIGINT", 1],
  ] as const) {
    const { seen, send } = watch(directive);
    send(signal);
    assert.deepEqual([seen.handOvers.length, seen.ends], [handOvers, 1 - handOvers], directive);
  }
});

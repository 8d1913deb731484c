/** The witness judged: it tells when a server keeps it waiting, whether that works or sleeps. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";
import { assertServed, startWitness } from "./witness.ts";

test("a server that sleeps is found out, one that answers is not", needsOurs(), async () => {
  const server = await startZeroHop({ threads: 1, "enable-debug-command": "yes" });
  const client = await server.connect();
  const content = await startWitness(server);
  await client.call("PING");
  await content.stop();
  // Few rounds, even if this thread is held up: among hundreds, one slow round does not count.
  const held = await startWitness(server, { pauseMs: 50 });
  await client.call("DEBUG", "SLEEP", 4);
  const { slowestMs } = await held.stop();
  assert.ok(slowestMs > 2000, `${slowestMs} ms`);
  await server.stop();
});

test("a long wait fails a brief witness, and many long waits fail any", () => {
  const disturbed = /somebody else was disturbed/;
  assert.throws(() => assertServed({ rounds: 10, p99Ms: 1, slowestMs: 11_000 }), disturbed);
  assert.throws(() => assertServed({ rounds: 500, p99Ms: 2000, slowestMs: 2000 }), disturbed);
});

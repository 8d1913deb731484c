/** An embedded store feeds a replica that has fallen behind, also without its event loop. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { open } from "../../src/entries/index.ts";
import { needs } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";

const LIMIT_MS = 30_000;

test("writes reach a replica whose socket was full", needs("redis-cli"), async (t) => {
  const store = open({ shutdownTimeout: 0 });
  t.after(() => store.close());
  const { host, port } = await store.listen();
  const replica = await startZeroHop({ threads: 1, replicaof: `${host} ${port}` });
  t.after(() => replica.end("SIGKILL"));
  store.set("n", "0");
  assert.equal(await store.callAsync("WAIT", 1, 0), 1);
  await replica.freeze();
  for (let n = 0; n < 16; n++) store.rpush("list", String(n).repeat(1 << 20));
  process.kill(replica.pid, "SIGCONT");
  const ask = (...words: string[]): number =>
    Number(execFileSync("redis-cli", ["-p", String(replica.port), ...words]));
  const endMs = Date.now() + LIMIT_MS;
  while (store.incr("n") !== ask("GET", "n")) assert.ok(Date.now() < endMs, "it stays behind");
  assert.equal(ask("LLEN", "list"), 16);
});

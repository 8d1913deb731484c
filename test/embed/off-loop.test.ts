/** An embedded store replicates while its application stays away from the event loop. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { open, openReplica } from "../../src/entries/index.ts";
import { planTrio } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { needs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";
import { memberOptions } from "./member-options.ts";

const LIMIT_MS = 30_000;

/** Without a turn of the event loop. */
function askNow(port: number, ...words: string[]): string {
  return String(execFileSync("redis-cli", ["-p", String(port), ...words]));
}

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
  const ask = (...words: string[]): number => Number(askNow(replica.port, ...words));
  const endMs = Date.now() + LIMIT_MS;
  while (store.llen("list") !== ask("LLEN", "list"))
    assert.ok(Date.now() < endMs, "reads send none");
  await replica.freeze();
  for (let n = 0; n < 16; n++) store.rpush("list", String(n).repeat(1 << 20));
  process.kill(replica.pid, "SIGCONT");
  while (store.incr("n") !== ask("GET", "n")) assert.ok(Date.now() < endMs, "it stays behind");
  assert.equal(ask("LLEN", "list"), 32);
  const figure = (pattern: RegExp): number =>
    Number(pattern.exec(String(store.call("INFO", "replication")))![1]);
  const written = figure(/master_repl_offset:(\d+)/);
  while (figure(/,offset=(\d+)/) < written) {
    assert.ok(Date.now() < endMs, "its acknowledgements are not read, so it would time out");
    store.incr("n");
  }
});

test(
  "a replica keeps its full sync, and at close() what its socket holds",
  needs("redis-cli"),
  async (t) => {
    const primary = await startZeroHop({ threads: 1, "repl-diskless-sync-delay": 0 });
    const [dir, crashed] = [temporaryFolder(), temporaryFolder()];
    t.after(async () => {
      await primary.end("SIGKILL");
      for (const folder of [dir, crashed]) removeFolder(folder);
    });
    const savedIn = (folder: string): string | null => {
      const store = open({ dir: folder, appendonly: false });
      const value = store.get("n");
      void store.close();
      return value;
    };
    askNow(primary.port, "INCR", "n");
    const replica = await openReplica(`redis://127.0.0.1:${primary.port}`, { dir });
    t.after(() => replica.close());
    cpSync(`${dir}/dump.rdb`, `${crashed}/dump.rdb`);
    assert.equal(savedIn(crashed), "1");
    askNow(primary.port, "INCR", "n");
    await until("the stream flows", async () => replica.get("n") === "2");
    askNow(primary.port, "-r", "98", "INCR", "n");
    void replica.close();
    assert.equal(savedIn(dir), "100");
  },
);

test("a transaction stays one while acknowledgements are read within it", async (t) => {
  const store = open({ shutdownTimeout: 0 });
  t.after(() => store.close());
  const { host, port } = await store.listen();
  const replica = await startZeroHop({ threads: 1, replicaof: `${host} ${port}` });
  t.after(() => replica.end("SIGKILL"));
  store.set("n", "0");
  assert.equal(await store.callAsync("WAIT", 1, 0), 1);
  const acknowledged = new Set<string>();
  for (const endMs = Date.now() + LIMIT_MS; acknowledged.size < 4;) {
    assert.ok(Date.now() < endMs, "no acknowledgement is read");
    const multi = store.watch("watched").multi();
    store.incr("watched");
    for (let n = 0; n < 20_000; n++) multi.incr("n");
    assert.equal(multi.exec(), null);
    assert.equal(store.get("n"), "0");
    acknowledged.add(/,offset=\d+/.exec(String(store.call("INFO", "replication")))![0]);
  }
});

test("a member's write fails for its lease, which only the event loop can renew", async (t) => {
  let store: ReturnType<typeof open> | undefined;
  t.after(() => store?.close());
  const [a, b] = await planTrio(t, { scopes: "=a|b" });
  store = open({ ...memberOptions(a), appendonly: true });
  await b.start();
  await until("a writes", () => store.callAsync("SET", "n", "0").then(Boolean, () => false));
  // Most of each call then lies between the check of the lease and the commit.
  await store.callAsync("CONFIG", "SET", "appendfsync", "always");
  assert.throws(
    () => {
      for (;;) store.incr("n");
    },
    { code: "NOREPLICAS" },
  );
  await store.close();
});

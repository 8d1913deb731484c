/** Real threads take turns at committing, and write one log. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { figure, follow, say, until } from "../replication/support.ts";
import { isLong, needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { digest, start, withSeed } from "./support.ts";

const THREADS = 4;
const STEPS = isLong ? 5000 : 80;
const needs = process.env["ZEROHOP_IO"] === "portable" ? { skip: "needs threads" } : needsOurs();

async function linked(t: TestContext, appendfsync: string) {
  const dirs = [temporaryFolder(), temporaryFolder()] as const;
  const options = {
    appendonly: "yes",
    "auto-aof-rewrite-percentage": 0,
    "repl-diskless-sync-delay": 0,
    "repl-ping-replica-period": 3600,
    "repl-timeout": 7200,
    "repl-backlog-size": "1gb",
  };
  const primary = await start(dirs[0], { ...options, appendfsync, threads: THREADS });
  const replica = await start(dirs[1], { ...options, threads: 1 });
  t.after(async () => {
    await Promise.all([primary.end("SIGKILL"), replica.end("SIGKILL")]);
    for (const dir of dirs) removeFolder(dir);
  });
  const clients: RespClient[] = [];
  for (let n = 0; n < 2 * THREADS; n++) {
    clients.push(await primary.connect());
    await say(clients[n]!, "PING");
  }
  const reader = await replica.connect();
  await follow(reader, primary);
  await until(
    "the replica logs",
    async () => (await figure(reader, "aof_rewrite_in_progress")) === "0",
  );
  assert.equal(await say(clients[0]!, "WAIT", 1, 0), ":1");
  return { dirs, primary, clients, reader };
}

/** The last part of a log, from the command that names `first`. */
function logIn(dir: string): string {
  const read = (name: string): string => readFileSync(`${dir}/appendonlydir/${name}`, "latin1");
  const text = read(
    read("appendonly.aof.manifest")
      .match(/\S+\.incr\.aof/g)!
      .at(-1)!,
  );
  assert.ok(text.includes("first"));
  return text.slice(text.indexOf("first"));
}

for (const appendfsync of ["everysec", "always"]) {
  test(
    `${appendfsync}: the file and the replica get one log, through rewrites, resyncs and kill -9`,
    needs,
    (t) =>
      withSeed(async (random) => {
        const { clients, dirs, primary, reader } = await linked(t, appendfsync);
        const admin = clients[0]!;
        let acknowledged = 0;
        const write = async (client: RespClient, n: number): Promise<void> => {
          await say(client, "SELECT", random.below(2));
          await say(client, "APPEND", `k${random.below(8)}`, n);
          if (random.chance(0.01)) await say(client, "SET", "long", `${n}`.repeat(200_000));
          await say(client, "SELECT", 0);
          const count = Number((await say(client, "INCR", "n")).slice(1));
          acknowledged = Math.max(acknowledged, count);
        };
        const onAll = (after: (client: RespClient, step: number) => unknown) =>
          clients.map(async (client, n) => {
            for (let step = 0; step < STEPS; step++) {
              await write(client, n);
              await after(client, step);
            }
          });
        await say(admin, "SET", "first", 1);
        await Promise.all(onAll(() => {}));
        const lastWrite = logIn(dirs[0]);
        await until("the files are equal", async () => logIn(dirs[1]) === lastWrite);

        const faults = ["BGREWRITEAOF", "CLIENT KILL TYPE replica", "PUBLISH news x", "WAIT 1 1"];
        await Promise.all(
          onAll((client) => random.chance(0.02) && say(client, ...random.pick(faults).split(" "))),
        );
        assert.equal(await say(admin, "WAIT", 1, 0), ":1");
        assert.equal(await digest(reader), await digest(admin));
        assert.equal(await figure(admin, "sync_full"), "1");
        assert.ok(Number(await figure(admin, "journal_lock_usec")) > 0);

        await Promise.allSettled(onAll((_, step) => step === 20 && primary.end("SIGKILL")));
        const again = await start(dirs[0], { appendonly: "yes" });
        const count = Number((await say(await again.connect(), "INCRBY", "n", 0)).slice(1));
        await again.stop();
        assert.ok(
          count >= acknowledged && count <= acknowledged + clients.length,
          `${count} for ${acknowledged}`,
        );
      }),
  );
}

test("writes pass a long command on the first thread", needs, async (t) => {
  const { clients, dirs, reader } = await linked(t, "everysec");
  assert.match(await say(clients[0]!, "CLIENT", "INFO"), /io-thread=0/);
  await say(clients[0]!, "SET", "first", 1);
  clients[0]!.sendRaw(Buffer.from("INCR began\r\nDEBUG SLEEP 600\r\n"));
  await until("it sleeps", async () => (await say(clients[1]!, "EXISTS", "began")) === ":1");
  for (let n = 1; n <= 60; n++)
    assert.equal(await say(clients[1 + (n % 3)]!, "INCR", "n"), `:${n}`);
  assert.equal(logIn(dirs[0]).match(/INCR/g)?.length, 61);
  await until("the replica has them", async () => (await say(reader, "GET", "n")).includes("60"));
});

test("a kill during a long command loses no write that the socket has taken", needs, async (t) => {
  const [count, value] = [500, "v".repeat(1000)];
  const dirs = [temporaryFolder(), temporaryFolder()] as const;
  const primary = await start(dirs[0], { threads: 2, "repl-diskless-sync-delay": 0 });
  const replica = await start(dirs[1], { threads: 1 });
  t.after(async () => {
    await Promise.all([primary.end("SIGKILL"), replica.end("SIGKILL")]);
    for (const dir of dirs) removeFolder(dir);
  });
  const [first, second] = [await primary.connect(), await primary.connect()];
  const reader = await replica.connect();
  await follow(reader, primary);
  await say(second, "SET", "k", 1);
  assert.equal(await say(second, "WAIT", 1, 0), ":1");
  say(first, "DEBUG", "SLEEP", 60).catch(() => {});
  // The replica acknowledges once a second, and the first thread reads none of that.
  await say(reader, "XREAD", "BLOCK", 2200, "STREAMS", "nothing", "$");
  replica.child.kill("SIGSTOP");
  const keys = Array.from({ length: count }, (_, n) => `k${n}`);
  const replies = await Promise.all(keys.map((key) => say(second, "SET", key, value)));
  await primary.end("SIGKILL");
  replica.child.kill("SIGCONT");
  assert.deepEqual(new Set(replies), new Set(["+OK"]));
  await until("the link ends", async () => (await figure(reader, "master_link_status")) === "down");
  assert.equal(await say(reader, "EXISTS", ...keys), `:${count}`);
});

/** A reply leaves after the journal, with real threads, sockets and files. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { open } from "../../src/entries/index.ts";
import { figure, follow, say, until } from "../replication/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { encodeCommand } from "../support/resp.ts";
import { runProgram, type Server, startZeroHop } from "../support/servers.ts";
import { start } from "./support.ts";

/** The thread with the fewest connections gets the next one, so these are on threads 0 and 1. */
async function onBothThreads(server: Server) {
  const first = await server.connect();
  await say(first, "PING");
  return [first, await server.connect()];
}

test("kill -9 at a reply: the file and the replica have the write", needsOurs(), async () => {
  const dir = temporaryFolder();
  const replica = await startZeroHop({ threads: 1 });
  const reader = await replica.connect();
  for (let round = 0; round < 4; round++) {
    const server = await start(dir, { appendonly: "yes", "repl-diskless-sync-delay": 0 });
    const client = (await onBothThreads(server))[round % 2]!;
    assert.equal(await say(client, "INCRBY", "n", 0), `:${200 * round}`);
    await follow(reader, server);
    assert.equal(await say(client, "WAIT", 1, 0), ":1");
    for (let n = 0; n < 200; n++) await client.call("INCR", "n");
    await server.end("SIGKILL");
    await until("it is gone", async () => (await figure(reader, "master_link_status")) === "down");
    assert.match(await say(reader, "GET", "n"), new RegExp(`\\b${200 * (round + 1)}\\b`));
  }
  await replica.stop();
  removeFolder(dir);
});

for (const appendfsync of ["everysec", "always"]) {
  for (const stuck of [0, 1]) {
    test(
      `${appendfsync}: writes pass a runaway script on thread ${stuck}`,
      process.env["ZEROHOP_IO"] === "portable" ? { skip: "needs two threads" } : needsOurs(),
      async () => {
        const dir = temporaryFolder();
        const options = { appendonly: "yes", appendfsync, "busy-reply-threshold": 20 };
        const server = await start(dir, options);
        const clients = await onBothThreads(server);
        const writer = clients[1 - stuck]!;
        const script = "redis.call('SET', KEYS[1], 1) while true do end";
        clients[stuck]!.sendRaw(encodeCommand(["EVAL", script, 1, "{a}"]));
        await until("it is busy", async () => (await say(writer, "GET", "{a}")).includes("BUSY"));
        for (let n = 1; n <= 50; n++) assert.equal(await say(writer, "INCR", "{b}"), `:${n}`);
        writer.sendRaw(encodeCommand(["SHUTDOWN", "NOSAVE"]));
        await server.end(undefined);
        const again = await start(dir, options);
        const client = await again.connect();
        assert.equal(await say(client, "INCR", "{b}"), ":51");
        assert.equal(await say(client, "EXISTS", "{a}"), ":0");
        await again.stop();
        removeFolder(dir);
      },
    );
  }
}

test(
  "a pipeline is answered that is written whole before the first read",
  needsOurs(),
  async () => {
    const server = await startZeroHop({ threads: 1 });
    const [key, value, count] = ["k".repeat(200), "v".repeat(200), 200_000];
    await say(await server.connect(), "SET", key, value);
    const socket = connect(server.port, "127.0.0.1").pause();
    const pipeline = Buffer.concat(new Array(count).fill(encodeCommand(["GET", key])));
    await new Promise((written) => socket.end(pipeline, () => written(null)));
    let bytes = 0;
    for await (const chunk of socket) bytes += chunk.length;
    assert.equal(bytes, count * `$200\r\n${value}\r\n`.length);
    await server.stop();
  },
);

test("an embedded call returns once the file has its write", needsOurs(), async () => {
  const dir = temporaryFolder();
  const options = { dir, appendonly: true };
  const index = STORE_URL;
  const program = `
    const { open } = await import(${JSON.stringify(index)});
    const store = open(${JSON.stringify(options)});
    for (let n = 0; n < 100; n++) store.incr("n");
    process.kill(process.pid, "SIGKILL");`;
  const { signal } = await runProgram(process.execPath, ["--input-type=module", "-e", program]);
  assert.equal(signal, "SIGKILL");
  const store = open(options);
  assert.equal(store.get("n"), "100");
  await store.close();
  removeFolder(dir);
});

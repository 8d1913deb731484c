/**
 * A process that may open few files: `maxclients` is lowered to what there is, and running out of
 * descriptors costs connections, never the process.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { describe, test } from "node:test";
import { WINDOW_MIN } from "../../src/server/threads/accepting/acceptor.ts";
import { executable } from "../support/build.ts";
import { needsOurs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { RespClient } from "../support/resp.ts";
import { errorOf, integerOf, show, textOf, textsOf } from "../support/resp-parser.ts";
import { runProgram, type Server, startZeroHop } from "../support/servers.ts";

/** Always with --norc: a shell whose input is a socket takes itself for one of another machine. */
const BASH = "/bin/bash";
const PRLIMIT = "/usr/bin/prlimit";
/** A connection without an answer for this long has not been accepted. */
const QUEUED_MS = 2000;
const missing = [BASH, PRLIMIT].filter((path) => !existsSync(path));
const needed = missing.length === 0 ? needsOurs() : { skip: `no ${missing.join(", ")}` };

function limited(files: number): { through: string[] } {
  return { through: [BASH, "--norc", "-c", `ulimit -n ${files}; exec "$0" "$@"`] };
}

function setFilesMax(server: Server, soft: number, hard: number): void {
  execFileSync(PRLIMIT, ["--pid", String(server.pid), `--nofile=${soft}:${hard}`]);
}

/**
 * Leaves the server no number for one more descriptor, so that so many connections in a row are
 * refused: one alone may have met a file that a thread had open just then. Returns the clients that
 * took the last.
 */
async function useUpDescriptors(server: Server, refusals: number): Promise<RespClient[]> {
  setFilesMax(server, readdirSync(`/proc/${server.pid}/fd`).length + 10, 20_000);
  const clients: RespClient[] = [];
  for (let refused = 0; refused < refusals;) {
    const client = await tryConnect(server);
    if (client === null) {
      refused++;
      continue;
    }
    refused = 0;
    clients.push(client);
    assert.ok(clients.length < 100, "there is no end to the descriptors");
  }
  return clients;
}

/**
 * libuv closes a connection that it has no descriptor for by giving up a spare one for a moment.
 * Once another thread has taken that, connections wait in the listener's queue, as in Redis.
 */
async function tryConnect(server: Server): Promise<RespClient | null> {
  const client = await RespClient.connect(server.address);
  const { timeoutMs } = client;
  try {
    client.timeoutMs = QUEUED_MS;
    await client.call("PING");
    client.timeoutMs = timeoutMs;
    return client;
  } catch {
    client.close();
    return null;
  }
}

async function maxclients(client: RespClient): Promise<number> {
  return Number(textsOf((await client.call("CONFIG", "GET", "maxclients")).reply)[1]);
}

/** What a connection that may fail came to: a reply's text, or null. */
async function tryPing(server: Server, limitMs = 5000): Promise<string | null> {
  try {
    const client = await RespClient.connect(server.address);
    client.timeoutMs = limitMs;
    try {
      return show((await client.call("PING")).reply);
    } finally {
      client.close();
    }
  } catch {
    // Refused, or closed before an answer: the system has no descriptor for it.
    return null;
  }
}

describe("few open files", needed, () => {
  test("maxclients is lowered to the descriptors there are, and the log says so", async () => {
    const options = { threads: 2, "shard-owners": 2 };
    const server = await startZeroHop({ ...options, maxclients: 5000 }, limited(200));
    const client = await server.connect();
    const most = await maxclients(client);
    assert.ok(most >= 100 && most < 200, `${most} clients with 200 files`);
    assert.match(
      server.output(),
      new RegExp(
        `# Current maximum open files is 200\\. maxclients has been reduced to ${most} to ` +
          "compensate for low ulimit\\. If you need higher maxclients increase 'ulimit -n'\\.",
      ),
    );
    assert.match(
      errorOf((await client.call("CONFIG", "SET", "maxclients", most + 1)).reply),
      new RegExp(`not able to handle the specified number of clients, try with ${most}$`),
    );
    const clients = [client];
    while (clients.length < most) {
      const more = await server.connect();
      assert.equal(show((await more.call("PING")).reply), "+PONG", `client ${clients.length}`);
      clients.push(more);
    }
    const over = await server.connect();
    assert.equal(
      errorOf((await over.next("the refusal")).reply),
      "ERR max number of clients reached",
    );
    await server.stop();
  });

  test("maxclients leaves descriptors for files and for full pipes to all threads", async () => {
    const [threads, limit, files] = [6, 300, 4];
    const server = await startZeroHop({ threads, bind: "127.0.0.1 -::1" }, limited(limit));
    const most = await maxclients(await server.connect());
    const open = readdirSync(`/proc/${server.pid}/fd`).length;
    const total = open + most - 1 + 2 * WINDOW_MIN * threads + files;
    assert.ok(total <= limit, `${total} descriptors for ${most} clients`);
    await server.stop();
  });

  test("a limit that is high enough changes nothing", async () => {
    const server = await startZeroHop({ threads: 2, maxclients: 50 }, limited(200));
    assert.equal(await maxclients(await server.connect()), 50);
    assert.doesNotMatch(server.output(), /maximum open files/);
    await server.stop();
  });

  test("with fewer than it needs for itself it does not start, and says why", async () => {
    const [program = "", ...before] = limited(40).through;
    const main = await executable();
    const { code, stdout, stderr } = await runProgram(program, [
      ...before,
      process.execPath,
      main,
      "--port",
      "auto",
      "--threads",
      "2",
    ]);
    assert.equal(code, 1, stdout + stderr);
    assert.match(stderr, /^zerohop: the system allows 40 open files, and \d+ are needed\n$/);
  });

  for (const threads of [1, 3]) {
    test(`running out of them costs ${threads} threads only new connections`, async () => {
      const server = await startZeroHop({ threads });
      const clients = await Promise.all(Array.from({ length: 20 }, () => server.connect()));
      for (const client of clients) await client.call("PING");
      const [first, second] = clients as [RespClient, RespClient];
      clients.push(...(await useUpDescriptors(server, 6)));
      // Once a second every thread reads figures that take a descriptor.
      await first.call("CONFIG", "RESETSTAT");
      await until("a second has passed", async () => {
        const stats = textOf((await second.call("INFO", "stats")).reply);
        return !/^instantaneous_ops_per_sec:0\r$/m.test(stats);
      });
      const memory = textOf((await first.call("INFO", "memory")).reply);
      assert.match(memory, /^used_memory_rss:[1-9]\d*\r$/m);
      for (const client of clients) {
        assert.equal(show((await client.call("SET", "k", "v".repeat(100_000))).reply), "+OK");
      }
      setFilesMax(server, 20_000, 20_000);
      assert.equal(await tryPing(server, 60_000), "+PONG");
      assert.equal(integerOf((await first.call("DBSIZE")).reply), 1);
      await server.stop();
    });
  }

  test("a burst of as many connections as maxclients allows is served", async () => {
    const server = await startZeroHop({ threads: 4 }, limited(500));
    const watcher = await server.connect();
    const length = (await maxclients(watcher)) - 1;
    for (let round = 0; round < 5; round++) {
      await until("the last burst is gone", async () =>
        textOf((await watcher.call("INFO", "clients")).reply).includes("connected_clients:1\r"),
      );
      const clients = await Promise.all(Array.from({ length }, () => server.connect()));
      for (const { reply } of await Promise.all(clients.map((client) => client.call("PING"))))
        assert.equal(show(reply), "+PONG");
      for (const client of clients) client.close();
    }
    await server.stop();
  });

  test("a burst that waits for busy threads costs only the clients beyond maxclients", async () => {
    const server = await startZeroHop({ threads: 2, "enable-debug-command": "yes" }, limited(120));
    const [first, second] = [await server.connect(), await server.connect()];
    const most = await maxclients(first);
    const stalls = [first, second].map((client) => client.call("DEBUG", "SLEEP", 1));
    const length = 300;
    const refusals: string[] = [];
    const clients = await Promise.all(Array.from({ length }, () => server.connect()));
    for (const client of clients)
      client.next("a refusal").then(
        ({ reply }) => refusals.push(show(reply)),
        () => {},
      );
    await Promise.all(stalls);
    const refused = length + stalls.length - most;
    await until("the others are told why", async () => refusals.length >= refused);
    assert.deepEqual(refusals, Array(refused).fill("-ERR max number of clients reached"));
    const info = textOf((await first.call("INFO", "clients", "stats")).reply);
    assert.match(info, new RegExp(`^connected_clients:${most}\r$`, "m"));
    assert.match(info, new RegExp(`^rejected_connections:${refused}\r$`, "m"));
    await server.stop();
  });

  test("a thread that accepts by itself leaves places for those that wait for another", async () => {
    const options = { threads: 2, "shard-owners": 2, "enable-debug-command": "yes" };
    const server = await startZeroHop(options, limited(200));
    const connect = (owner: number) =>
      RespClient.connect({ ...server.address, port: server.ownerPorts[owner]! });
    const [busy, free] = [await connect(0), await connect(1)];
    const length = await maxclients(free);
    const stall = busy.call("DEBUG", "SLEEP", 1);
    const clients: RespClient[] = [];
    const refusals: string[] = [];
    for (const owner of [0, 1]) {
      for (let n = 0; n < length; n++) {
        const client = await connect(owner);
        clients.push(client);
        client.next("a refusal").then(
          ({ reply }) => refusals.push(show(reply)),
          () => refusals.push("closed"),
        );
      }
    }
    await stall;
    await until("the others are refused", async () => refusals.length >= length + 2);
    assert.deepEqual(refusals, Array(length + 2).fill("-ERR max number of clients reached"));
    for (const client of [busy, free, ...clients]) client.close();
    await server.stop();
  });

  test("a burst of more connections than there are descriptors leaves it serving", async () => {
    const server = await startZeroHop({ threads: 2 }, limited(120));
    const watcher = await server.connect();
    const most = await maxclients(watcher);
    for (let round = 0; round < 3; round++) {
      await until("the last burst is gone", async () =>
        textOf((await watcher.call("INFO", "clients")).reply).includes("connected_clients:1\r"),
      );
      const ends = await Promise.all(Array.from({ length: 300 }, () => tryPing(server)));
      const served = ends.filter((end) => end === "+PONG").length;
      assert.ok(served >= 1, "nobody was served");
      for (const end of ends) {
        assert.ok(
          end === null || /^(\+PONG|-ERR max number of clients reached)$/.test(end),
          `${end}`,
        );
      }
    }
    const clients: RespClient[] = [];
    await until("all places are free again", async () => {
      for (const client of clients.splice(0)) client.close();
      try {
        while (clients.length < most - 1) {
          const client = await RespClient.connect(server.address);
          clients.push(client);
          if (show((await client.call("PING")).reply) !== "+PONG") return false;
        }
        return true;
      } catch {
        // One that is still counted was in the way.
        return false;
      }
    });
    for (const client of clients) client.close();
    await server.stop();
  });
});

/** `threads auto` on a machine of 16 processors: threads come with the work, and go after it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { connect, type Socket } from "node:net";
import path from "node:path";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";
import { executable } from "../support/build.ts";
import { makeCertificate } from "../support/certificate.ts";
import { needs, needsOurs, toolPath } from "../support/environment.ts";
import { MIB, onMachine } from "../support/machine.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { type Launch, type Options, runProgram, startZeroHop } from "../support/servers.ts";
import { checkCall, firstCall, newRun, nextCalls } from "./calls.ts";
import { figure, say, text, threadOf, until } from "./support.ts";

const COMPUTE =
  "local s = 0 for i = 1, 1e6 do s = s + i % 7 end return redis.call('INCR', KEYS[1])";

function start(options: Options = {}, launch: Launch = {}) {
  const environment = { ...onMachine({ processors: 16 }), ZEROHOP_SHUFFLE: "" };
  const all = { threads: "auto", "enable-debug-command": "yes", save: "", ...options };
  return startZeroHop(all, { environment, ...launch });
}

/** Keeps the client's thread in a script until the returned function kills that. */
async function occupy(client: RespClient) {
  await client.call("CONFIG", "SET", "busy-reply-threshold", 1);
  const ended = say(client, "EVAL", "while true do end", 0);
  return async (other: RespClient): Promise<void> => {
    await until("the kill", async () => (await say(other, "SCRIPT", "KILL")) === "+OK");
    assert.match(await ended, /killed/);
  };
}

const seed = testSeed(7);

test(
  `threads grow and shrink under a checked workload; ${seedText(seed)}`,
  needsOurs(),
  async () => {
    const server = await start({ appendonly: "yes" });
    const watcher = await server.connect();
    await watcher.call(...firstCall());
    const pool = await Promise.all(Array.from({ length: 12 }, () => server.connect()));
    assert.equal(await figure(watcher, "threads"), 16);
    const run = newRun();
    const scripts = pool.map(() => 0);
    const random = new Random(seed);
    const round = async (client: RespClient, i: number, isHeavy: boolean): Promise<void> => {
      const calls = nextCalls(random, run);
      const frames = await client.pipeline(calls.map(({ words }) => words));
      for (const [n, { reply }] of frames.entries()) checkCall(calls[n]!, reply);
      if (isHeavy)
        assert.equal(
          await say(client, "EVAL", COMPUTE, 1, `{script${"s".repeat(i)}}`),
          `:${++scripts[i]!}`,
        );
    };
    let commands = 0;
    const threadsInUse = async (): Promise<number> => {
      const info = await text(watcher, "INFO", "threads");
      const rows = [...info.matchAll(/,connections=(\d+),commands=(\d+)/g)];
      const total = rows.reduce((sum, row) => sum + Number(row[2]), 0);
      assert.ok(rows.length === 16 && total >= commands, "a counter has fallen");
      commands = total;
      return rows.filter((row) => Number(row[1]) >= 2).length;
    };
    const grow = async (): Promise<void> => {
      let isHeavy = true;
      const load = pool.map(async (client, i) => {
        while (isHeavy) await round(client, i, true);
      });
      const spread = until("a spread", async () => (await threadsInUse()) > 1, 50);
      await Promise.all([...load, spread.finally(() => (isHeavy = false))]);
    };
    await grow();
    const tasks = readdirSync(`/proc/${server.pid}/task`).length;
    const isAlone = async (): Promise<boolean> => {
      await Promise.all(pool.map((client, i) => round(client, i, false)));
      return (await threadsInUse()) === 1 && (await figure(watcher, "threads_running")) === 1;
    };
    await until("one thread", isAlone, 200);
    await until("its end", async () => readdirSync(`/proc/${server.pid}/task`).length < tasks);
    await grow();
    for (const [i, seen] of run.counted.entries())
      assert.equal(await text(watcher, "GET", `{count:${i}}`), String(seen.size));
    assert.equal(await say(watcher, "DEBUG", "HEAP-CHECK"), "+OK");
    await server.stop();
  },
);

test("a thread that starts beside a stuck one has all its settings", needsOurs(), async () => {
  const dir = temporaryFolder();
  const aclfile = path.join(dir, "users.acl");
  writeFileSync(aclfile, "user ann on >a ~* +@all\nuser gone on >g +@all\n");
  const server = await start({
    dir,
    aclfile,
    "memory-chunk": "4mb",
    timeout: 100,
    loglevel: "verbose",
  });
  const first = await server.connect();
  await first.call("ACL", "DELUSER", "gone");
  await first.call("ACL", "SETUSER", "bob", "on", ">b", "~b*", "+get");
  await first.call("CONFIG", "SET", "timeout", 0, "appendonly", "yes", "requirepass", "pw");
  await first.call("CONFIG", "SET", "acl-pubsub-default", "allchannels");
  for (let i = 0; i < 6; i++) await first.call("SETRANGE", `big${i}`, 2 << 20, i);
  const users = await say(first, "ACL", "LIST");
  writeFileSync(aclfile, "not a user");
  await first.call("CLIENT", "PAUSE", 600_000, "WRITE");
  first.sendRaw("DEBUG SLEEP 600\r\n");
  await until("a sibling", async () => /Thread 1 has started/.test(server.output()));
  const late = await server.connect();
  assert.match(await say(late, "PING"), /NOAUTH/);
  await late.call("AUTH", "pw");
  assert.equal(await threadOf(late), 1);
  assert.equal(await say(late, "ACL", "LIST"), users);
  assert.match(await say(late, "CONFIG", "GET", "timeout"), /"0"/);
  assert.match(await text(late, "INFO", "server"), new RegExp(`tcp_port:${server.port}`));
  for (let i = 0; i < 6; i++) assert.equal(await text(late, "GETRANGE", `big${i}`, -1, -1), `${i}`);
  const writer = await server.connect();
  await writer.call("AUTH", "pw");
  writer.sendRaw("SET k v\r\n");
  await until("a pause", async () => /blocked_clients:1/.test(await text(late, "INFO")));
  await server.end("SIGKILL");
  removeFolder(dir);
});

test("an idle spare thread does not make the main thread accept", needsOurs(), async () => {
  const server = await start({ loglevel: "verbose" });
  const first = await server.connect();
  const connectBesideScript = async (): Promise<void> => {
    const before = server.output().length;
    const release = await occupy(first);
    await until("a late script", async () => /Slow script/.test(server.output().slice(before)));
    const other = await server.connect();
    await release(other);
    other.close();
  };
  const mainWakeUps = (): number => {
    const status = readFileSync(`/proc/${server.pid}/status`, "latin1");
    return Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)![1]);
  };
  await connectBesideScript();
  await until(
    "connections that leave the main thread asleep",
    async () => {
      assert.ok((await figure(first, "threads_running")) > 1, "the spare thread has ended");
      const before = mainWakeUps();
      for (let n = 0; n < 200; n++) {
        const client = await server.connect();
        await client.call("PING");
        client.close();
      }
      return mainWakeUps() - before < 100;
    },
    500,
  );
  assert.ok((await figure(first, "threads_running")) > 1);
  await connectBesideScript();
  await server.stop();
});

test("a large file is loaded by more threads, and a small one by one", needsOurs(), async () => {
  const dir = temporaryFolder();
  for (const keys of [1000, 50_000]) {
    const writer = await start({ dir, threads: 1, rdbcompression: "no" });
    const client = await writer.connect();
    await client.call("DEBUG", "POPULATE", keys, "key", 1000);
    const digest = await say(client, "DEBUG", "DIGEST");
    await client.call("SAVE");
    await writer.stop();
    const server = await start({ dir, loglevel: "verbose", "key-load-delay": 50 });
    assert.equal(await say(await server.connect(), "DEBUG", "DIGEST"), digest);
    assert.equal(/The load goes on in \d+ threads/.test(server.output()), keys > 1000);
    await server.stop();
  }
  removeFolder(dir);
});

async function servesAlone(
  server: Awaited<ReturnType<typeof start>>,
  other: RespClient,
  why: RegExp,
) {
  const kill = await occupy(await server.connect());
  await until("a warning", async () => why.test(server.output()));
  await kill(other);
  assert.equal(await say(await server.connect(), "SET", "k", "v"), "+OK");
  assert.equal(await figure(other, "threads_running"), 1);
  await server.stop();
}

async function copyOfPackage(): Promise<string> {
  const copy = temporaryFolder();
  cpSync(path.dirname(await executable()), copy, { recursive: true });
  writeFileSync(path.join(copy, "package.json"), '{ "type": "module" }');
  return copy;
}

test("no thread starts from a package that was replaced", needsOurs(), async () => {
  const copy = await copyOfPackage();
  const server = await start({}, { entry: path.join(copy, "main.js") });
  const other = await server.connect();
  appendFileSync(path.join(copy, "engine.cjs"), "\n");
  await servesAlone(server, other, /no more can start: the package was replaced/);
  removeFolder(copy);
});

test("a snapshot runs on the old threads once the package is replaced", needsOurs(), async () => {
  const copy = await copyOfPackage();
  const server = await start({}, { entry: path.join(copy, "main.js") });
  const client = await server.connect();
  const trace = path.join(copy, "trace");
  writeFileSync(path.join(copy, "thread.cjs"), `require("fs").mkdirSync(${JSON.stringify(trace)})`);
  await say(client, "DEBUG", "POPULATE", "200000", "key", "300");
  await say(client, "BGSAVE");
  await until("the snapshot", async () => /rdb_saves:1/.test(await text(client, "INFO")));
  assert.match(await text(client, "INFO", "persistence"), /rdb_last_bgsave_status:ok/);
  assert.ok(!existsSync(trace));
  await server.stop();
  removeFolder(copy);
});

test("the first search uses the stemmers that the server started with", needsOurs(), async () => {
  const copy = await copyOfPackage();
  const server = await startZeroHop({}, { entry: path.join(copy, "main.js") });
  const client = await server.connect();
  writeFileSync(path.join(copy, "stemmers.cjs"), "exports.STEMMERS = { german: (word) => word }");
  await say(client, "FT.CREATE", "books", "LANGUAGE", "german", "SCHEMA", "title", "TEXT");
  await say(client, "HSET", "book", "title", "Kindern");
  assert.match(await say(client, "FT.SEARCH", "books", "Kinder", "NOCONTENT"), /\bbook\b/);
  await server.stop();
  removeFolder(copy);
});

test("a thread that has no descriptors costs no client anything", needs("prlimit"), async () => {
  // On a busy machine, the first connection can start a second thread before the limit is set.
  await until("a server whose second thread fails", async () => {
    const server = await start({ loglevel: "verbose" });
    const limit = (files: number) =>
      runProgram(toolPath("prlimit")!, ["--pid", String(server.pid), `--nofile=${files}:`]);
    const [other, busy] = [await server.connect(), await server.connect()];
    await Promise.all([other.call("PING"), busy.call("PING")]);
    await limit(readdirSync(`/proc/${server.pid}/fd`).length + 2);
    const kill = await occupy(busy);
    await until("an outcome", async () => /no more can start|1 has started/.test(server.output()));
    await kill(other);
    await limit(1024);
    assert.equal(await say(await server.connect(), "SET", "k", "v"), "+OK");
    await server.stop();
    return /no more can start/.test(server.output());
  });
});

test("no thread starts once the address space is limited", needs("prlimit"), async () => {
  const server = await start();
  const other = await server.connect();
  const status = readFileSync(`/proc/${server.pid}/status`, "latin1");
  const bytes = Number(/VmSize:\s+(\d+)/.exec(status)![1]) * 1024 + 100 * MIB;
  await runProgram(toolPath("prlimit")!, ["--pid", String(server.pid), `--as=${bytes}:`]);
  await servesAlone(server, other, /no more can start: the address space is limited/);
});

test("a late thread serves TLS although the key's file is gone", needs("openssl"), async () => {
  const dir = temporaryFolder();
  const port = await freePort();
  const server = await start({
    ...makeCertificate(dir),
    "tls-port": port,
    "tls-auth-clients": "no",
  });
  const first = await server.connect();
  const renewed = makeCertificate(dir);
  await first.call("CONFIG", "SET", "tls-key-file", renewed["tls-key-file"]);
  const ca = readFileSync(renewed["tls-ca-cert-file"]);
  const kill = await occupy(first);
  await until("a late script", async () => /Slow script/.test(server.output()));
  assert.equal(await threadOf(await server.connect()), 1);
  rmSync(renewed["tls-key-file"]);
  const socket = connectTls({ port, host: "127.0.0.1", ca });
  socket.write("CLIENT INFO\r\n");
  assert.match(String(await once(socket, "data")), /io-thread=1/);
  socket.destroy();
  await kill(await server.connect());
  await server.stop();
  removeFolder(dir);
});

test("an idle pool that cannot move is spread at once", needsOurs(), async () => {
  const server = await start({ "http-port": "auto", bind: "127.0.0.1" });
  const watcher = await server.connect();
  const port = Number(server.listeners.get("http")!.split(":")[1]);
  const open = async (): Promise<number> => {
    const socket = connect(port, "127.0.0.1");
    const ask = () => {
      socket.write("GET /client/info HTTP/1.1\r\nHost: localhost\r\n\r\n");
      return once(socket, "data");
    };
    // A thread's first request can be so slow that it counts as stuck until its next turn.
    await ask();
    const [answer] = await ask();
    socket.on("error", () => {}).unref();
    return Number(/io-thread=(\d+)/.exec(String(answer))![1]);
  };
  for (let n = 0; n < 4; n++) assert.equal(await open(), 0);
  await open();
  await until("a second thread", async () => (await figure(watcher, "threads_running")) > 1);
  for (let n = 0; n < 3; n++) assert.equal(await open(), 1, `connection ${6 + n}`);
  // The next may need a third thread. It waits a second for that, and then takes any.
  const beganMs = performance.now();
  const thread = await open();
  const waitedMs = performance.now() - beganMs;
  assert.ok(thread > 0 || waitedMs >= 1000, `the first thread took it after ${waitedMs} ms`);
  await server.stop();
});

test("an idle pool of TLS clients leaves one processor unused", needsOurs(), async () => {
  const dir = temporaryFolder();
  const [files, port] = [makeCertificate(dir), await freePort()];
  const server = await start(
    { ...files, "tls-port": port, "tls-auth-clients": "no" },
    { environment: { ...onMachine({ processors: 3 }), ZEROHOP_SHUFFLE: "" } },
  );
  const watcher = await server.connect();
  const ca = readFileSync(files["tls-ca-cert-file"]);
  const threads = new Set<number>();
  for (let n = 0; n < 16; n++) {
    if (n === 5)
      await until("a thread", async () => (await figure(watcher, "threads_running")) > 1);
    const socket = connectTls({ port, host: "127.0.0.1", ca }).on("error", () => {});
    socket.write("CLIENT INFO\r\n");
    threads.add(Number(/io-thread=(\d+)/.exec(String(await once(socket, "data")))![1]));
    socket.unref();
  }
  assert.deepEqual(threads, new Set([0, 1]));
  await server.stop();
  removeFolder(dir);
});

test("idle threads end below a client that stays, and come back", needsOurs(), async () => {
  const server = await start({ "http-port": "auto", bind: "127.0.0.1", loglevel: "verbose" });
  const watcher = await server.connect();
  const port = Number(server.listeners.get("http")!.split(":")[1]);
  const sockets = new Map<Socket, number>();
  const ask = async (socket: Socket): Promise<number> => {
    socket.write("GET /client/info HTTP/1.1\r\nHost: localhost\r\n\r\n");
    return Number(/io-thread=(\d+)/.exec(String(await once(socket, "data")))![1]);
  };
  while (![...sockets.values()].includes(2)) {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    sockets.set(socket, await ask(socket));
  }
  const [last] = [...sockets].find(([, thread]) => thread === 2)!;
  for (const socket of sockets.keys()) if (socket !== last) socket.destroy();
  const hasGap = async () => (await ask(last)) === 2 && /Thread 1 has ended/.test(server.output());
  await until("a gap", hasGap, 500);
  for (let i = 0; i < 500; i++) await watcher.call("SET", `k${i}`, "v", "PX", 1);
  await until("every shard's expiry", async () => (await say(watcher, "DBSIZE")) === ":0");
  const kill = await occupy(watcher);
  await until("a new thread", async () => server.output().split("Thread 1 has started").length > 2);
  await kill(await server.connect());
  assert.equal(await ask(last), 2);
  last.destroy();
  await server.stop();
});

test("a start that is lost for lack of descriptors is reported", needs("prlimit"), async () => {
  // At one of these numbers the thread starts, but the main thread cannot accept its connection.
  const attempt = async (free: number): Promise<void> => {
    const server = await start({ loglevel: "verbose" });
    const client = await server.connect();
    await client.call("PING");
    const used = new Set(readdirSync(`/proc/${server.pid}/fd`).map(Number));
    let files = 0;
    for (let left = free; left > 0 || used.has(files); files++) if (!used.has(files)) left--;
    await runProgram(toolPath("prlimit")!, ["--pid", String(server.pid), `--nofile=${files}:`]);
    client.sendRaw("DEBUG SLEEP 600\r\n");
    await until("an outcome", async () => /no more can start|1 has started/.test(server.output()));
    await server.end("SIGKILL");
  };
  await Promise.all([7, 8, 9].map(attempt));
});

test("a server that has dozed expires keys, and gets a sibling in time", needsOurs(), async () => {
  const server = await start({ "notify-keyspace-events": "Ex" });
  const [listener, client] = [await server.connect(), await server.connect()];
  await listener.call("SUBSCRIBE", "__keyevent@0__:expired");
  const wakeUps = (): string =>
    readdirSync(`/proc/${server.pid}/task`)
      .filter((task) => Number(task) !== server.pid)
      .map((task) => readFileSync(`/proc/${server.pid}/task/${task}/status`, "latin1"))
      .map((status) => /^voluntary_ctxt_switches:.*/m.exec(status)![0])
      .join();
  const dozed = (): Promise<void> => {
    let before = "";
    return until("a doze", async () => before === (before = wakeUps()), 500);
  };
  await dozed();
  await client.call("SET", "k", "v", "PX", 100);
  assert.match(show((await listener.next()).reply), /"k"/);
  await dozed();
  const kill = await occupy(client);
  await until("a late script", async () => /Slow script/.test(server.output()));
  const other = await server.connect();
  assert.equal(await threadOf(other), 1);
  await kill(other);
  await server.stop();
});

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, readFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import tls from "node:tls";
import { Cluster, Redis } from "ioredis";
import { residentBytes } from "../../bench/process-stats.ts";
import { open, openReplica } from "../../src/entries/index.ts";
import { ask, clusterTool, startNode, untilAll } from "../cluster/nodes.ts";
import { planTrio } from "../quorum/members.ts";
import { needs, requireTool } from "../support/environment.ts";
import { reportFigure } from "../support/figures.ts";
import { freePort, removeFolder, reservePortBlock, temporaryFolder } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import {
  type Options,
  runProgram,
  type Server,
  startRedis,
  startZeroHop,
} from "../support/servers.ts";
import { done } from "../tool/driver.ts";

const folder = temporaryFolder();
const path = (name: string): string => join(folder, name);
after(() => removeFolder(folder));

function makeCertificate(name: string, ...signing: string[]): void {
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2".split(" ");
  const files = ["-subj", `/CN=${name}`, "-keyout", `${name}.key`, "-out", `${name}.crt`];
  execFileSync(requireTool("openssl"), [...words, ...files, ...signing], {
    cwd: folder,
    stdio: "pipe",
  });
}

async function directives(name = "first"): Promise<Options & { "tls-port": number }> {
  return {
    "tls-port": await freePort(22_768),
    "tls-cert-file": path(`${name}.crt`),
    "tls-key-file": path(`${name}.key`),
    "tls-ca-cert-file": path("ca.crt"),
  };
}

function clientOptions(name: string | null): tls.ConnectionOptions {
  const own =
    name === null
      ? {}
      : { cert: readFileSync(path(`${name}.crt`)), key: readFileSync(path(`${name}.key`)) };
  return { ...own, ca: readFileSync(path("ca.crt")), checkServerIdentity: () => undefined };
}

/** The name in the server's certificate if it has counted this visit, else null. */
function visit(
  port: number,
  name: string | null,
  more: tls.ConnectionOptions = {},
): Promise<unknown> {
  return new Promise((resolve) => {
    const socket = tls.connect({ host: "127.0.0.1", port, ...clientOptions(name), ...more });
    socket.write("INCR visits\r\n");
    socket.on("data", () => {
      resolve(socket.getPeerCertificate().subject.CN);
      socket.destroy();
    });
    socket.on("error", () => {}).on("close", () => resolve(null));
  });
}

function secureClient(port: number): Redis {
  const client = new Redis({
    host: "127.0.0.1",
    port,
    tls: clientOptions("first"),
    retryStrategy: null,
  });
  return client.on("error", () => {});
}

const COLLECT_ON_SIGNAL = `import { writeSync } from "node:fs";
import { isMainThread } from "node:worker_threads";
const channel = new BroadcastChannel("collect");
channel.onmessage = () => (gc(), gc(), writeSync(1, "collected\\n"));
channel.unref();
if (isMainThread) process.on("SIGUSR2", () => channel.postMessage(0));`;
/** After SIGUSR2, the server's resident memory has no garbage, also within glibc's malloc. */
const COLLECTING = {
  NODE_OPTIONS: `--expose-gc --import=data:text/javascript,${encodeURIComponent(COLLECT_ON_SIGNAL)}`,
  MALLOC_MMAP_THRESHOLD_: "65536",
};

const onLinux = { skip: process.platform !== "linux" && "it reads /proc" };

const CLI_TLS = [
  "--tls",
  "--cert",
  path("first.crt"),
  "--key",
  path("first.key"),
  "--cacert",
  path("ca.crt"),
];

function untilShown(server: Server, line: string, text: string): Promise<void> {
  return untilAll([server], async () => (await ask(server, line)).includes(text));
}

describe("TLS", needs("openssl", "redis-server", "redis-cli"), () => {
  before(() => {
    for (const name of ["ca", "stranger"]) makeCertificate(name);
    for (const name of ["first", "second", "live"])
      makeCertificate(
        name,
        "-CA",
        "ca.crt",
        "-CAkey",
        "ca.key",
        "-addext",
        "subjectAltName=IP:127.0.0.1",
      );
  });

  for (const io of ["auto", "portable"]) {
    test(`a certificate logs in as its user, if tls-auth-clients-user says so and the user is on (${io})`, async () => {
      const options = await directives();
      const server = await startZeroHop(
        { ...options, threads: 2 },
        { environment: { ZEROHOP_IO: io } },
      );
      const whoAmI = async (name: string): Promise<unknown> => {
        const client = new Redis({
          port: options["tls-port"],
          host: "127.0.0.1",
          tls: clientOptions(name),
        });
        return client.call("ACL", "WHOAMI").finally(() => client.disconnect());
      };
      await ask(server, "ACL SETUSER first on >secret +@all");
      await ask(server, "ACL SETUSER second off +@all");
      assert.equal(await whoAmI("first"), "default");
      await ask(server, "CONFIG SET tls-auth-clients-user cn");
      assert.deepEqual(await Promise.all(["first", "second", "live"].map(whoAmI)), [
        "first",
        "default",
        "default",
      ]);
      assert.match(await ask(server, "INFO stats"), /acl_access_denied_tls_cert:2\b/);
      await server.stop();
    });
  }

  test("a session resumes on every thread, until the authorities change", async () => {
    const options = await directives();
    const server = await startZeroHop({ ...options, threads: 4 });
    const sockets: tls.TLSSocket[] = [];
    let session: Buffer | undefined;
    const resumes = async (): Promise<boolean> => {
      const place = { host: "127.0.0.1", port: options["tls-port"] };
      const socket = tls.connect({
        ...place,
        ...clientOptions("first"),
        ...(session && { session }),
      });
      sockets.push(socket);
      socket.on("session", (ticket) => (session ??= ticket)).on("error", () => {});
      await once(socket, "secureConnect");
      const isReused = socket.isSessionReused();
      if (session === undefined) await once(socket, "session");
      return isReused;
    };
    assert.equal(await resumes(), false);
    for (let i = 0; i < 16; i++) assert.ok(await resumes(), `connection ${i}`);
    assert.equal(await ask(server, `CONFIG SET tls-ca-cert-file ${path("stranger.crt")}`), "OK");
    assert.equal(await resumes(), false);
    for (const socket of sockets) socket.destroy();
    await server.stop();
  });

  test("tls-auto-reload-interval picks up new files, and outlasts broken ones", async () => {
    const install = (name: string, ...kinds: string[]): void => {
      for (const kind of kinds) copyFileSync(path(`${name}.${kind}`), path(`renewed.${kind}`));
    };
    install("first", "crt", "key");
    const options = await directives("renewed");
    const server = await startZeroHop({ ...options, threads: 1, "tls-auto-reload-interval": 1 });
    const shown = () => visit(options["tls-port"], "first");
    assert.equal(await shown(), "first");
    install("second", "crt");
    await untilAll([server], async () => {
      assert.equal(await shown(), "first");
      return server.output().includes("Failed to configure TLS");
    });
    install("second", "key");
    await untilAll([server], async () => (await shown()) === "second");
    await server.stop();
  });

  test("no thread serves files that have changed since the server loaded them", async () => {
    const install = (name: string): void => {
      for (const kind of ["crt", "key"])
        copyFileSync(path(`${name}.${kind}`), path(`kept.${kind}`));
    };
    install("first");
    const options = await directives("kept");
    const server = await startZeroHop({ ...options, threads: 4 });
    const shown = async (): Promise<unknown[]> => {
      const clients = Array.from({ length: 16 }, () => secureClient(options["tls-port"]));
      const threads = await Promise.all(clients.map((one) => one.client("INFO")));
      const names = clients.map(({ stream }) => (stream as tls.TLSSocket).getPeerCertificate());
      for (const client of clients) client.disconnect();
      assert.equal(new Set(threads.map((line) => / io-thread=(\d+)/.exec(line)![1])).size, 4);
      return [...new Set(names.map(({ subject }) => subject.CN))];
    };
    install("second");
    assert.deepEqual(await shown(), ["first"]);
    assert.equal(await ask(server, `CONFIG SET tls-cert-file ${path("kept.crt")}`), "OK");
    install("live");
    assert.deepEqual(await shown(), ["second"]);
    await server.stop();
  });

  test("only so many refused connections get a handshake for their error at once", async (t) => {
    const options = await directives();
    const server = await startZeroHop({ ...options, threads: 1 });
    await (await server.connect()).call("CONFIG", "SET", "maxclients", 1);
    const waiting = new Set<net.Socket>();
    t.after(() => {
      for (const socket of waiting) socket.destroy();
    });
    await new Promise<void>((done) => {
      for (let n = 0; n < 150; n++) {
        const socket = net.connect(options["tls-port"], "127.0.0.1").on("error", () => {});
        waiting.add(socket);
        socket.on("close", () => waiting.delete(socket) && waiting.size === 128 && done());
      }
    });
    const [socket] = waiting;
    const secure = tls.connect({ ...clientOptions("first"), host: "127.0.0.1", socket });
    assert.match((await secure.toArray()).join(""), /^-ERR max number of clients/);
    await server.stop();
  });

  test("the memory of an idle connection is counted", onLinux, async (t) => {
    const [count, kibibytesMax] = [200, 100];
    const options = await directives();
    const server = await startZeroHop({ ...options, threads: 1 }, { environment: COLLECTING });
    const page = randomBytes(150_000);
    const clients: Redis[] = [];
    t.after(() => {
      for (const client of clients) client.disconnect();
    });
    const figure = async (name: string): Promise<number> =>
      Number(RegExp(`${name}:(\\d+)`).exec(await ask(server, "INFO"))![1]);
    const residentAfter = async (more: number): Promise<number> => {
      for (let n = 0; n < more; n++) {
        const client = secureClient(options["tls-port"]);
        clients.push(client);
        await client.set("page", page);
        assert.ok(page.equals((await client.getBuffer("page"))!));
      }
      const before = server.output().length;
      server.child.kill("SIGUSR2");
      await untilAll([server], async () => server.output().includes("collected", before));
      return residentBytes(server.child.pid!);
    };
    // The first clients also pay for the compiled code.
    const before = await residentAfter(count / 2);
    const taken = ((await residentAfter(count)) - before) / count / 1024;
    const counted = (await figure("mem_clients_normal")) / clients.length / 1024;
    t.diagnostic(`KiB for each connection: ${taken.toFixed()} taken, ${counted.toFixed()} counted`);
    reportFigure(t, "idle TLS connection", taken);
    reportFigure(t, "idle TLS connection, to what is counted", taken / counted);
    assert.ok(counted <= kibibytesMax && taken <= 2 * counted);
    await ask(server, "CONFIG SET maxmemory-clients 10mb");
    const kept = Math.ceil((10 * 1024) / counted);
    await untilAll([server], async () => (await figure("connected_clients")) <= kept + 1);
    assert.ok((await figure("evicted_clients")) >= clients.length - kept);
    await server.stop();
  });

  test("lets in whom tls-auth-clients says, and runs nothing of others", async () => {
    const options = await directives();
    const server = await startZeroHop({ ...options, threads: 2 });
    const table = {
      yes: ["first", null, null],
      optional: ["first", "first", null],
      no: ["first", "first", "first"],
    };
    for (const [mode, expected] of Object.entries(table)) {
      await ask(server, `CONFIG SET tls-auth-clients ${mode}`);
      for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
        const visits = ["second", null, "stranger"].map((name) =>
          visit(options["tls-port"], name, { maxVersion }),
        );
        assert.deepEqual(await Promise.all(visits), expected, `${mode} ${maxVersion}`);
      }
    }
    const plain = await server.connectTo(options["tls-port"]);
    plain.sendRaw("INCR visits\r\n");
    await plain.closed;
    assert.equal(await ask(server, "GET visits"), "12");
    await untilShown(server, "INFO clients", "connected_clients:1\r");
    await server.stop();
  });

  test("the admin port's console speaks TLS, but never with the server's own key", async () => {
    const options = await directives();
    const server = await startZeroHop({ ...options, port: 0, "admin-port": "auto", threads: 1 });
    const url = `http://${server.listeners.get("admin")}/console/view`;
    const view = async (): Promise<string> =>
      (await fetch(url, { method: "POST", headers: { "X-ZeroHop-Login": ":" } })).text();
    assert.match(await view(), /wants a certificate.*zerohop console .* --cert FILE/);
    const redis = new Redis(options["tls-port"], "127.0.0.1", { tls: clientOptions("first") });
    await redis.config("SET", "tls-auth-clients", "no", "tls-ca-cert-file", "");
    redis.disconnect();
    await untilAll([server], async () => (await view()).includes("one server"));
    await server.stop();
  });

  test("takes a new certificate, protocol and port while a client goes on", async () => {
    const options = await directives("live");
    const port = options["tls-port"];
    const server = await startZeroHop({ ...options, threads: 1 });
    const redis = new Redis({
      host: "127.0.0.1",
      port,
      tls: clientOptions("first"),
      retryStrategy: null,
    });
    const value = randomBytes(12 << 20);
    await redis.set("long", value);
    copyFileSync(path("second.crt"), path("live.crt"));
    const reload = `CONFIG SET tls-cert-file ${path("live.crt")}`;
    assert.match(await ask(server, reload), /Unable to update TLS configuration/);
    assert.equal(await visit(port, "first"), "live");
    copyFileSync(path("second.key"), path("live.key"));
    assert.equal(await ask(server, reload), "OK");
    assert.equal(await visit(port, "first"), "second");
    const other = await freePort();
    assert.equal(await ask(server, `CONFIG SET tls-protocols TLSv1.3 tls-port ${other}`), "OK");
    assert.equal(await visit(port, "first"), null);
    assert.equal(await visit(other, "first", { maxVersion: "TLSv1.2" }), null);
    assert.equal(await visit(other, "first"), "second");
    const copies = await Promise.all([redis.getBuffer("long"), redis.getBuffer("long")]);
    assert.ok(copies.every((copy) => value.equals(copy!)));
    redis.disconnect();
    await server.stop();
  });

  test("carries replication from redis-server and to it, whichever thread has the link", async () => {
    const [top, middle] = [await directives(), await directives()];
    const following = (of: Options): Options => ({
      "tls-replication": "yes",
      replicaof: ["127.0.0.1", of["tls-port"] as number],
    });
    const common = { "repl-diskless-sync-delay": 0 };
    const primary = await startRedis({ ...top, ...common });
    await ask(primary, "SETRANGE long 3000000 x");
    const ours = await startZeroHop({ ...middle, ...common, ...following(top), threads: 3 });
    await untilShown(ours, "INFO replication", "link_status:up");
    const replicas: Server[] = [];
    for (let n = 0; n < 3; n++)
      replicas.push(await startRedis({ ...(await directives()), ...following(middle) }));
    for (const replica of replicas) await untilShown(replica, "STRLEN long", "3000001");
    await ask(primary, "APPEND long y");
    for (const replica of replicas) await untilShown(replica, "STRLEN long", "3000002");
    for (const replica of replicas) await replica.stop();
    await untilShown(ours, "INFO replication", "connected_slaves:0");
    for (const server of [ours, primary]) await server.stop();
  });

  test("an embedded replica follows over TLS, and saves all that has come", async (t) => {
    const options = await directives();
    const primary = await startRedis({ ...options, "repl-diskless-sync-delay": 0 });
    await ask(primary, "SET key value");
    const replica = await openReplica(`redis://127.0.0.1:${options["tls-port"]}`, {
      dir: folder,
      tlsReplication: true,
      tlsCertFile: path("first.crt"),
      tlsKeyFile: path("first.key"),
      tlsCaCertFile: path("ca.crt"),
    });
    t.after(() => replica.close());
    await untilAll([primary], async () => replica.get("key") === "value");
    await ask(primary, "SET key streamed");
    await untilAll([primary], async () => replica.get("key") === "streamed");
    // The event loop gets no turn from here on, so close() itself must read the socket.
    const words = ["-p", String(primary.port), "-r", "100", "APPEND", "long", "x".repeat(1000)];
    execFileSync(requireTool("redis-cli"), words);
    void replica.close();
    const saved = open({ dir: folder });
    t.after(() => saved.close());
    assert.equal(saved.strlen("long"), 100_000);
    await primary.stop();
  });

  test("tells a primary that it does not trust nothing", async () => {
    const options = await directives("stranger");
    const primary = await startRedis(options);
    const replicaof = ["127.0.0.1", options["tls-port"]];
    const ours = await startZeroHop({
      ...(await directives()),
      "tls-replication": "yes",
      replicaof,
    });
    await untilAll([ours], async () => ours.output().includes("Error opening a TLS connection"));
    assert.doesNotMatch(await ask(primary, "INFO commandstats"), /ping|replconf/);
    for (const server of [ours, primary]) await server.stop();
  });

  test("members elect and follow scopes over TLS, with passwords", async (t) => {
    const links = {
      "tls-quorum": "yes",
      "tls-replication": "yes",
      requirepass: "p",
      masterauth: "p",
    };
    const members = await planTrio(t, { ...links, scopes: "x:=b" });
    const [a, b] = members;
    for (const { options } of members) Object.assign(options, await directives());
    const peers = members.map(
      (one) => `${one.id}@127.0.0.1:${one.options["tls-port"]}@${one.quorumPort}`,
    );
    for (const member of [a, b]) {
      member.options["quorum-peers"] = peers.join();
      await member.start();
      await member.say("AUTH p");
    }
    await b.untilSays("SET x:k v", "+OK");
    await a.untilSays("GET x:k", "v");
  });

  test("without a plain port, quorum-port is 200 above tls-port", async () => {
    const block = await reservePortBlock(201);
    await block.release();
    const peers = `a@127.0.0.1:${block.first},b@127.0.0.1:${block.first + 1}@${block.first + 2}`;
    const server = await startZeroHop({
      ...(await directives()),
      ...{ port: 0, "tls-port": block.first, "tls-replication": "yes" },
      ...{ "quorum-node-id": "a", "quorum-peers": peers },
    });
    const connecting = RespClient.connect({ host: "127.0.0.1", port: block.first + 200 });
    await assert.doesNotReject(connecting.then((client) => client.close()));
    await server.stop();
  });

  test("a session of the clients' port without a certificate does not resume on the bus", async (t) => {
    const options = { ...(await directives()), "cluster-port": await freePort() };
    const cluster = { "cluster-enabled": "yes", "tls-cluster": "yes", "tls-auth-clients": "no" };
    const environment = { ZEROHOP_IO: "portable" };
    const server = await startZeroHop({ ...options, ...cluster }, { environment });
    t.after(() => server.stop());
    const connect = (port: number, more: tls.ConnectionOptions = {}): tls.TLSSocket =>
      tls
        .connect({ host: "127.0.0.1", port, ...clientOptions(null), ...more })
        .on("error", () => {})
        .resume();
    const client = connect(options["tls-port"]);
    const session = await new Promise<Buffer>((resolve) => client.once("session", resolve));
    client.destroy();
    const intruder = connect(options["cluster-port"], { session });
    t.after(() => intruder.destroy());
    await untilAll([server], async () => server.output().includes("did not return a certificate"));
  });

  test("joins redis-server in a cluster, and leads each client to its kind of port", async () => {
    const nodes: Server[] = [];
    const ports: number[] = [];
    for (const kind of ["ours", "ours", "theirs"] as const) {
      const options = await directives();
      ports.push(options["tls-port"]);
      nodes.push(await startNode(kind, { ...options, "tls-cluster": "yes" }));
    }
    await clusterTool(
      "create",
      ...ports.map((port) => `127.0.0.1:${port}`),
      "--cluster-yes",
      ...CLI_TLS,
    );
    for (const node of nodes) await untilShown(node, "CLUSTER INFO", "state:ok");
    const { stdout } = await runProgram(requireTool("redis-cli"), [
      ...CLI_TLS,
      "-p",
      `${ports[0]}`,
      "GET",
      "a",
    ]);
    assert.equal(stdout.trim(), `MOVED 15495 127.0.0.1:${ports[2]}`);
    assert.equal(await ask(nodes[0]!, "GET a"), `MOVED 15495 127.0.0.1:${nodes[2]!.port}`);
    // This key is in slot 0.
    await ask(nodes[0]!, "SET 06S moved");
    const [from, to] = [await ask(nodes[0]!, "CLUSTER MYID"), await ask(nodes[2]!, "CLUSTER MYID")];
    await clusterTool(
      "reshard",
      `127.0.0.1:${ports[0]}`,
      "--cluster-from",
      from,
      "--cluster-to",
      to,
      "--cluster-slots",
      1,
      "--cluster-yes",
      ...CLI_TLS,
    );
    assert.equal(await ask(nodes[2]!, "GET 06S"), "moved");
    for (const node of nodes) await node.stop();
  });

  test("shard owners send a TLS client to TLS ports, also those of their primary", async (t) => {
    const start = async (more: Options): Promise<[Server, number]> => {
      const block = await reservePortBlock(2);
      const own = { "shard-owners": 2, "shard-owners-tls-port": block.first, threads: 2 };
      const options = { ...(await directives()), ...own, "repl-diskless-sync-delay": 0, ...more };
      await block.release();
      const server = await startZeroHop(options);
      t.after(() => server.end("SIGKILL"));
      return [server, block.first];
    };
    const securely = async (port: number, line: string): Promise<string> => {
      const words = [...CLI_TLS, "-p", `${port}`, ...line.split(" ")];
      return (await runProgram(requireTool("redis-cli"), words)).stdout.trim().replace(/\n+/g, " ");
    };
    const [primary, first] = await start({});
    const [plain, nextPlain] = primary.ownerPorts;
    assert.match(await ask(primary, "CLUSTER NODES"), new RegExp(`:${nextPlain}@0`));
    assert.match(await securely(first, "CLUSTER NODES"), new RegExp(`:${first + 1}@0`));
    assert.match(
      await securely(first, "CLUSTER SHARDS"),
      new RegExp(` port ${plain} tls-port ${first} `),
    );
    const moved = await (await primary.connectTo(plain!)).call("GET", "a");
    assert.equal(String(moved.raw), `-MOVED 15495 127.0.0.1:${nextPlain}\r\n`);
    assert.equal(await ask(primary, `CONFIG SET tls-port ${await freePort()}`), "OK");
    const client = new Cluster([{ host: "127.0.0.1", port: first }], {
      redisOptions: { tls: clientOptions("first") },
    });
    t.after(() => client.disconnect());
    assert.deepEqual([await client.set("a", 1), await client.set("b", 2)], ["OK", "OK"]);
    const login = `--ca ${path("ca.crt")} --cert ${path("first.crt")} --key ${path("first.key")}`;
    assert.match(await done(`backup ${first} ${path("backup")} ${login}`), /holds 2 keys/);
    await ask(primary, "FLUSHALL");
    await done(`restore ${first} ${path("backup")} ${login}`);
    assert.equal(await client.get("a"), "1");

    const [, own] = await start({ port: 0, replicaof: ["127.0.0.1", primary.port] });
    await untilAll(
      [primary],
      async () => (await securely(own, "SET a 1")) === `MOVED 15495 127.0.0.1:${first + 1}`,
    );
    await untilAll([primary], async () =>
      (await securely(first, "CLUSTER SLOTS")).includes(` ${own + 1} `),
    );
    assert.doesNotMatch(await securely(own, "CLUSTER SHARDS"), new RegExp(` port ${own} `));
    await ask(primary, "CONFIG SET shard-owners-announce-tls-port 17001");
    assert.equal(await securely(first, "GET a"), "MOVED 15495 127.0.0.1:17002");
  });
});

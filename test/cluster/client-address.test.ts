/** `cluster-announce-client-*`, in clusters with Valkey, which is the oracle, and with Redis. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { until } from "../replication/support.ts";
import { makeCertificate } from "../support/certificate.ts";
import { needs, needsOurs } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import {
  type Options,
  type Server,
  startReference,
  startValkey,
  startZeroHop,
} from "../support/servers.ts";
import { ask, untilAll, untilLinked, untilUp } from "./nodes.ts";

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === "::1"),
);
const HOSTS = hasIpv6 ? ["127.0.0.1", "::1"] : ["127.0.0.1"];

/** Nothing listens at these addresses, so a node that dialed one would fail. */
function announcing(n: number): Options {
  return {
    "cluster-announce-client-ipv4": `127.0.1.${n}`,
    "cluster-announce-client-ipv6": `::ffff:127.0.1.${n}`,
    "cluster-announce-client-port": n,
    "cluster-announce-client-tls-port": 300 + n,
  };
}

async function start(t: TestContext, starter: typeof startValkey, options: Options) {
  const node = await starter({
    ...{ port: await freePort(HIGHEST_WITH_BUS), bind: HOSTS, save: "" },
    ...{ "cluster-enabled": "yes", "cluster-ping-interval": 200, "enable-debug-command": "yes" },
    ...{ "repl-diskless-sync-delay": 0, ...options },
  });
  t.after(() => node.end("SIGKILL"));
  return node;
}

/** Unlike `joinCluster`, it does not expect all nodes to show the same addresses. */
async function form(nodes: readonly Server[], ranges: readonly string[]): Promise<void> {
  for (const [i, node] of nodes.entries()) {
    await ask(node, `CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
    if (ranges[i]) await ask(node, `CLUSTER ADDSLOTSRANGE ${ranges[i]}`);
    for (const { port } of nodes.slice(0, i)) await ask(node, `CLUSTER MEET 127.0.0.1 ${port}`);
  }
  await untilUp(nodes);
}

function untilShown(nodes: readonly Server[], ...addresses: string[]): Promise<void> {
  return untilAll(nodes, async (node) => {
    const lines = await ask(node, "CLUSTER NODES");
    return addresses.every((address) => lines.includes(` ${address}@`));
  });
}

const confOf = ({ folder }: Server): string => readFileSync(join(folder, "nodes.conf"), "utf8");

/** Every address that a client gets from the node, in an order that does not depend on it. */
async function addressesAt(node: Server, host: string, isSecure: boolean): Promise<unknown> {
  const tlsPort = Number(/(\d+)\r\n$/.exec(await rawOf(node, "tls-port"))![1]);
  const secure = { port: tlsPort, tls: { rejectUnauthorized: false } };
  const client = new Redis({ host, port: node.port, protocol: 2, ...(isSecure && secure) });
  try {
    const shards = (await client.call("CLUSTER", "SHARDS")) as unknown[][];
    const fields = /"(?:port|tls-port|ip|endpoint)",[^,]+/g;
    const lines = String(await client.call("CLUSTER", "NODES"));
    return {
      slots: await client.call("CLUSTER", "SLOTS"),
      shards: shards.map((shard) => String(JSON.stringify(shard).match(fields))).sort(),
      nodes: lines.match(/^\S+ \S+/gm)!.sort(),
      // The key is in slot 15495.
      moved: await client.get("a").catch(String),
    };
  } finally {
    client.disconnect();
  }
}

async function rawOf(node: Server, directive: string): Promise<string> {
  const client = await node.connect();
  const { raw } = await client.call("CONFIG", "GET", directive).finally(() => client.close());
  return String(raw);
}

const WITH_VALKEY = { ...needs("valkey-9", "openssl"), ...needsOurs() };

test("ZeroHop and Valkey show their clients the same addresses", WITH_VALKEY, async (t) => {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  const tls = { ...makeCertificate(folder), "tls-auth-clients": "no" };
  const nodes: Server[] = [];
  for (const [i, starter] of [startZeroHop, startValkey, startZeroHop].entries())
    nodes.push(
      await start(t, starter, { ...tls, "tls-port": await freePort(), ...announcing(i + 1) }),
    );
  const [ours, valkey, third] = nodes as [Server, Server, Server];
  await form(nodes, ["0 5000", "5001 10000", "10001 16383"]);
  const compare = async (): Promise<void> => {
    for (const host of HOSTS)
      for (const isSecure of [false, true])
        assert.deepEqual(
          await addressesAt(ours, host, isSecure),
          await addressesAt(valkey, host, isSecure),
        );
  };
  await untilShown(nodes, "127.0.1.1:1", "127.0.1.2:2", "127.0.1.3:3");
  assert.equal(await ask(ours, "GET a"), "MOVED 15495 127.0.1.3:3");
  await compare();
  const saved = (node: Server): string =>
    String(
      confOf(node)
        .match(/client-[^, ]+/g)
        ?.sort(),
    );
  await until("both have saved the same fields", async () => saved(ours) === saved(valkey));

  // Each part falls back by itself.
  await ask(third, "CONFIG SET cluster-announce-client-ipv4  cluster-announce-client-tls-port 0");
  await ask(valkey, "CONFIG SET cluster-announce-client-ipv6  cluster-announce-client-port 0");
  await untilShown(nodes, `127.0.1.2:${valkey.port}`, "127.0.0.1:3");
  await compare();
  for (const node of nodes) await ask(node, "CONFIG SET cluster-preferred-endpoint-type hostname");
  await compare();

  for (const wrong of ["ipv4 ::1", "ipv4 1.2.3", "ipv6 127.0.0.1", "ipv6 a.b", "port 65536"]) {
    const line = `CONFIG SET cluster-announce-client-${wrong}`;
    assert.equal(await ask(ours, line), await ask(valkey, line));
  }
});

test("Redis gets no address for clients", { ...needs("redis-8"), ...needsOurs() }, async (t) => {
  const redis = await start(t, startReference, { loglevel: "verbose" });
  const secret = await ask(redis, "DEBUG INTERNAL_SECRET");
  assert.match(secret, /^\d+$/);
  const ours = await start(t, startZeroHop, announcing(1));
  await form([redis, ours], ["0 8000", "8001 16383"]);
  const pongs = async (): Promise<number> =>
    Number(/pong_received:(\d+)/.exec(await ask(redis, "CLUSTER INFO"))![1]);
  const before = await pongs();
  await until("Redis has had more answers", async () => (await pongs()) > before + 2);
  assert.equal(await ask(redis, "DEBUG INTERNAL_SECRET"), secret);
  assert.doesNotMatch(redis.output(), /unknown extension/);
  assert.equal(await ask(redis, "GET a"), `MOVED 15495 127.0.0.1:${ours.port}`);
  assert.equal(await ask(ours, "GET b"), `MOVED 3300 127.0.0.1:${redis.port}`);
});

test("a replica, and a removed node, dial the address for nodes", needsOurs(), async (t) => {
  const [primary, other] = [
    await start(t, startZeroHop, announcing(1)),
    await start(t, startZeroHop, {}),
  ];
  await form([primary, other], ["0 16383"]);
  await untilShown([other], "127.0.1.1:1");
  await ask(other, `CLUSTER REPLICATE ${await ask(primary, "CLUSTER MYID")}`);
  await untilLinked(other);
  assert.doesNotMatch(confOf(other), /client-/);

  assert.equal(await ask(other, "CLUSTER RESET HARD REDIRECT"), "OK");
  const isFollowed = async (): Promise<boolean> => (await ask(primary, "PUBSUB NUMPAT")) === "1";
  await until("the removed node follows the cluster", isFollowed);
  assert.equal(await ask(primary, "CLIENT KILL TYPE pubsub"), "1");
  await until("the removed node has dialed again", isFollowed);
  assert.equal(await ask(other, "GET a"), "MOVED 15495 127.0.1.1:1");
});

test("shard owners show the address too", needsOurs(), async (t) => {
  const server = await startZeroHop({ "shard-owners": 2, ...announcing(1) });
  t.after(() => server.end("SIGKILL"));
  assert.equal((await ask(server, "CLUSTER NODES")).match(/ 127\.0\.1\.1:/g)?.length, 2);
});

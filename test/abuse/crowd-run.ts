/** Runs the crowd of a seed on a cache in a container. `ZEROHOP_CROWD_MAIN` is another build. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { TestContext } from "node:test";
import tls from "node:tls";
import { digests, figure, follow, linked, say, until } from "../replication/support.ts";
import { makeCertificate } from "../support/certificate.ts";
import { reportCounts } from "../support/counts.ts";
import { makeMemoryGroup } from "../support/memory-group.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { CrowdClient, type Plan } from "./crowd-client.ts";
import {
  BY_THE_MANUAL,
  type Crowd,
  drawCrowd,
  drawSetting,
  pages,
  plansIn,
} from "./crowd-plans.ts";
import { Witnesses } from "./crowd-witnesses.ts";

const BALLAST_BYTES = 10_000;
/** Harsh crowds of each kind: listeners, scripts, TLS transactions, large writes and HTTP. */
export const HARSH_SEEDS: readonly number[] = [2, 3, 15, 17, 18, 122];
const entry = process.env["ZEROHOP_CROWD_MAIN"];

async function fill(admin: RespClient, random: Random, bytes: number): Promise<void> {
  await admin.pipeline(pages(random));
  await admin.call("SET", "ballast", random.bytes(BALLAST_BYTES), "EX", 3600);
  for (let n = 0; Number(await figure(admin, "used_memory")) < bytes; n++)
    await admin.pipeline(Array.from({ length: 200 }, (_, i) => ["COPY", "ballast", `${n}:${i}`]));
  await until(
    "no rewrite runs",
    async () => (await figure(admin, "aof_rewrite_in_progress")) === "0",
  );
}

/** Begins what the server does meanwhile. Returns the function that checks its end. */
async function begin(
  { activity }: Crowd,
  server: Server,
  admin: RespClient,
): Promise<() => Promise<void>> {
  if (activity === "nothing") return async () => {};
  if (activity === "rewrite" || activity === "save") {
    const [command, running, status] =
      activity === "save"
        ? ["BGSAVE", "rdb_bgsave_in_progress", "rdb_last_bgsave_status"]
        : ["BGREWRITEAOF", "aof_rewrite_in_progress", "aof_last_bgrewrite_status"];
    assert.match(await say(admin, command), /started/);
    return async () => {
      await until(`${command} ends`, async () => (await figure(admin, running)) === "0");
      assert.equal(await figure(admin, status), "ok");
    };
  }
  const replica = await startZeroHop({ threads: 1, save: "", "enable-debug-command": "yes" });
  const copy = await replica.connect();
  if (activity === "sync") await copy.call("REPLICAOF", "127.0.0.1", server.port);
  else await follow(copy, server).then(() => replica.freeze());
  return async () => {
    replica.child.kill("SIGCONT");
    await linked(copy);
    const [ours, theirs] = await digests(admin, copy);
    assert.equal(theirs, ours);
    await replica.stop();
  };
}

async function connectAll(
  server: Server,
  certificate: ReturnType<typeof makeCertificate>,
  plans: Plan[],
  clients: CrowdClient[],
): Promise<void> {
  const [cert, key] = [certificate["tls-cert-file"], certificate["tls-key-file"]].map((path) =>
    readFileSync(path),
  );
  const context = tls.createSecureContext({ ca: cert!, cert: cert!, key: key! });
  const portOf = (name: string): number => Number(server.listeners.get(name)!.split(":").pop());
  while (plans.length > 0) {
    const some = plans
      .splice(0, 50)
      .map((plan) => new CrowdClient(plan, portOf(plan.transport), context));
    clients.push(...some);
    await Promise.all(some.map((client) => client.greet()));
  }
}

/** Sends the crowd away, and checks the ledger. Returns the other harm that anyone has seen. */
async function judge(
  t: TestContext,
  admin: RespClient,
  clients: readonly CrowdClient[],
  witnesses: Witnesses,
): Promise<string[]> {
  const shown = ["buffer_waits", "evicted_clients", "rejected_connections", "used_memory_rss"];
  for (const name of shown) t.diagnostic(`${name}: ${await figure(admin, name)}`);
  const healthy = clients.filter((client) => client.isHealthy);
  const [served = 0, refused = 0, closed = 0] = ["served", "refused", "closed"].map(
    (outcome) => healthy.filter((client) => client.outcome === outcome).length,
  );
  const complaints = new Set(clients.flatMap((client) => client.complaint ?? []));
  for (const client of clients) client.close();
  await witnesses.finish(admin);
  const { errors, longestMs, losses, stuck } = witnesses;
  const lost = losses.lateJobs + losses.jobs + losses.messages;
  t.diagnostic(`a witness waited for ${longestMs} ms`);
  reportCounts(t, { served, refused, closed, lost, stuck: stuck.length });
  assert.deepEqual(losses, { lateJobs: 0, jobs: 0, messages: 0 });
  return [...complaints, ...errors, ...stuck];
}

/**
 * Asserts that the process lives, that the ledger is whole, and that the files load under the same
 * cap. Returns the harm that clients have seen besides, such as long waits.
 */
export async function runCrowd(t: TestContext, seed: number): Promise<string[]> {
  const random = new Random(seed);
  const crowd = drawCrowd(random);
  const setting = HARSH_SEEDS.includes(seed) ? BY_THE_MANUAL : drawSetting(new Random(seed + 1e6));
  t.diagnostic(`${crowd.summary}; ${JSON.stringify(setting)}`);
  const dir = temporaryFolder();
  const servers: Server[] = [];
  const clients: CrowdClient[] = [];
  // Before the group's own hook, which waits until the group is empty.
  t.after(async () => {
    for (const client of clients) client.close();
    await servers.at(-1)?.end("SIGKILL");
    removeFolder(dir);
  });
  const group = makeMemoryGroup(setting.groupMb << 20);
  if (typeof group === "string") {
    t.skip(group);
    return [];
  }
  const { filled, maxmemoryMb, threads } = setting;
  const certificate = makeCertificate(dir);
  const options = {
    ...{ dir, maxmemory: maxmemoryMb << 20, "maxmemory-policy": "volatile-lru", threads },
    ...{
      appendonly: "yes",
      save: "",
      "enable-debug-command": "yes",
      "repl-diskless-sync-delay": 0,
    },
    ...{ ...certificate, "tls-port": await freePort(), "http-port": "auto" },
  };
  const start = async (): Promise<RespClient> => {
    servers.push(await startZeroHop(options, { ...group, ...(entry && { entry }) }));
    const admin = await servers.at(-1)!.connect();
    await until("it has loaded", async () => (await figure(admin, "loading")) === "0");
    return admin;
  };
  const admin = await start();
  const server = servers[0]!;
  await fill(admin, random, filled * (maxmemoryMb << 20));
  const witnesses = new Witnesses(server);
  t.after(() => witnesses.close());
  const startWitnesses = await witnesses.prepare();
  await connectAll(server, certificate, plansIn(setting, crowd), clients);
  const checkActivity = await begin(crowd, server, admin);
  const running = Promise.all(clients.map((client) => client.run()));
  startWitnesses();
  if (setting.pausesClients) await admin.call("CLIENT", "PAUSE", 500);
  await running;
  await witnesses.linger();
  assert.equal(
    group.kills(),
    0,
    `the system has killed the server:\n${server.output().slice(-2000)}`,
  );
  // Clients that have stopped are still there, and a command on data must not wait for ever.
  assert.equal(await say(admin, "EXISTS", "page:100"), ":1");
  const harm = await judge(t, admin, clients, witnesses);
  await until("the crowd has left", async () => (await figure(admin, "connected_clients")) === "1");
  await checkActivity();
  const digest = await say(admin, "DEBUG", "DIGEST");
  await server.stop();
  assert.equal(await say(await start(), "DEBUG", "DIGEST"), digest);
  assert.equal(group.kills(), 0, "the system has killed the server");
  return harm;
}

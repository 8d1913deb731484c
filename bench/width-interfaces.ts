/** The interfaces of row `width`, each beside a peer or a floor. */
import { closeSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { Agent, request } from "node:http";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { createClient, type RedisClientType } from "redis";
import type { Store } from "../src/entries/index.ts";
import { encode } from "./control.ts";
import { cpuUsOf, type Target } from "./measure.ts";
import { findRoot } from "./server.ts";
import type { Call } from "./width-calls.ts";

/** Makes a call so many times, and resolves with the microseconds of CPU that count. */
export type Way = (call: Call, times: number) => Promise<number>;

export type Pair = {
  readonly name: string;
  readonly beside: string;
  readonly ours: Way;
  readonly theirs: Way;
  readonly onlyWrites?: true;
};

export type Interfaces = {
  readonly pairs: readonly Pair[];
  /** Sends a command to every place that has data. */
  prepare(words: readonly string[]): Promise<void>;
  close(): Promise<void>;
};

export const CALLERS = 64;

type Send = (call: Call) => unknown;

async function byCallers(send: Send, call: Call, times: number): Promise<void> {
  let left = times;
  const caller = async (): Promise<void> => {
    while (left-- > 0) await send(call);
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}

async function ownUsOf(run: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await run();
  const { system, user } = process.cpuUsage(before);
  return system + user;
}

const client =
  (send: Send): Way =>
  (call, times) =>
    ownUsOf(() => byCallers(send, call, times));

const server =
  (target: Target, send: Send): Way =>
  (call, times) =>
    cpuUsOf(target, () => byCallers(send, call, times));

const embedded =
  (store: Store, after: (call: Call) => void = () => {}): Way =>
  (call, times) =>
    ownUsOf(() => {
      for (let n = 0; n < times; n++) {
        call.typed(store);
        after(call);
      }
    });

const byIoredis =
  (one: Redis): Send =>
  ({ words }) =>
    one.call(...(words as [string]));
const pipelined = (target: Target): Way =>
  server(target, ({ words }) => target.control.call(...words));

function oneAtATime(target: Target): Way {
  return (call, times) =>
    cpuUsOf(target, async () => {
      for (let n = 0; n < times; n++) await target.control.call(...call.words);
    });
}

function appenderTo(file: number): (call: Call) => void {
  const lines = new WeakMap<Call, Buffer>();
  return (call) => {
    if (!lines.has(call)) lines.set(call, encode(call.words));
    writeSync(file, lines.get(call)!);
  };
}

function overHttp(agent: Agent, port: number): Send {
  return ({ words }) =>
    new Promise((resolve, reject) => {
      request({ agent, host: "127.0.0.1", port, method: "POST" }, (response) => {
        if (response.statusCode !== 200)
          reject(new Error(`HTTP ${response.statusCode} for ${words[0]}`));
        response.resume().on("end", resolve);
      })
        .on("error", reject)
        .end(JSON.stringify(words));
    });
}

/** `ours` has its HTTP port after its plain one. The clients are those of the built package. */
export async function openInterfaces(ours: Target, redis: Target): Promise<Interfaces> {
  const load = createRequire(join(findRoot(), "package.json"));
  const { open }: typeof import("../src/entries/index.ts") = load("zerohop");
  const { ClusterClient }: typeof import("../src/entries/client.ts") = load("zerohop/client");
  const { startServer }: typeof import("../src/entries/testing.ts") = load("zerohop/testing");
  const folder = mkdtempSync(join(tmpdir(), "zerohop-width-"));
  const address = { host: "127.0.0.1", port: ours.server.port };
  const own = await ClusterClient.connect(address.host, address.port);
  const nodeRedis: RedisClientType = createClient({ socket: address });
  await nodeRedis.connect();
  const kit = await startServer();
  const [ioredis, inMemory] = [new Redis(address), new Redis(kit.ioredisOptions())];
  const [plain, logged] = [open(), open({ dir: join(folder, "store") })];
  const file = openSync(join(folder, "floor"), "w");
  const agent = new Agent({ keepAlive: true });

  const ownClient = client((call) => call.typed(own));
  const peerClient = client(({ peer, words }) => peer?.(nodeRedis) ?? nodeRedis.sendCommand(words));
  const bothEnds: Way = async (call, times) => {
    let clientUs = 0;
    const serverUs = await cpuUsOf(
      ours,
      async () => (clientUs = await client(byIoredis(ioredis))(call, times)),
    );
    return clientUs + serverUs;
  };
  return {
    pairs: [
      { name: "RESP", ours: pipelined(ours), beside: "redis-server", theirs: pipelined(redis) },
      {
        name: "HTTP",
        ours: server(ours, overHttp(agent, address.port + 1)),
        beside: "RESP, one at a time",
        theirs: oneAtATime(ours),
      },
      { name: "store", ours: embedded(plain), beside: "node-redis", theirs: peerClient },
      {
        name: "logged store",
        ours: embedded(logged),
        beside: "in memory, and a write()",
        theirs: embedded(plain, appenderTo(file)),
        onlyWrites: true,
      },
      { name: "client", ours: ownClient, beside: "node-redis", theirs: peerClient },
      { name: "client", ours: ownClient, beside: "ioredis", theirs: client(byIoredis(ioredis)) },
      {
        name: "kit in memory",
        ours: client(byIoredis(inMemory)),
        beside: "ioredis and a server",
        theirs: bothEnds,
      },
    ],
    async prepare(words) {
      for (const store of [plain, logged, kit.store!]) store.call(...(words as [string]));
      await ours.control.call(...words);
      // Without its modules, Redis lacks some families.
      await Promise.allSettled([redis.control.call(...words)]);
    },
    async close() {
      agent.destroy();
      for (const one of [ioredis, inMemory]) one.disconnect();
      await Promise.all([own, nodeRedis, plain, logged].map((one) => one.close()));
      await kit.stop();
      closeSync(file);
      rmSync(folder, { recursive: true });
    },
  };
}

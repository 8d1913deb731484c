/** Small applications that keep a ledger of what they were promised. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createAdapter, createShardedAdapter } from "@socket.io/redis-adapter";
import { Queue, Worker } from "bullmq";
import { Server as SocketServer } from "socket.io";
import { io } from "socket.io-client";
import {
  type Access,
  ignore,
  ioredis,
  LIBRARIES,
  type Library,
  nodeRedisCluster,
} from "./libraries.ts";

/** Hash tags that spread over the slots: 3168, 3300, 7365, 11298, 15363 and 15495. */
const TAGS = ["f", "b", "c", "d", "e", "a"];
export const QUEUE_SLOT = 7365;
const QUEUE = "{c}jobs";

export type Application = {
  readonly name: string;
  /** One call of the load that runs throughout. An application without it is idle during a step. */
  work?(): Promise<void>;
  /** Returns a question, to be repeated, whether the application has worked since this call. */
  probe(): () => Promise<boolean>;
  /** The number of acknowledged writes or jobs that are missing now. */
  missing?(): Promise<number>;
  close(): unknown;
};

/** Where an application connects, and the prefix of its keys and channels. */
export type Site = Access & { readonly prefix: string };

export async function writer(library: Library, site: Site): Promise<Application> {
  const client = await LIBRARIES[library](site);
  const keys = TAGS.map((tag) => `${site.prefix}{${tag}}${library}`);
  const acknowledged: number[] = [];
  let next = 0;
  return {
    name: `${library} writer`,
    async work() {
      const number = next++;
      await client.push(keys[number % keys.length]!, String(number));
      acknowledged.push(number);
    },
    probe() {
      const first = next;
      const written = (): number[] => acknowledged.filter((number) => number >= first);
      return async () => new Set(written().map((n) => n % keys.length)).size === keys.length;
    },
    async missing() {
      const promised = [...acknowledged];
      const found = new Set((await Promise.all(keys.map((key) => client.items(key)))).flat());
      return promised.filter((number) => !found.has(String(number))).length;
    },
    close: client.close,
  };
}

/** Its clients send no command with a key, so no redirect tells them of a change. */
export async function messenger(library: Library, site: Site): Promise<Application> {
  const channel = `${site.prefix}news:${library}`;
  const connect = () => LIBRARIES[library](site);
  // A library picks a node at random, so a single subscriber could pass by luck.
  const [publisher, ...subscribers] = await Promise.all([
    connect(),
    connect(),
    connect(),
    connect(),
  ]);
  const heard = subscribers.map(() => "");
  for (const [i, one] of subscribers.entries())
    await one.subscribe(channel, (message) => (heard[i] = message));
  let probes = 0;
  return {
    name: `${library} subscribers`,
    probe() {
      const message = String(++probes);
      return async () => {
        await publisher.publish(channel, message);
        return heard.every((last) => last === message);
      };
    },
    close: () => Promise.all([publisher, ...subscribers].map((client) => client.close())),
  };
}

/**
 * The worker has the two settings that the manual asks for. Without them, BullMQ may reconnect
 * while ioredis's ready check is under way. That check then fails and aborts the new `connect()`,
 * whose promise never settles, whatever the server answers.
 */
export async function jobs(site: Site): Promise<Application> {
  const [producer, consumer] = [ioredis(site), ioredis(site, { enableReadyCheck: false })];
  const prefix = `${site.prefix}bull`;
  const queue = new Queue(QUEUE, { connection: producer, prefix }).on("error", ignore);
  const [added, done] = [new Set<number>(), new Set<number>()];
  // A job whose reply was cut off runs once its lock has expired. The defaults take a minute.
  const patience = { lockDuration: 4000, stalledInterval: 1000, runRetryDelay: 200 };
  const worker = new Worker(QUEUE, async ({ data }) => void done.add(data.number), {
    ...{ connection: consumer, prefix, concurrency: 4, drainDelay: 60, maxStalledCount: 100 },
    ...patience,
  }).on("error", ignore);
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  let next = 0;
  let promised: number[] = [];
  return {
    name: "BullMQ",
    async work() {
      const number = next++;
      await queue.add("job", { number }, { removeOnComplete: true });
      added.add(number);
    },
    probe() {
      const first = next;
      promised = [...added];
      return async () => [...done].some((number) => number >= first);
    },
    missing: async () => promised.filter((number) => !done.has(number)).length,
    async close() {
      const closed = Promise.allSettled([worker.close(true), queue.close()]);
      for (const client of [producer, consumer]) client.disconnect();
      await closed;
    },
  };
}

type Adapter = {
  adapter: ReturnType<typeof createAdapter | typeof createShardedAdapter>;
  close(): void;
};

async function classicAdapter(site: Site): Promise<Adapter> {
  const [publisher, subscriber] = [ioredis(site), ioredis(site)];
  await Promise.all([publisher.ping(), subscriber.ping()]);
  // The adapter leaves a failed call to the handler of unhandled rejections.
  for (const [client, name] of [
    [publisher, "publish"],
    [subscriber, "unsubscribe"],
    [subscriber, "punsubscribe"],
  ] as const) {
    const call = client[name].bind(client) as (...args: unknown[]) => Promise<unknown>;
    Object.assign(client, { [name]: (...args: unknown[]) => call(...args).catch(ignore) });
  }
  return {
    adapter: createAdapter(publisher, subscriber, { key: `${site.prefix}socket.io` }),
    close() {
      for (const client of [publisher, subscriber]) client.disconnect();
    },
  };
}

async function shardedAdapter(site: Site): Promise<Adapter> {
  const [publisher, subscriber] = await Promise.all([
    nodeRedisCluster(site),
    nodeRedisCluster(site),
  ]);
  return {
    adapter: createShardedAdapter(publisher, subscriber, {
      channelPrefix: `${site.prefix}sharded`,
    }),
    close() {
      for (const client of [publisher, subscriber]) client.destroy();
    },
  };
}

/** Two servers. A browser on the first must hear the second, which at rest must also find it. */
export async function chat(kind: "classic" | "sharded", site: Site): Promise<Application> {
  const connect = kind === "classic" ? classicAdapter : shardedAdapter;
  const adapters = await Promise.all([connect(site), connect(site)]);
  const listeners = adapters.map(() => createServer().listen(0, "127.0.0.1"));
  await Promise.all(listeners.map((listener) => once(listener, "listening")));
  const servers = adapters.map(({ adapter }, i) => new SocketServer(listeners[i], { adapter }));
  const { port } = listeners[0]!.address() as AddressInfo;
  const browser = io(`http://127.0.0.1:${port}`, { transports: ["websocket"] });
  let [probes, heard] = [0, 0];
  browser.on("news", (number: number) => (heard = number));
  return {
    name: `socket.io, ${kind} adapter`,
    probe() {
      const number = ++probes;
      return async () => {
        servers[1]!.emit("news", number);
        // The adapters count servers by PUBSUB at the nodes that one client knows. After a step
        // they may miss a subscriber that has stayed on a demoted primary, and still hears there.
        if (heard !== number || number > 1) return heard === number;
        return (await servers[1]!.fetchSockets()).length === 1;
      };
    },
    close() {
      browser.close();
      // `SocketServer.close` would unsubscribe, which waits for servers that may be gone.
      for (const { engine } of servers) engine.close();
      for (const listener of listeners) listener.close();
      for (const adapter of adapters) adapter.close();
    },
  };
}

/** The servers of the experiment `clients`, and what follows a fault of their primary. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { Control, type Reply } from "../../control.ts";
import type { Target } from "../../measure.ts";
import { clusterPlans, formCluster, HOST } from "../../rows/cluster.ts";
import { until } from "../../rows/until.ts";
import type { Side } from "../experiment.ts";
import { FAULTS, type Fault } from "../faults.ts";
import { planOf, withNodes, withQuorum } from "../nodes.ts";
import type { Job } from "./job.ts";

export const FAILURE_TIMEOUT_MS = 5000;
/** Longer than the deadlines that the guide gives to ioredis and node-redis. */
export const THAW_MS = 7000;
export const PROXY_LAG_MS = 500;

/** The old primary stays, as a replica. */
const HAND_OVER = { name: "FAILOVER", signal: null } as const;
export type Event = Fault | typeof HAND_OVER;

export type Stage = {
  /** What clients are told to connect to. */
  readonly ports: readonly number[];
  readonly primaryPort: number;
  /** Lets the event happen, and calls `then` with the port of the primary once there is one. */
  undergo<T>(event: Event, then: (primaryPort: number) => Promise<T>): Promise<T>;
};

export type Topology = {
  readonly name: string;
  readonly mode: Job["mode"];
  readonly isOnlyOurs: boolean;
  readonly events: readonly Event[];
  run<T>(side: Side, use: (stage: Stage) => Promise<T>): Promise<T>;
};

/** Takes a new connection, since a change of role closes the old ones. */
export async function ask(port: number, ...words: string[]): Promise<Reply> {
  const control = await Control.connect(port);
  return control.call(...words).finally(() => control.close());
}

async function strike({ server }: Target, { signal }: Event): Promise<void> {
  if (signal === null) return void (await ask(server.port, "FAILOVER"));
  server.signal(signal);
  if (signal !== "SIGSTOP") await server.exited;
}

async function untilPrimary(candidates: readonly Target[]): Promise<Target> {
  let found: Target | undefined;
  await until("a primary is elected", async () => {
    for (const one of candidates) {
      const role = await ask(one.server.port, "ROLE").catch(() => null);
      if ((role as Reply[] | null)?.[0] === "master") found = one;
    }
    return found !== undefined || delay(100, false);
  }).catch(async (cause: Error) => {
    const states = candidates.map(({ server }) =>
      ask(server.port, "INFO", "replication", "quorum").catch(String),
    );
    throw new Error([cause.message, ...(await Promise.all(states))].join("\n"), { cause });
  });
  return found!;
}

/** `heirs` are the replicas of `primary`. */
async function stageOf(seeds: readonly Target[], primary: Target, heirs: Target[]): Promise<Stage> {
  await until("the replicas have caught up", async () => {
    const info = String(await ask(primary.server.port, "INFO", "replication"));
    return info.match(/state=online/g)?.length === heirs.length;
  });
  return {
    ports: seeds.map(({ server }) => server.port),
    primaryPort: primary.server.port,
    async undergo(event, then) {
      await strike(primary, event);
      return then((await untilPrimary(heirs)).server.port);
    },
  };
}

const oneServer: Topology["run"] = (side, use) => {
  const plan = planOf(side, "--appendonly", "yes");
  return withNodes([plan], async ([first]) => {
    const { control, server } = first!;
    const { port } = server;
    const [, folder] = (await control.call("CONFIG", "GET", "dir")) as string[];
    const again = { ...planOf({ ...side, plan }, "--dir", folder!), port };
    return use({
      ports: [port],
      primaryPort: port,
      async undergo(event, then) {
        await strike(first!, event);
        if (event.signal !== "SIGSTOP") return withNodes([again], () => then(port));
        await delay(THAW_MS);
        server.signal("SIGCONT");
        return then(port);
      },
    });
  });
};

const quorum: Topology["run"] = (side, use) =>
  withQuorum(planOf(side, "--quorum-down-after-ms", `${FAILURE_TIMEOUT_MS}`), 3, async (all) => {
    const primary = await untilPrimary(all);
    const heirs = all.filter((one) => one !== primary);
    // Clients ask the first Sentinel first, so the worst case has the primary there.
    return use(await stageOf([primary, ...heirs], primary, heirs));
  });

/** Like a Kubernetes Service, the proxy sends new connections to the primary, and closes none. */
const proxiedQuorum: Topology["run"] = (side, use) =>
  quorum(side, async (stage) => {
    let port = stage.primaryPort;
    const proxy = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: HOST, port, noDelay: true });
      near.on("error", () => far.destroy()).pipe(far);
      far.on("error", () => near.destroy()).pipe(near);
    });
    await once(proxy.listen(0, HOST), "listening");
    return use({
      ports: [(proxy.address() as AddressInfo).port],
      primaryPort: port,
      undergo: (event, then) =>
        stage.undergo(event, async (elected) => {
          port = await delay(PROXY_LAG_MS, elected);
          return then(elected);
        }),
    }).finally(() => proxy.close());
  });

/** Three primaries, and a replica of the first. */
const cluster: Topology["run"] = (side, use) => {
  const plans = clusterPlans(planOf(side, "--cluster-node-timeout", `${FAILURE_TIMEOUT_MS}`));
  return withNodes([...plans, plans[0]!], async (nodes) => {
    await formCluster(nodes);
    return use(await stageOf(nodes.slice(0, -1), nodes[0]!, nodes.slice(-1)));
  });
};

export const TOPOLOGIES: readonly Topology[] = [
  { name: "one server", mode: "plain", isOnlyOurs: false, events: FAULTS, run: oneServer },
  { name: "quorum", mode: "sentinel", isOnlyOurs: true, events: FAULTS, run: quorum },
  {
    name: "proxy",
    mode: "plain",
    isOnlyOurs: true,
    events: [...FAULTS, HAND_OVER],
    run: proxiedQuorum,
  },
  { name: "cluster", mode: "cluster", isOnlyOurs: false, events: FAULTS, run: cluster },
];

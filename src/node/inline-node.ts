/**
 * A whole server in the calling thread: its threads, journal, replication and member, on whatever
 * network, disk and clock it is given. The test kit, `zerohop cluster` and the simulator run these.
 */

import { Random } from "../base/random.ts";
import type { CommandTable } from "../commands/core/table.ts";
import { busPortOf } from "../config/bus-port.ts";
import type { Config } from "../config/config.ts";
import { errorText } from "../env/config-host.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import type { Network } from "../env/network.ts";
import type { ProcessInfo } from "../env/process/process-info.ts";
import type { World } from "../env/world.ts";
import { STORE_RING_BYTES, STORE_SLOW_LOG_BYTES } from "../limits.ts";
import type { Waiting } from "../memory/lock.ts";
import { newHistoryId } from "../replication/history.ts";
import type { FileLocks } from "../server/file-locks.ts";
import type { ClusterEndpoint } from "../server/threads/control/cluster-rpc.ts";
import { LISTEN } from "../server/threads/control/rpc.ts";
import type { MemberPlan } from "../server/threads/main/coordinator.ts";
import { ShutdownSequence } from "../server/threads/main/shutdown-sequence.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import type { SharedState } from "../server/threads/shared-state.ts";
import { ThreadGroup } from "../server/threads/thread-group.ts";
import type { HttpAcceptor } from "../server/threads/thread-parts.ts";
import type { ElectionEvent } from "../topology/election-event.ts";
import type { TopologyNode } from "../topology/slot-map.ts";
import type { Bootstrapped } from "./bootstrap.ts";
import { bootstrap } from "./bootstrap.ts";
import { busOf, planMember } from "./member.ts";
import { OwnedWorld } from "./owned-world.ts";
import { SUBSYSTEMS } from "./subsystems.ts";

/** How often an ending node looks for unsent replies. */
const DRAIN_POLL_MS = 10;

export type NodeOptions = {
  readonly commands: CommandTable;
  readonly config: Config;
  /** The address to listen on, in numbers. */
  readonly host: string;
  readonly world: World;
  readonly process: ProcessInfo;
  readonly checked: boolean;
  /** Set if the node has locked its files. */
  readonly fileLocks?: FileLocks | null;
  readonly isOld?: boolean;
  /** For tests that step the threads by hand. */
  readonly stepped?: {
    readonly waiting: Waiting;
    /** Shard owners, without ports of their own. */
    readonly owners: readonly TopologyNode[] | null;
  };
  log(level: string, text: string): void;
  elected?(event: ElectionEvent): void;
  /** Times calls. Without it they take no time, as the simulator needs. */
  stopwatchMs?(): number;
  /** DEBUG SLEEP. */
  sleep(ms: number): void;
  /** The dataset is loaded. With a problem it is not, and the node has ended. */
  ready(problem: string | null): void;
  /** SHUTDOWN has ended the node. */
  ended(): void;
  /**
   * As in a real server, elections go on while the first thread is paused, and the exit waits for
   * clients that have not read their replies.
   */
  readonly hasMainThread?: boolean;
};

export class InlineNode {
  readonly endpoint: ClusterEndpoint;
  /** `http-port` as bound; 0 if there is none. */
  httpPort = 0;
  readonly servers: readonly ServerThread[];
  readonly shared: SharedState;
  /** Pauses, resumes and kills the node. */
  readonly life: OwnedWorld;
  /** By thread, to pause one alone. Without `hasMainThread`, the first is `life`. */
  readonly lives: readonly OwnedWorld[];
  private readonly options: NodeOptions;
  readonly coordinator: ThreadGroup["coordinator"];
  private readonly shutdown: ShutdownSequence;
  private isReady = false;

  /** Throws, with nothing left open, if it cannot start: a port is taken, or an ACL rule is bad. */
  constructor(options: NodeOptions) {
    const { config, log } = options;
    this.options = options;
    this.life = new OwnedWorld(options.world);
    const { world } = this.life;
    this.lives = Array.from({ length: config.threads }, (_, thread) =>
      thread === 0 && !options.hasMainThread ? this.life : new OwnedWorld(world),
    );
    world.clock.refresh();
    const random = new Random(newHistoryId(world.random));
    try {
      const node = this.bootstrap(random);
      this.shared = node.shared;
      const plan = planMember(
        config,
        { ...world, elected: (event) => options.elected?.(event) },
        log,
      );
      if (typeof plan === "string") throw new Error(plan);
      this.endpoint = this.bind(plan, (link) => coordinator.accept(link));
      config.apply([{ name: "port", text: String(this.endpoint.port), shownOnly: true }]);
      if (this.httpPort > 0)
        config.apply([{ name: "http-port", text: String(this.httpPort), shownOnly: true }]);
      config.clientsMax = config.maxclients;
      const { coordinator, servers } = this.makeThreads(node, random);
      this.servers = servers;
      this.coordinator = coordinator;
      this.shutdown = this.openShutdown();
      this.begin(plan);
    } catch (error) {
      this.life.close();
      throw error;
    }
  }

  private begin(plan: MemberPlan | null): void {
    const { coordinator, options, servers } = this;
    coordinator.rpcServer.on(LISTEN, ({ bind }, done) => {
      const reason = "A server without a process of its own stays where it listens.";
      // A stepped node has no port to move.
      done(options.stepped ? null : { directive: bind === null ? "port" : "bind", reason });
    });
    for (const [thread, server] of servers.entries()) {
      const { timers } = this.lives[thread]!.world;
      server.begin(true, (problem) => {
        if (problem !== null) this.life.close();
        this.isReady = true;
        options.ready(problem);
      });
      const turn = (): void => void timers.after(server.housekeeper.turn(), turn);
      if (options.stepped === undefined) turn();
    }
    coordinator.open(plan, this.endpoint);
  }

  private bind(
    plan: MemberPlan | null,
    toBus: (link: Link) => LinkHandler | null,
  ): ClusterEndpoint {
    const { config, host } = this.options;
    const listen = (network: Network, port: number, accepted: typeof toBus): number => {
      try {
        return network.listen({ host, port }, accepted).port;
      } catch (error) {
        throw cannotListen(host, port, error);
      }
    };
    // Only the first thread can serve a replica: nobody passes a connection on here.
    const toClients: typeof toBus = (link) => this.servers[0]!.connect(link, -1, false);
    const { network } = this.lives[0]!.world;
    const port = listen(network, Math.max(config.port, 0), toClients);
    const busPort = plan === null ? 0 : listen(plan.network, busPortOf(plan, config), toBus);
    let http: HttpAcceptor | null = null;
    const toHttp: typeof toBus = (link) => {
      http ??= SUBSYSTEMS.makeHttp(this.servers[0]!);
      return http(link);
    };
    if (config.httpPort !== 0)
      this.httpPort = listen(network, Math.max(config.httpPort, 0), toHttp);
    return { port, busPort };
  }

  private bootstrap(random: Random): Bootstrapped {
    const { checked, commands, config, stepped } = this.options;
    return bootstrap(config, {
      world: this.life.world,
      process: this.options.process,
      tables: {
        threads: config.threads,
        commands: commands.list.length,
        clientRows: config.maxclients,
        owners: stepped?.owners?.length ?? 0,
        memoryLimit: 0,
        random,
        checked,
        isOld: this.options.isOld ?? false,
        slowLogBytes: STORE_SLOW_LOG_BYTES,
        ringBytes: STORE_RING_BYTES,
        isShortLived: true,
      },
    });
  }

  private makeThreads(node: Bootstrapped, random: Random): ThreadGroup {
    const { commands, config, log, sleep, stepped } = this.options;
    const { world } = this.life;
    const nodes = stepped?.owners ?? null;
    const ownerPorts = (nodes ?? []).map(({ port }) => port);
    const status = node.status({ tcpPort: this.endpoint.port, ownerPorts, acceptMode: "single" });
    return new ThreadGroup(
      { commands, config, status, clock: world.clock, random, nodes, shared: node.shared },
      {
        fileLocks: this.options.fileLocks,
        log,
        sleep,
        subsystems: SUBSYSTEMS,
        waiting: stepped?.waiting ?? noWaiting(this.options.stopwatchMs),
        worlds: this.lives.map(({ world: own }) => ({
          devices: own,
          soon: own.soon,
          after: own.timers.after,
        })),
        soonOnMain: world.soon,
        shutdown: () => world.soon(() => this.shutdown.end("User requested shutdown...")),
      },
    );
  }

  /** Does what a process does at SIGTERM or SIGINT. */
  signal(name: "SIGTERM" | "SIGINT"): void {
    this.life.world.soon(() => this.shutdown.signaled(name));
  }

  private openShutdown(): ShutdownSequence {
    const { config, ended, hasMainThread, log } = this.options;
    const { soon, timers } = this.life.world;
    return new ShutdownSequence({
      ...{ config, log, timers, shared: this.shared, coordinator: this.coordinator },
      isReady: () => this.isReady,
      endThreads: (done) =>
        soon(() => {
          const links = hasMainThread ? this.lives.flatMap((life) => [...life.links]) : [];
          for (const server of this.servers) server.end();
          this.whenDrained(links, done);
        }),
      exit: () => {
        this.life.close();
        ended();
      },
    });
  }

  private whenDrained(links: readonly Link[], done: () => void): void {
    if (links.every((link) => link.pending() === 0)) done();
    else this.life.world.timers.after(DRAIN_POLL_MS, () => this.whenDrained(links, done));
  }
}

/** The ports that a node listens on, in the order in which it binds them; 0 for any free one. */
export function portsOf(config: Config): number[] {
  const bus = busOf(config);
  const http = config.httpPort === 0 ? [] : [Math.max(config.httpPort, 0)];
  return [Math.max(config.port, 0), ...(bus === null ? [] : [busPortOf(bus, config)]), ...http];
}

export function cannotListen(host: string, port: number, cause: unknown): Error {
  return new Error(`cannot listen on ${host}:${port}: ${errorText(cause)}`, { cause });
}

/** Nobody can release a lock while this thread waits for it, so every wait times out at once. */
function noWaiting(stopwatchMs = (): number => 0): Waiting {
  let waitedMs = 0;
  return {
    spins: 0,
    wait(_words, _index, _value, timeoutMs) {
      waitedMs += Math.ceil(timeoutMs);
    },
    now: () => stopwatchMs() + waitedMs,
  };
}

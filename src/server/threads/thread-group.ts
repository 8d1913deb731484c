/**
 * Runs any number of server "threads" and their main thread on one real thread, using the same
 * objects as real threads do. Doorbells, questions and answers are tasks that the host schedules.
 */

import type { ServerStatus } from "../../commands/core/session.ts";
import type { CommandTable } from "../../commands/core/table.ts";
import { Config } from "../../config/config.ts";
import { adoptTls } from "../../config/tls.ts";
import type { Clock, RandomSource } from "../../env/env.ts";
import type { Usage } from "../../env/process/usage.ts";
import { H_CONTROL_SERIAL } from "../../memory/layout.ts";
import type { Waiting } from "../../memory/lock.ts";
import type { ChunkMessage } from "../../memory/pool.ts";
import { Topology, type TopologyNode } from "../../topology/slot-map.ts";
import { Bus, type BusMessage } from "./control/bus.ts";
import { Coordinator } from "./main/coordinator.ts";
import { ServerThread } from "./server-thread.ts";
import { newLockCounters, type SharedState, viewShared } from "./shared-state.ts";
import type { Subsystems, ThreadHost } from "./thread-parts.ts";

export type GroupOptions = {
  commands: CommandTable;
  /** The main thread's config, which follows CONFIG SET. Each thread gets a copy. */
  config: Config;
  clock: Clock;
  random: RandomSource;
  status: ServerStatus;
  /** Owner nodes; null without shard owners. */
  nodes: readonly TopologyNode[] | null;
  shared: SharedState;
};

/** One thread's scheduler and devices. */
export type ThreadWorld = Pick<ThreadHost, "after" | "devices" | "soon">;

export type GroupHost = Pick<ThreadHost, "fileLocks" | "log" | "shutdown" | "sleep"> & {
  readonly subsystems: Subsystems;
  readonly waiting: Waiting;
  /** By thread. */
  readonly worlds: readonly ThreadWorld[];
  soonOnMain(run: () => void): void;
};

const NO_USAGE: Usage = {
  userSeconds: 0,
  systemSeconds: 0,
  residentBytes: 0,
  systemMemoryBytes: 0,
  mainThread: null,
};

export class ThreadGroup {
  readonly servers: ServerThread[] = [];
  readonly shared: SharedState;
  readonly coordinator: Coordinator;
  private readonly options: GroupOptions;
  private readonly host: GroupHost;
  private readonly inboxes: BusMessage[][] = [];

  constructor(options: GroupOptions, host: GroupHost) {
    this.options = options;
    this.host = host;
    this.shared = options.shared;
    const { threads } = this.shared;
    const control = new Int32Array(this.shared.control);
    const { soon } = host.worlds[0]!;
    this.coordinator = new Coordinator(this.shared, {
      publish: (entry) => {
        this.post(null, { to: "control", entry });
        control[H_CONTROL_SERIAL]!++;
      },
      askFirst: (question) =>
        soon(() =>
          this.servers[0]!.rpcServer.asked(-1, question, (answer) =>
            host.soonOnMain(() => this.coordinator.first.answered(answer)),
          ),
        ),
    });
    for (let thread = 0; thread < threads; thread++) this.inboxes.push([]);
    for (let thread = 0; thread < threads; thread++) this.servers.push(this.makeServer(thread));
  }

  private post(sender: BusMessage[] | null, message: BusMessage): void {
    for (const inbox of this.inboxes) if (inbox !== sender) inbox.push(message);
    if (message.to === "control" && message.entry.kind === "config") {
      this.options.config.apply(message.entry.changes);
      adoptTls(this.options.config, message.entry.tls);
    }
  }

  private makeServer(thread: number): ServerThread {
    const { options, shared } = this;
    const { clock, random } = options;
    const { subsystems, waiting } = this.host;
    const inbox = this.inboxes[thread]!;
    const bus = new Bus({
      post: (message) => this.post(inbox, message),
      take: () => inbox.shift() ?? null,
    });
    const counters = newLockCounters();
    const pool = {
      thread,
      waiting,
      counters,
      publish: (message: ChunkMessage) => bus.postChunk(message),
      receive: () => bus.nextChunk(),
      makeBuffer: (bytes: number) => new SharedArrayBuffer(bytes),
    };
    const config = new Config(options.config.host);
    config.apply(options.config.changes());
    config.clientsMax = options.config.clientsMax;
    const host = this.threadHost(thread, bus);
    const view = viewShared(shared, thread, config.databases, { clock, random, pool, host }, null);
    return new ServerThread({
      ...view,
      ...subsystems,
      host,
      commands: options.commands,
      config,
      topology: options.nodes === null ? null : new Topology(view.slots, options.nodes, config, ""),
      random,
      status: options.status,
      thread,
      threads: config.threads,
      waiting,
      counters,
    });
  }

  private threadHost(thread: number, bus: Bus): ThreadHost {
    const { coordinator, host, servers } = this;
    const { fileLocks, log, shutdown, sleep, worlds } = host;
    return {
      ...worlds[thread]!,
      fileLocks,
      log,
      shutdown,
      sleep,
      ordered: (run) => run(),
      postControl: (entry) => bus.postControl(entry),
      takeControl: () => bus.takeControl(),
      wake: (other) => worlds[other]?.soon(() => servers[other]?.woken()),
      isThread: () => true,
      askMain: (question) =>
        host.soonOnMain(() =>
          coordinator.asked(thread, question, (answer) =>
            worlds[thread]!.soon(() => servers[thread]!.main.answered(answer)),
          ),
        ),
      heapUsed: () => 0,
      loopUse: () => ({ cycles: 0, activeMs: 0 }),
      oomScore: { read: () => null, write: () => "there is no process" },
      usage: () => NO_USAGE,
    };
  }
}

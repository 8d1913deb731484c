/**
 * The main thread's record of the worker threads. Some start with the server, and with
 * `threads auto` others join and leave later, one at a time. A new thread gets the lowest free
 * number. A worker that fails before it serves has touched nothing, so only the failure of a
 * serving worker is fatal.
 */
import { Worker } from "node:worker_threads";
import { assert } from "../../../base/assert.ts";
import type { ThreadPort } from "../../../env/channel.ts";
import { errorText } from "../../../env/config-host.ts";
import { HandleHub, type HandlePipe } from "../../../env/sockets/libuv/handle-pipe.ts";
import { THREAD_CODE_MB, THREAD_STACK_MB, THREAD_YOUNG_MB } from "../../../limits.ts";
import { destinationOf } from "../../../observe/client-moves.ts";
import type { ThreadLoads } from "../../../observe/thread-loads.ts";
import type {
  RelayEnds,
  ThreadOrder,
  ThreadServe,
  ThreadStart,
  ToSupervisor,
} from "../control/worker-messages.ts";

/**
 * How long to wait before retrying: after a thread fails to start, and after one refuses to end.
 */
const GROW_PAUSE_MS = 10_000;
const SHRINK_PAUSE_MS = 1000;
/** A thread that has not connected within this time has failed to start. */
const START_MS = 20_000;

export type WorkersHost = {
  readonly loads: ThreadLoads;
  /** The same for all workers. */
  readonly start: Omit<ThreadStart, "clients" | "worker">;
  /** On the portable I/O path, the one thread's ends of its channels. */
  readonly ports: { readonly bus: ThreadPort; readonly clients: RelayEnds } | null;
  nowMs(): number;
  /** Why no thread may start now, or null. */
  obstacle(): string | null;
  /** The message that brings this worker up to date. */
  joining(worker: number, thread: number): ThreadServe;
  /** The pipes of the threads that take connections have changed. */
  changed(pipes: readonly HandlePipe[]): void;
  message(thread: number, message: ToSupervisor, reply: (order: ThreadOrder) => void): void;
  failed(thread: number, text: string): void;
  log(level: "verbose" | "warning", text: string): void;
};

type Member = {
  readonly id: number;
  readonly spawnedMs: number;
  readonly worker: Worker;
  readonly hub: HandleHub | null;
  pipe: HandlePipe | null;
  /** -1 until the worker is told to serve. */
  thread: number;
  /** `connected`: the worker has joined the bus, and receives everything published from then on. */
  state: "starting" | "connected" | "joining" | "serving" | "leaving" | "gone";
};

export class Workers {
  private readonly host: WorkersHost;
  private members: Member[] = [];
  private lastId = 0;
  private phase: "starting" | "running" | "ending" = "starting";
  private wait: { readonly states: Member["state"][]; readonly next: () => void } | null = null;
  private growFromMs = 0;
  private shrinkFromMs = 0;
  private hasWarned = false;

  constructor(host: WorkersHost) {
    this.host = host;
  }

  private inState(...states: Member["state"][]): Member[] {
    return this.members.filter(({ state }) => states.includes(state));
  }

  /** The pipes by thread number, up to the first thread that is not serving. */
  get pipes(): HandlePipe[] {
    return this.inState("serving")
      .sort((a, b) => a.thread - b.thread)
      .filter(({ thread }, index) => thread === index)
      .flatMap(({ pipe }) => pipe ?? []);
  }

  /**
   * True if a thread is starting, or if `growTo` would start one, possibly to replace a leaving
   * thread.
   */
  get mayGrow(): boolean {
    if (this.inState("starting", "connected", "joining", "leaving").length > 0) return true;
    return this.members.length < this.host.start.shared.threads && this.mayStart;
  }

  private get mayStart(): boolean {
    return this.phase === "running" && this.host.nowMs() >= this.growFromMs;
  }

  /** Starts the first threads. Throws the system's error. */
  start(count: number): void {
    for (let thread = 0; thread < count; thread++) this.spawn();
  }

  /** Calls `done` when the first threads serve. */
  serve(message: (thread: number) => ThreadServe, done: () => void): void {
    if (this.phase !== "starting") return;
    this.whenNone(["starting"], () => {
      for (const [thread, member] of this.members.entries()) this.join(member, message(thread));
      this.whenNone(["joining"], () => {
        this.phase = "running";
        done();
      });
    });
  }

  /** Calls `next` once no worker is in any of `states`. Replaces any earlier wait. */
  private whenNone(states: Member["state"][], next: () => void): void {
    this.wait = { states, next };
    this.checkWait();
  }

  private checkWait(): void {
    const { wait } = this;
    if (wait === null || this.inState(...wait.states).length > 0) return;
    this.wait = null;
    wait.next();
  }

  order(thread: number, order: ThreadOrder): void {
    this.members.find((member) => member.thread === thread)?.worker.postMessage(order);
  }

  /** Starts threads until every thread number below `wanted` is running or starting. */
  growTo(wanted: number): void {
    const { host } = this;
    for (const member of this.inState("starting")) {
      if (this.phase === "running" && host.nowMs() - member.spawnedMs > START_MS)
        this.failed(member, `a thread has not connected in ${START_MS / 1000} s`);
    }
    const most = Math.min(wanted, host.start.shared.threads);
    const hasRoom = (): boolean =>
      this.members.length < host.start.shared.threads &&
      this.members.filter(({ thread }) => thread < most).length < most;
    while (hasRoom() && this.mayStart) this.grow();
  }

  private grow(): void {
    const obstacle = this.host.obstacle();
    try {
      if (obstacle === null) this.spawn();
      else this.notStarted(obstacle);
    } catch (error) {
      this.notStarted(errorText(error));
    }
  }

  private notStarted(reason: string): void {
    const { host } = this;
    const text = `Going on with ${host.loads.running} threads, as no more can start: ${reason}`;
    host.log(this.hasWarned ? "verbose" : "warning", text);
    this.hasWarned = true;
    this.growFromMs = host.nowMs() + GROW_PAUSE_MS;
  }

  /** Asks a thread to end, unless another is joining or leaving. */
  retire(thread: number): void {
    const { host, members } = this;
    assert(thread > 0, "the first thread keeps the journal");
    if (this.phase !== "running" || host.nowMs() < this.shrinkFromMs) return;
    const member = members.find((one) => one.thread === thread);
    if (this.inState("serving").length < members.length || member?.pipe?.isIdle !== true) return;
    this.advance(member, "leaving");
    host.changed(this.pipes);
    member.worker.postMessage({ kind: "retire" } satisfies ThreadOrder);
  }

  private spawn(): void {
    const { ports, start } = this.host;
    const id = ++this.lastId;
    const hub = ports === null ? new HandleHub((pipe) => this.connected(member, pipe)) : null;
    const workerData: ThreadStart = {
      ...start,
      worker: id,
      clients: hub?.ticket ?? ports!.clients,
    };
    const resourceLimits = {
      codeRangeSizeMb: THREAD_CODE_MB,
      maxYoungGenerationSizeMb: THREAD_YOUNG_MB,
      stackSizeMb: THREAD_STACK_MB,
    };
    const transferList = ports ? [ports.bus, ports.clients.port, ports.clients.relays.port] : [];
    // Turn off `trackUnmanagedFds`, or an exiting thread would close the AOF that others write to.
    const options = { workerData, resourceLimits, transferList, trackUnmanagedFds: false };
    let worker: Worker;
    try {
      worker = new Worker(new URL(start.url), options);
    } catch (error) {
      hub?.close();
      throw error;
    }
    const state = hub === null ? "connected" : "starting";
    const member: Member = {
      id,
      spawnedMs: this.host.nowMs(),
      worker,
      hub,
      pipe: null,
      thread: -1,
      state,
    };
    this.members.push(member);
    worker.on("message", (message: ToSupervisor) => this.message(member, message));
    worker.on("error", (error) => this.failed(member, errorText(error)));
    worker.on("exit", (status) => this.exited(member, status));
  }

  private connected(member: Member, pipe: HandlePipe): void {
    member.pipe = pipe;
    this.advance(member, "connected");
  }

  private advance(member: Member, state: Member["state"]): void {
    const { host } = this;
    member.state = state;
    if (state === "gone") {
      this.members = this.members.filter((other) => other !== member);
      member.hub?.close();
      member.pipe?.close();
    }
    if (this.phase !== "running") {
      this.checkWait();
      return;
    }
    host.loads.threads = this.inState("serving").map(({ thread }) => thread);
    const [next] = this.inState("connected");
    if (next === undefined || this.inState("joining", "leaving").length > 0) return;
    const obstacle = host.obstacle();
    if (obstacle === null) this.join(next, host.joining(next.id, host.loads.contiguous));
    else this.failed(next, obstacle);
  }

  private join(member: Member, message: ThreadServe): void {
    member.thread = message.thread;
    member.state = "joining";
    member.worker.postMessage(message);
  }

  private message(member: Member, message: ToSupervisor): void {
    const { host } = this;
    if (message.kind === "failed") {
      this.failed(member, message.reason);
      return;
    }
    if (message.kind === "ended") {
      this.exited(member, 0);
      return;
    }
    if (message.kind === "session") {
      this.order(destinationOf(message.snapshot.ticket), message);
      return;
    }
    host.message(member.thread, message, (order) => member.worker.postMessage(order));
    if (message.kind !== "serving" && message.kind !== "staying") return;
    if (message.kind === "staying") this.shrinkFromMs = host.nowMs() + SHRINK_PAUSE_MS;
    this.advance(member, "serving");
    if (this.phase !== "running") return;
    host.changed(this.pipes);
    if (message.kind === "serving") host.log("verbose", `Thread ${member.thread} has started`);
  }

  private failed(member: Member, text: string): void {
    const { state } = member;
    if (state === "gone") return;
    const hasServed = state === "serving" || state === "leaving";
    if (hasServed || this.phase === "starting") {
      this.host.failed(Math.max(member.thread, 0), text);
      return;
    }
    if (this.phase === "running") this.notStarted(text);
    void member.worker.terminate();
    this.advance(member, "gone");
  }

  private exited(member: Member, status: number): void {
    const isExpected = status === 0 && (this.phase === "ending" || member.state === "leaving");
    if (!isExpected) {
      this.failed(member, "it ended unexpectedly");
      return;
    }
    if (this.phase === "running") this.host.log("verbose", `Thread ${member.thread} has ended`);
    this.advance(member, "gone");
  }

  /** Call when startup has failed. */
  abandon(): void {
    this.phase = "ending";
    this.wait = null;
    for (const { hub } of this.members) hub?.close();
  }

  /** Calls `done` when the threads have answered their last requests and ended. */
  end(done: () => void): void {
    this.phase = "ending";
    for (const { worker } of this.members)
      worker.postMessage({ kind: "end" } satisfies ThreadOrder);
    this.whenNone(["joining", "serving", "leaving"], done);
  }
}

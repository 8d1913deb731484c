/**
 * A group of threads without files or ports, for tests of the server itself, stepped by the
 * owner of the host. Nothing here waits: between steps nobody holds a lock, so a lock that is
 * found taken is a fault, and waiting for one is an assertion.
 *
 * A doorbell, whatever is to happen "soon", and a timer whose time has come is a task; tasks run in
 * `step`, in the order that `pick` chooses, so that a seed decides how threads interleave.
 */
import { assert } from "../../base/assert.ts";
import { Config } from "../../config/config.ts";
import type { Link } from "../../env/env.ts";
import { systemWorld } from "../../env/world.ts";
import type { Waiting } from "../../memory/lock.ts";
import type { MakePersistence } from "../persistence.ts";
import { withoutReplication } from "../replication.ts";
import type { MakeScripts } from "../scripts.ts";
import type { ClientSession } from "../session/client-session.ts";
import { LISTEN } from "./asks.ts";
import type { ServerThread } from "./server-thread.ts";
import type { SharedState } from "./shared-state.ts";
import { type GroupOptions, ThreadGroup } from "./thread-group.ts";

export type InlineOptions = GroupOptions & {
  /** Which of `n` waiting tasks runs next. */
  pick(n: number): number;
  makeScripts: MakeScripts;
  /** How to wait for locks that whoever owns the host has taken itself. */
  waiting?: Waiting;
  log(level: string, text: string): void;
};

const NO_DISK = "there is no disk";
export const withoutDisk: MakePersistence = ({ soon }) => ({
  load: () => assert(false, NO_DISK),
  save: (done) => soon(() => done(NO_DISK)),
  rewriteLog: () => {},
  flushed: () => {},
  reload: (_saves, _empties, done) => soon(() => done(NO_DISK)),
  tick: () => {},
  attach: () => {},
  attached: () => ({ ring: null, thread: 0 }),
  isFlushing: false,
  syncLog: (done) => done(null),
  rung: () => {},
  prepareEnd: ({ forces, saves }, done) =>
    soon(() => done(saves === "save" && !forces ? NO_DISK : null)),
});

type Task = { run: () => void };
type Timer = { dueMs: number; task: Task };

export class InlineHost {
  readonly servers: ServerThread[];
  readonly shared: SharedState;
  isShutDown = false;
  private readonly options: InlineOptions;
  private readonly tasks: Task[] = [];
  /** By ascending time. */
  private timers: Timer[] = [];

  constructor(options: InlineOptions) {
    this.options = options;
    const { clock, log, makeScripts } = options;
    const config = new Config(options.config.host);
    config.apply(options.config.changes());
    const group = new ThreadGroup(
      { ...options, config },
      {
        log,
        rooms: { makeScripts, makePersistence: withoutDisk, makeReplication: withoutReplication },
        devices: systemWorld(0),
        waiting: options.waiting ?? {
          wait: () => assert(false, "a lock was waited for in the inline host"),
          now: () => clock.monotonicMs(),
        },
        soon: (run) => this.tasks.push({ run }),
        after: (ms, run) => this.after(ms, { run }),
        sleep: () => {},
        shutdown: () => {
          this.isShutDown = true;
        },
      },
    );
    this.servers = group.servers;
    this.shared = group.shared;
    group.decider.answerer.on(LISTEN, (_place, done) => done(null));
    group.decider.open(null, { port: options.facts.tcpPort, busPort: 0 });
  }

  private after(ms: number, task: Task): () => void {
    const timer = { dueMs: this.options.clock.monotonicMs() + ms, task };
    this.timers.push(timer);
    this.timers.sort((a, b) => a.dueMs - b.dueMs);
    return () => {
      this.timers = this.timers.filter((other) => other !== timer);
      const at = this.tasks.indexOf(task);
      if (at >= 0) this.tasks.splice(at, 1);
    };
  }

  /** Runs one waiting task. False if there is none. */
  step(): boolean {
    const nowMs = this.options.clock.monotonicMs();
    while (this.timers[0] !== undefined && this.timers[0].dueMs <= nowMs) {
      this.tasks.push((this.timers.shift() as Timer).task);
    }
    if (this.tasks.length === 0) return false;
    const [task] = this.tasks.splice(this.options.pick(this.tasks.length), 1);
    task?.run();
    return true;
  }

  /** Runs tasks until none is left. */
  settle(): void {
    while (this.step());
  }

  /** Connects a link to one thread; null if the server refused it. */
  connect(thread: number, link: Link, owner = -1): ClientSession | null {
    return this.servers[thread]!.connect(link, owner, false);
  }
}

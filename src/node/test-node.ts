/**
 * A whole node on a disk in memory, stepped by a test. It has no ports and does no housekeeping of
 * its own. Between steps nobody holds a lock, so waiting for one is an assertion.
 *
 * A doorbell, whatever is to happen soon, and a timer that is due are tasks. They run in `step`, in
 * the order that `pick` chooses, so that a seed decides how threads interleave.
 */
import { assert, enableVerifying } from "../base/assert.ts";
import type { Container } from "../base/memory-budget.ts";
import type { CommandTable } from "../commands/core/table.ts";
import { Config } from "../config/config.ts";
import type { Clock, Link, RandomSource } from "../env/env.ts";
import { MemoryDisk, type MemoryFile } from "../env/files/memory-disk.ts";
import type { World } from "../env/world.ts";
import type { Waiting } from "../memory/lock.ts";
import type { ClientSession } from "../server/session/client-session.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import type { SharedState } from "../server/threads/shared-state.ts";
import type { TopologyNode } from "../topology/slot-map.ts";
import { InlineNode } from "./inline-node.ts";

enableVerifying();

export type SteppedOptions = {
  readonly commands: CommandTable;
  readonly config: Config;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly checked: boolean;
  readonly isOld?: boolean;
  readonly container?: Container | undefined;
  readonly owners?: readonly TopologyNode[] | null;
  /** Which of `n` waiting tasks runs next. */
  pick(n: number): number;
  /** How to wait for locks that the test itself has taken. */
  readonly waiting?: Waiting;
  log(level: string, text: string): void;
};

const PROCESS = { processId: 4711, nodeVersion: "20.0.0", os: "Linux", executable: "/zerohop" };

type Task = { run: () => void };
type Timer = { dueMs: number; task: Task };

class FillingDisk extends MemoryDisk {
  isFull = false;

  protected override append(file: MemoryFile, bytes: Uint8Array): string | null {
    return this.isFull ? "No space left on device" : super.append(file, bytes);
  }
}

export class SteppedNode {
  readonly servers: readonly ServerThread[];
  readonly shared: SharedState;
  readonly disk: FillingDisk = new FillingDisk();
  isShutDown = false;
  private readonly options: SteppedOptions;
  private readonly tasks: Task[] = [];
  /** By ascending time. */
  private timers: Timer[] = [];

  constructor(options: SteppedOptions) {
    this.options = options;
    const { clock, owners = null } = options;
    const config = new Config(options.config.host);
    config.apply(options.config.changes());
    const waiting = options.waiting ?? {
      wait: () => assert(false, "a stepped node waited for a lock"),
      now: () => clock.monotonicMs(),
    };
    const node = new InlineNode({
      ...options,
      config,
      host: "127.0.0.1",
      world: this.world(),
      process: PROCESS,
      stepped: { waiting, owners },
      sleep: () => {},
      ready: (problem) => assert(problem === null, "an empty disk could not be loaded"),
      ended: () => {
        this.isShutDown = true;
      },
    });
    this.servers = node.servers;
    this.shared = node.shared;
    this.settle();
  }

  private world(): World {
    const { clock, container, random } = this.options;
    const { disk } = this;
    const soon = (run: () => void): void => void this.tasks.push({ run });
    return {
      clock,
      container,
      random,
      soon,
      disk: disk.view(soon),
      lockedDisk: disk.view((run) => run()),
      timers: {
        after: (ms, run) => this.after(ms, { run }),
        every: () => {
          throw new Error("a node builds its intervals on `after`");
        },
      },
      network: {
        listen: ({ port }) => ({ port, close: () => {} }),
        connect: (_place, opened) => this.after(0, { run: () => opened(null, true) }),
      },
    };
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

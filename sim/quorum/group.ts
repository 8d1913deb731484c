/** Whole servers that form a quorum, on a virtual clock, network and disk. */

import type { Random } from "../../src/base/random.ts";
import type { LinkHandler } from "../../src/env/env.ts";
import { collectGarbage } from "../../src/env/system.ts";
import { TakingLink } from "../../src/env/test-link.ts";
import type { InlineNode } from "../../src/node/inline-node.ts";
import { requestBytes } from "../../src/protocol/request.ts";
import type { MemoryNetwork } from "../../src/testing/machine/memory-network.ts";
import type { Scheduler } from "../../src/testing/machine/scheduler.ts";
import type { FaultyDisk } from "../nodes/disk.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

export type Directives = Record<string, string>;

export const DOWN_AFTER_MS = 500;
const COMMON: Directives = {
  maxclients: "64",
  "memory-chunk": String(16 << 20),
  save: "",
  "repl-ping-replica-period": "10",
  "repl-timeout": "60",
  "quorum-heartbeat-ms": "50",
  "quorum-down-after-ms": String(DOWN_AFTER_MS),
  "quorum-election-timeout-ms": "300",
};

/** A connection without a network: a command runs at the very moment at which it is sent. */
export class Caller extends TakingLink {
  isClosed = false;
  private readonly handler: LinkHandler;
  private received = "";

  constructor(node: InlineNode, isPausable = true) {
    super();
    const session = node.servers[0]!.connect(this, -1, false)!;
    session.isPausable = isPausable;
    this.handler = session;
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    this.received += Buffer.from(source.subarray(start, end)).toString("latin1");
    return true;
  }

  override destroy(): void {
    this.isClosed = true;
  }

  /** Returns the reply, or "" if it comes later. */
  send(line: string): string {
    const bytes = requestBytes(line.split(" "));
    this.handler.onData(bytes, bytes.length);
    return this.take();
  }

  /** What has come since the last call, on one line and without the lengths of bulk strings. */
  take(): string {
    const text = this.received.replaceAll("$0\r\n", '""').replace(/\$\d+\r\n/g, "");
    this.received = "";
    return text.trimEnd().replaceAll("\r\n", " ");
  }

  close(): void {
    this.handler.onClose();
  }
}

export class Box {
  /** Also the member's id. */
  readonly host: string;
  readonly directives: Directives = {};
  state: "down" | "running" | "stopped" | "asleep" = "down";
  private readonly server: SimServer;
  private readonly group: Group;
  private sleptMs = 0;
  private stoppedMs = 0;

  constructor(group: Group, host: string) {
    const { random, time } = group.stage;
    const rate = 0.98 + random.below(41) / 1000;
    const monotonicMs = (): number => (time.nowMs - this.sleptMs) * rate;
    this.group = group;
    this.host = host;
    this.server = new SimServer(group.stage, 0, {}, 1, { host, monotonicMs, checked: false });
    // DEBUG SLEEP stands for a process that is stopped in the middle of a turn.
    this.server.duringSleep = (ms) => void (time.nowMs += ms);
  }

  get disk(): FaultyDisk {
    return this.server.disk;
  }

  get node(): InlineNode {
    return this.server.node!;
  }

  start(): void {
    const { group, host, server } = this;
    const peers = group.boxes.map((box) => `${box.host}@${box.host}:${PORT}`).join();
    const membership = { "quorum-node-id": host, "quorum-peers": peers };
    server.directives = { ...COMMON, ...membership, ...this.directives };
    server.start();
    this.state = "running";
  }

  /** Its connections close as after a crash, and its files lose what was not synced. */
  kill(): void {
    this.server.kill(true);
    for (const file of this.disk.files.values()) file.truncate(file.synced);
    this.state = "down";
  }

  /** The monotonic clock of a machine that is asleep stands still. */
  suspend(state: "stopped" | "asleep"): void {
    this.server.pause();
    this.state = state;
    this.stoppedMs = this.group.scheduler.nowMs;
  }

  /** `first` runs before the member has had any timer or message. */
  wake(first: () => void = () => {}): void {
    if (this.state === "asleep") this.sleptMs += this.group.scheduler.nowMs - this.stoppedMs;
    this.state = "running";
    first();
    this.server.resume();
  }

  /** The immediate reply on a connection of its own; a command that would wait is dropped. */
  say(line: string): string {
    const caller = new Caller(this.node);
    const reply = caller.send(line);
    caller.close();
    return reply;
  }
}

export class Group {
  readonly stage: Stage;
  readonly scheduler: Scheduler;
  readonly network: MemoryNetwork;
  readonly random: Random;
  readonly boxes: readonly Box[];
  /** Each ends one cut. */
  private readonly repairs: (() => void)[] = [];

  constructor(seed: number, ids: readonly string[], directives: Directives = {}) {
    // V8 does not count the shared memory of dead nodes, so it would not collect them in time.
    if (process.memoryUsage.rss() > 2 ** 30) collectGarbage();
    this.stage = new Stage(`quorum ${seed}`);
    this.scheduler = this.stage.time;
    this.network = this.stage.network;
    this.random = this.stage.random;
    this.boxes = ids.map((id) => new Box(this, id));
    for (const box of this.boxes) Object.assign(box.directives, directives);
    this.network.delayMs = () => 0.1 + this.random.float();
  }

  get running(): Box[] {
    return this.boxes.filter(({ state }) => state === "running");
  }

  note(event: string): void {
    this.stage.note(event);
  }

  /** Nothing passes from one to the other; the other direction stays as it is. */
  cut(from: string, to: string): void {
    this.repairs.push(this.stage.cut((a, b) => a.host === from && b.host === to));
  }

  repairNetwork(): void {
    for (const repair of this.repairs.splice(0)) repair();
  }

  /** Runs a test, and adds the last events to its failure. */
  explain(name: string, run: () => void): void {
    try {
      run();
    } catch (error) {
      throw new Error(
        `${name}: ${(error as Error).stack}\n${this.stage.events.slice(-50).join("\n")}`,
      );
    }
  }
}

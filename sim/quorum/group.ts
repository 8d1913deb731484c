/** Whole servers that form a quorum, on a virtual clock, network and disk. */

import assert from "node:assert/strict";
import { Random } from "../../src/base/random.ts";
import { serverCommands } from "../../src/commands/all.ts";
import { Config } from "../../src/config/config.ts";
import { testConfigHost } from "../../src/config/test-host.ts";
import type { Clock, LinkHandler } from "../../src/env/env.ts";
import { MemoryDisk, type MemoryFile } from "../../src/env/memory-disk.ts";
import { processFacts } from "../../src/env/process-facts.ts";
import { collectGarbage } from "../../src/env/system.ts";
import { TakingLink } from "../../src/env/test-link.ts";
import { InlineNode } from "../../src/node/inline-node.ts";
import { requestBytes } from "../../src/protocol/request.ts";
import { MemoryNetwork } from "../../src/testing/machine/memory-network.ts";
import { Scheduler } from "../../src/testing/machine/scheduler.ts";

export type Directives = Record<string, string>;

export const DOWN_AFTER_MS = 500;
const COMMON: Directives = {
  port: "6379",
  threads: "1",
  shards: "4",
  databases: "2",
  maxclients: "64",
  "memory-chunk": String(16 << 20),
  save: "",
  "protected-mode": "no",
  "enable-debug-command": "yes",
  "repl-diskless-sync-delay": "0",
  "quorum-heartbeat-ms": "50",
  "quorum-down-after-ms": String(DOWN_AFTER_MS),
  "quorum-election-timeout-ms": "300",
};
const commands = serverCommands();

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

class FillingDisk extends MemoryDisk {
  isFull = false;

  protected override append(file: MemoryFile, bytes: Uint8Array): string | null {
    return this.isFull ? "No space left on device" : super.append(file, bytes);
  }
}

export class Box {
  /** Also the member's id. */
  readonly host: string;
  readonly directives: Directives = {};
  readonly disk: FillingDisk = new FillingDisk();
  state: "down" | "running" | "stopped" | "asleep" = "down";
  node!: InlineNode;
  private readonly group: Group;
  private readonly rate: number;
  private sleptMs = 0;
  private stoppedMs = 0;

  constructor(group: Group, host: string) {
    this.group = group;
    this.host = host;
    this.rate = 0.98 + group.random.below(41) / 1000;
  }

  start(): void {
    const { disk, group, host } = this;
    const { network, random, scheduler } = group;
    const config = new Config(testConfigHost(1));
    const peers = group.boxes.map((box) => `${box.host}@${box.host}:6379`).join();
    const all = { ...COMMON, "quorum-node-id": host, "quorum-peers": peers, ...this.directives };
    config.apply(Object.entries(all).map(([name, text]) => ({ name, text })));
    this.node = new InlineNode({
      ...{ commands, config, host, process: processFacts(), checked: false },
      world: {
        network: network.of(this),
        disk: disk.view((run) => void scheduler.after(random.below(4), run)),
        lockedDisk: disk.view((run) => run()),
        clock: this.newClock(),
        random,
        timers: scheduler.timers,
        soon: (run) => void scheduler.after(0.01, run),
      },
      log: (_level, text) => group.note(`${host}: ${text}`),
      // DEBUG SLEEP stands for a process that is stopped in the middle of a turn.
      sleep: (ms) => void (scheduler.nowMs += ms),
      ready: (problem) => assert.equal(problem, null),
      ended: () => {},
    });
    this.state = "running";
  }

  /** A power cut: files lose what was not synced. */
  kill(): void {
    this.node.life.close();
    for (const file of this.disk.files.values()) file.truncate(file.synced);
    this.state = "down";
  }

  /** The monotonic clock of a machine that is asleep stands still. */
  suspend(state: "stopped" | "asleep"): void {
    this.node.life.pause();
    this.state = state;
    this.stoppedMs = this.group.scheduler.nowMs;
  }

  /** `first` runs before the member has had any timer or message. */
  wake(first: () => void = () => {}): void {
    if (this.state === "asleep") this.sleptMs += this.group.scheduler.nowMs - this.stoppedMs;
    this.state = "running";
    first();
    this.node.life.resume();
  }

  /** The immediate reply on a connection of its own; a command that would wait is dropped. */
  say(line: string): string {
    const caller = new Caller(this.node);
    const reply = caller.send(line);
    caller.close();
    return reply;
  }

  private newClock(): Clock {
    const { scheduler } = this.group;
    const wallMs = (): number => 1.8e12 + scheduler.nowMs;
    return {
      unixMs: 0,
      refresh() {
        this.unixMs = Math.floor(wallMs());
      },
      monotonicMs: () => (scheduler.nowMs - this.sleptMs) * this.rate,
      unixUsec: () => Math.floor(wallMs() * 1000),
    };
  }
}

export class Group {
  readonly scheduler: Scheduler = new Scheduler();
  readonly network: MemoryNetwork = new MemoryNetwork(this.scheduler);
  readonly random: Random;
  readonly boxes: readonly Box[];
  readonly events: string[] = [];
  private readonly cuts = new Set<string>();

  constructor(seed: number, ids: readonly string[], directives: Directives = {}) {
    // V8 does not count the shared memory of dead nodes, so it would not collect them in time.
    if (process.memoryUsage.rss() > 2 ** 30) collectGarbage();
    this.random = new Random(seed);
    this.boxes = ids.map((id) => new Box(this, id));
    for (const box of this.boxes) Object.assign(box.directives, directives);
    this.network.delayMs = () => 0.1 + this.random.float();
  }

  get running(): Box[] {
    return this.boxes.filter(({ state }) => state === "running");
  }

  note(event: string): void {
    this.events.push(`${Math.round(this.scheduler.nowMs)} ${event}`);
  }

  /** Nothing passes from one to the other; the other direction stays as it is. */
  cut(from: string, to: string): void {
    this.cuts.add(`${from} ${to}`);
    this.network.cut((a, b) => this.cuts.has(`${a.host} ${b.host}`));
  }

  mendNetwork(): void {
    this.cuts.clear();
    this.network.cut(() => false);
  }

  /** Runs a test, and adds the last events to its failure. */
  explain(name: string, run: () => void): void {
    try {
      run();
    } catch (error) {
      throw new Error(`${name}: ${(error as Error).stack}\n${this.events.slice(-50).join("\n")}`);
    }
  }
}

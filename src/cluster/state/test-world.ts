/**
 * Several nodes of a cluster in one thread, with a clock, a network and disks that a seed decides.
 *
 * Links behave like TCP: bytes arrive in order or not at all, and those that a cut holds back
 * arrive once it heals. A process that crashes closes its links; its disk keeps what was durable.
 */

import { Random } from "../../base/random.ts";
import type { Clock } from "../../env/env.ts";
import { NO_CLIENT_ADDRESS } from "../../topology/client-address.ts";
import { ClusterState } from "./cluster-state.ts";
import type { ClusterHost, ClusterSettings } from "./host.ts";
import type { BusLink, ClusterNode } from "./node.ts";
import { parseNodesConf } from "./nodes-conf.ts";
import type { Operations, Refusal } from "./operations.ts";
import { newView, restoreView } from "./restore.ts";

const TICK_MS = 100;
const START_UNIX_MS = 1_700_000_000_000;
export const NODE_TIMEOUT_MS = 2000;

/** Nodes are named in the order in which they come. */
type Name = "a" | "b" | "c" | "d" | "e" | "f" | "g" | "h" | "i";

type Event = { readonly atMs: number; readonly order: number; readonly run: () => void };

export class World {
  nowMs = 1000;
  readonly random: Random;
  readonly nodes: SimNode[] = [];
  /** "a>b": nothing gets from a to b. */
  readonly cuts: Set<string> = new Set();
  /** Part of the writes to disks that take up to one and a half seconds. */
  slowWrites = 0;
  /** Called after every event. */
  check: () => void = () => {};
  /** Called for every message that arrives. */
  onMessage: (to: SimNode, message: Uint8Array) => void = () => {};
  readonly #queue: Event[] = [];
  #order = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
  }

  add(settings: Partial<ClusterSettings> = {}): SimNode {
    const node = new SimNode(this, this.nodes.length, settings);
    this.nodes.push(node);
    node.start();
    return node;
  }

  /** For tests that know how many there are. */
  get named(): Record<Name, SimNode> {
    return Object.fromEntries(this.nodes.map((node) => [node.name, node])) as Record<Name, SimNode>;
  }

  after(ms: number, run: () => void): void {
    const event = { atMs: this.nowMs + ms, order: this.#order++, run };
    let at = this.#queue.length;
    // The last one is the next to run.
    while (at > 0 && comesBefore(this.#queue[at - 1]!, event)) at--;
    this.#queue.splice(at, 0, event);
  }

  run(ms: number): void {
    const end = this.nowMs + ms;
    while (this.#queue.length > 0 && this.#queue.at(-1)!.atMs <= end) {
      const event = this.#queue.pop()!;
      this.nowMs = event.atMs;
      event.run();
      this.check();
    }
    this.nowMs = end;
  }

  /** Runs until something holds. Returns how long that took; -1: not within the limit. */
  until(holds: () => boolean, limitMs: number): number {
    const start = this.nowMs;
    while (!holds()) {
      if (this.nowMs - start > limitMs) return -1;
      this.run(10);
    }
    return this.nowMs - start;
  }

  /** Like `until`, and throws the end of all logs if it does not hold in time. */
  mustSoon(what: string, holds: () => boolean, limitMs: number): number {
    const ms = this.until(holds, limitMs);
    if (ms < 0) this.fail(`not in ${limitMs} ms: ${what}`);
    return ms;
  }

  fail(text: string): never {
    const lines = this.nodes.flatMap(({ logged }) => logged);
    const byTime = lines.sort((a, b) => Number.parseFloat(a) - Number.parseFloat(b)).slice(-60);
    const ids = this.nodes.map((node) => `${node.name} is ${node.id}`);
    throw new Error([`at ${this.nowMs.toFixed(0)}: ${text}`, ...ids, ...byTime].join("\n"));
  }

  cut(from: SimNode, to: SimNode): void {
    this.cuts.add(`${from.name}>${to.name}`);
  }

  /** Nothing gets from one side to the other. */
  split(one: readonly SimNode[], other: readonly SimNode[]): void {
    for (const a of one) {
      for (const b of other) {
        this.cut(a, b);
        this.cut(b, a);
      }
    }
  }

  heal(): void {
    this.cuts.clear();
    for (const node of this.nodes) for (const end of node.ends) end.flush();
  }

  isCut(from: SimNode, to: SimNode): boolean {
    return this.cuts.has(`${from.name}>${to.name}`);
  }
}

function comesBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}

/** One end of a connection. */
class End implements BusLink {
  node: ClusterNode | null = null;
  readonly isInbound: boolean;
  readonly sinceMs: number;
  readonly localIp = "127.0.0.1";
  readonly remoteIp = "127.0.0.1";
  readonly owner: SimNode;
  peer!: End;
  isOpen = true;
  #lastArrivalMs = 0;
  /** What a cut holds back; null is the end of the stream. */
  #held: (Uint8Array | null)[] = [];

  constructor(owner: SimNode, isInbound: boolean) {
    this.owner = owner;
    this.isInbound = isInbound;
    this.sinceMs = owner.world.nowMs;
    owner.ends.add(this);
  }

  send(message: Uint8Array): void {
    if (this.isOpen) this.#carry(message);
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.owner.ends.delete(this);
    this.#carry(null);
  }

  #carry(message: Uint8Array | null): void {
    const { world } = this.owner;
    if (world.isCut(this.owner, this.peer.owner)) {
      this.#held.push(message);
      return;
    }
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, world.nowMs + world.random.float() * 5);
    world.after(this.#lastArrivalMs - world.nowMs, () => this.peer.#arrive(message));
  }

  #arrive(message: Uint8Array | null): void {
    if (!this.isOpen) return;
    if (message !== null) {
      this.owner.world.onMessage(this.owner, message);
      this.owner.state.receive(this, message);
      return;
    }
    this.isOpen = false;
    this.owner.ends.delete(this);
    this.owner.state.closed(this);
    this.peer.#held = [];
  }

  flush(): void {
    for (const message of this.#held.splice(0)) this.#carry(message);
  }
}

export class SimNode implements ClusterHost {
  readonly world: World;
  readonly name: string;
  readonly settings: ClusterSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly ends: Set<End> = new Set();
  state!: ClusterState;
  isRunning = false;
  /** nodes.conf as a crash leaves it. */
  disk = "";
  /** What it has said: the last vote's epoch, and the greatest that this node had as a primary. */
  diskVote = 0;
  diskClaim = 0;
  isDiskBroken = false;
  offset = 0;
  silenceMs = 0;
  /** The primary that it was told to follow. */
  follows: string | null = null;
  isPaused = false;
  readonly dropped: number[] = [];
  readonly delivered: string[] = [];
  /** Slots that clients may write here, as ordered by the state. */
  readonly served: Set<number> = new Set();
  readonly logged: string[] = [];
  #run = 0;
  #leaseEndMs = 0;
  /** How far its wall clock is off. */
  unixShiftMs = 0;

  constructor(world: World, index: number, settings: Partial<ClusterSettings>) {
    this.world = world;
    this.name = String.fromCharCode(97 + index);
    this.random = new Random(world.random.u32());
    this.settings = { ...defaults(index), ...settings };
    const clock: Clock = {
      unixMs: START_UNIX_MS,
      refresh: () => {
        clock.unixMs = START_UNIX_MS + world.nowMs + this.unixShiftMs;
      },
      monotonicMs: () => world.nowMs,
      unixUsec: () => clock.unixMs * 1000,
    };
    clock.refresh();
    this.clock = clock;
  }

  get id(): string {
    return this.state.view.myself.id;
  }

  start(): void {
    const saved = parseNodesConf(this.disk, false);
    this.isRunning = true;
    this.served.clear();
    this.#run++;
    const isNew = this.disk === "";
    if (!isNew && typeof saved === "string") throw new Error(`${saved}\n${this.disk}`);
    const view = typeof saved === "string" ? newView(this) : restoreView(this, saved);
    this.state = new ClusterState(view);
    for (let slot = 0; slot < 16384; slot++) this.#serve(slot);
    this.#tickAfter(this.world.random.float() * TICK_MS);
  }

  /** Runs an operation of CLUSTER until it is answered. Returns the error. */
  order(run: (operations: Operations) => Refusal): Refusal {
    let answer: Refusal | undefined;
    this.state.order(run, (error) => {
      answer = error;
    });
    this.world.mustSoon("an answer", () => answer !== undefined, 10_000);
    return answer!;
  }

  must(run: (operations: Operations) => Refusal): void {
    const error = this.order(run);
    if (error !== null) this.world.fail(error);
  }

  /** How it sees another node. */
  sees(other: SimNode): ClusterNode {
    const node = this.state.view.nodes.find(other.id);
    return node ?? this.world.fail(`${this.name} does not know ${other.name}`);
  }

  #tickAfter(ms: number): void {
    const run = this.#run;
    this.world.after(ms, () => {
      if (!this.isRunning || run !== this.#run) return;
      this.clock.refresh();
      this.#connect();
      this.state.tick();
      this.#tickAfter(TICK_MS);
    });
  }

  /** What the bus does: a connection to every node that has an address. */
  #connect(): void {
    const { view } = this.state;
    for (const node of view.nodes.all) {
      const target = this.world.nodes.find(({ settings }) => settings.busPort === node.busPort);
      if (node === view.myself || node.outbound !== null || !target?.isRunning) continue;
      if (this.world.isCut(this, target) || this.world.isCut(target, this)) continue;
      const [near, far] = [new End(this, false), new End(target, true)];
      near.peer = far;
      far.peer = near;
      this.state.opened(node, near);
    }
  }

  /** The process ends. What it has written but not synced is gone. */
  crash(): void {
    this.isRunning = false;
    this.#run++;
    for (const end of [...this.ends]) end.close();
  }

  newId(): string {
    return Buffer.from(this.random.bytes(20)).toString("hex");
  }

  log(_level: string, text: string): void {
    this.logged.push(`${this.world.nowMs.toFixed(0)} ${this.name}: ${text}`);
  }

  dataState(): "ready" {
    return "ready";
  }

  recovered(): void {}

  replicationOffset(): number {
    return this.offset;
  }

  offsetAnnounced(): void {}

  isReplicating(): boolean {
    const { primary } = this.state.view.myself;
    const node = this.world.nodes.find((one) => one.isRunning && one.id === primary?.id);
    // A primary that has restarted serves no sync before that.
    return node?.state.view.recovery === "done";
  }

  linkEndedMs(): number {
    return this.clock.monotonicMs() - this.silenceMs;
  }

  primarySilenceMs(): number {
    return this.silenceMs;
  }

  save(text: string, _how: unknown, done: (error: string | null) => void): void {
    const run = this.#run;
    const { random, slowWrites } = this.world;
    this.world.after(random.below(random.chance(slowWrites) ? 1500 : 20), () => {
      if (run !== this.#run) return;
      if (!this.isDiskBroken) this.#store(text);
      done(this.isDiskBroken ? "No space left on device" : null);
    });
  }

  #store(text: string): void {
    this.disk = text;
    this.diskVote = Number(/lastVoteEpoch (\d+)/.exec(text)![1]);
    const claim = / myself,master \S+ \d+ \d+ (\d+)/.exec(text);
    this.diskClaim = Math.max(this.diskClaim, Number(claim?.[1] ?? 0));
  }

  follow(primary: ClusterNode | null): void {
    this.follows = primary?.id ?? null;
  }

  leaseUntil(endMs: number): void {
    this.#leaseEndMs = endMs;
  }

  changed(slots: readonly number[]): void {
    for (const slot of slots) this.#serve(slot);
  }

  #serve(slot: number): void {
    if (this.state === undefined) return;
    const { slots, myself } = this.state.view;
    if (slots.ownerOf(slot) === myself) this.served.add(slot);
    else this.served.delete(slot);
  }

  /** Whether a client's write to this slot succeeds here. */
  accepts(slot: number): boolean {
    const { isOk, myself } = this.state.view;
    const mayWrite = isOk && myself.isPrimary && this.world.nowMs < this.#leaseEndMs;
    return this.isRunning && mayWrite && !this.isPaused && this.served.has(slot);
  }

  countKeys(_slot: number, counted: (keys: number) => void): void {
    this.#later(() => counted(0));
  }

  setKeysAside(_slots: readonly number[], then: () => void): void {
    this.#later(then);
  }

  whenRerouted(then: () => void): void {
    this.#later(then);
  }

  #later(step: () => void): void {
    const run = this.#run;
    this.world.after(0, () => run === this.#run && this.state.enter(step));
  }

  drop(slots: readonly number[]): void {
    this.dropped.push(...slots);
  }

  empty(): void {
    this.offset = 0;
  }

  pauseWrites(_forMs: number, paused: () => void): void {
    this.isPaused = true;
    const run = this.#run;
    this.world.after(1, () => {
      if (run === this.#run) paused();
    });
  }

  resumeWrites(): void {
    this.isPaused = false;
  }

  deliver(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void {
    const text = `${Buffer.from(channel)} ${Buffer.from(message)}`;
    this.delivered.push(isSharded ? `sharded ${text}` : text);
  }
}

function defaults(index: number): ClusterSettings {
  return {
    nodeTimeoutMs: NODE_TIMEOUT_MS,
    pingIntervalMs: 0,
    replicaValidityFactor: 10,
    replicaPingPeriodMs: 10_000,
    replicaTimeoutMs: 60_000,
    replicaNoFailover: false,
    failsOverOnCrash: true,
    waitsForLastWrites: true,
    isPersistent: true,
    migrationBarrier: 1,
    allowReplicaMigration: true,
    requireFullCoverage: true,
    linkBufferLimit: 0,
    tlsCluster: false,
    ip: "",
    hostname: "",
    nodename: "",
    forClients: NO_CLIENT_ADDRESS,
    tcpPort: 7000 + index,
    tlsPort: 0,
    busPort: 17000 + index,
  };
}

/**
 * Joins nodes as `redis-cli --cluster create` does; each primary gets its share of the slots. The
 * replicas follow in the order of the primaries.
 */
export function createCluster(
  world: World,
  primaries: number,
  replicas: number,
  settings: Partial<ClusterSettings> = {},
): void {
  for (let i = 0; i < primaries * (1 + replicas); i++) world.add(settings);
  const first = world.nodes[0]!;
  for (const [i, node] of world.nodes.entries()) {
    const share = 16384 / primaries;
    const slots = [Math.ceil(i * share), Math.ceil((i + 1) * share) - 1];
    if (i < primaries) node.must((run) => run.changeSlots(slots, true));
    node.must((run) => run.setConfigEpoch(i + 1));
    if (i > 0)
      node.must((run) => run.meet("127.0.0.1", first.settings.tcpPort, first.settings.busPort));
  }
  const isJoined = (node: SimNode): boolean =>
    node.state.view.nodes.all.filter(({ outbound }) => outbound !== null).length ===
    world.nodes.length - 1;
  world.mustSoon("joined", () => world.nodes.every(isJoined), 20_000);
  for (const [i, node] of world.nodes.entries()) {
    const { id } = world.nodes[i % primaries]!;
    if (i >= primaries) node.must((run) => run.replicate(id, true));
  }
  world.mustSoon("up", () => world.nodes.every(({ state }) => state.view.isOk), 20_000);
  // Everybody has heard of the replicas.
  world.run(2 * NODE_TIMEOUT_MS);
}

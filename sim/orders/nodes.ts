/**
 * The nodes of a search, as numbered states and the steps between them. A node has few distinct
 * states, so each step runs once on the real rules, and is looked up from then on.
 *
 * A disk and a count of keys answer within the step, and no timeout ends.
 */
import type { Answering } from "../../src/cluster/answers.ts";
import type { Packet } from "../../src/cluster/bus/packet.ts";
import type { ClusterState } from "../../src/cluster/state/cluster-state.ts";
import type { ClusterHost } from "../../src/cluster/state/host.ts";
import type { BusLink, ClusterNode } from "../../src/cluster/state/node.ts";
import { NO_CLIENT_ADDRESS } from "../../src/topology/client-address.ts";
import type { Rules } from "./rules.ts";
import { type Snapshot, takeSnapshot } from "./snapshot.ts";

/** The slot that moves. */
export const SLOT = 0;

export type Order = Parameters<Rules["answerTo"]>[0];

export type NodeEvent =
  | readonly ["hear", from: number, isAnswer: boolean, packet: number]
  | readonly ["ping" | "link" | "unlink" | "fail", to: number]
  | readonly ["order", order: Order, actor: number]
  | readonly ["restart" | "recover"];

/** What others can see of a node. Nodes are named by their index, and nobody by -1. */
export type Outline = {
  readonly primary: number;
  readonly epoch: number;
  readonly isRecovering: boolean;
  readonly owner: number;
  readonly isClaiming: boolean;
  readonly migratesTo: number;
  readonly isImporting: boolean;
};

export type Outcome = {
  next: number;
  readonly sent: (readonly [to: number, isAnswer: boolean, packet: number])[];
  readonly replies: (readonly [actor: number, isOk: boolean])[];
  dropsKey: boolean;
};

/** `disk` is nodes.conf. */
type Process = { state: ClusterState; clockMs: number; disk: string; isDropping: boolean };

const START_MS = 1e6;
/** Enough to order two steps. */
const STEP_MS = 1e-3;
const HIDDEN = /Ms$|^(sent|received|lag|sleeps|\$(text|changed|borders|polledEpoch))$/;
/** These matter only to a node that restarts. */
const OF_DISK = /^(disk|savedEpochs|\$(saved|isStale))$/;
const ORDERED = /^(pingSentMs|confirmedMs)$/;

export function idOf(index: number): string {
  return String(index + 1).repeat(40);
}

function indexOf(node: ClusterNode | null | undefined): number {
  return node ? Number(node.id[0]) - 1 : -1;
}

export class Nodes {
  readonly packets: Packet[] = [];
  readonly outlines: Outline[] = [];
  readonly #rules: Rules;
  readonly #restarting: ReadonlySet<number>;
  readonly #numbers = new Map<string, number>();
  readonly #states: { process: Process; snapshot: Snapshot; steps: Map<string, Outcome> }[] = [];
  /** The rest belongs to the step that is running. */
  #process!: Process;
  #outcome!: Outcome;
  #hasKey = false;
  readonly #soon: (() => void)[] = [];

  constructor(rules: Rules, restarting: ReadonlySet<number>) {
    this.#rules = rules;
    this.#restarting = restarting;
  }

  /** A node without links, which has been up long enough to serve. */
  start(index: number, disk: string): number {
    this.#process = { clockMs: START_MS - 5000, disk, isDropping: false } as Process;
    this.#boot(index);
    this.#process.clockMs = START_MS;
    for (const node of this.#process.state.view.nodes.all) node.confirmedMs = START_MS;
    return this.#finish();
  }

  step(state: number, hasKey: boolean, event: NodeEvent): Outcome {
    const { process, snapshot, steps } = this.#states[state]!;
    const name = `${hasKey} ${event[0] === "order" ? JSON.stringify(event) : event}`;
    return steps.getOrInsertComputed(name, () => {
      snapshot.restore();
      process.clockMs += STEP_MS;
      [this.#process, this.#hasKey] = [process, hasKey];
      this.#outcome = { next: -1, sent: [], replies: [], dropsKey: false };
      this.#run(event);
      this.#outcome.next = this.#finish();
      return this.#outcome;
    });
  }

  #run(event: NodeEvent): void {
    const { state } = this.#process;
    const { view } = state;
    const peer = (index: number): ClusterNode => view.nodes.find(idOf(index))!;
    switch (event[0]) {
      case "hear": {
        const from = peer(event[1]);
        const link = event[2] ? from.outbound! : (from.inbound ??= this.#link(from, true));
        state.receive(link, this.packets[event[3]] as unknown as Uint8Array);
        return;
      }
      case "ping":
        state.busSender.ping(peer(event[1]).outbound!, "ping");
        return;
      case "link":
        state.enter(() => (peer(event[1]).outbound = this.#link(peer(event[1]), false)));
        return;
      case "unlink":
        state.enter(() => Object.assign(peer(event[1]), { inbound: null, outbound: null }));
        return;
      case "fail":
        state.enter(() => state.failures.markFailed(peer(event[1]), ""));
        return;
      case "order":
        this.#rules.answerTo(event[1], this.#answering(state, event[2]));
        return;
      case "restart":
        this.#boot(indexOf(view.myself));
        return;
      case "recover":
        state.enter(() => (view.recovery = "done"));
    }
  }

  #answering(state: ClusterState, actor: number): Answering {
    const parts: Pick<Answering, "state" | "count" | "settled" | "done"> = {
      state,
      count: (_slot, counted) => this.#soon.push(() => counted(Number(this.#hasKey))),
      settled: (then) => this.#soon.push(then),
      done: ({ kind }) => this.#outcome.replies.push([actor, kind !== "error"]),
    };
    return parts as Answering;
  }

  #boot(index: number): void {
    const { ClusterState, parseNodesConf, restoreView } = this.#rules;
    const saved = parseNodesConf(this.#process.disk, false);
    if (typeof saved === "string") throw new Error(saved);
    this.#process.state = new ClusterState(restoreView(this.#host(index), saved));
  }

  #link(node: ClusterNode, isInbound: boolean): BusLink {
    const send = (message: Uint8Array): void => {
      const { body, header } = message as unknown as Packet;
      const packet = {
        header: { ...header, isDown: false },
        body: "gossip" in body ? { ...body, gossip: [] } : body,
      };
      const number = this.#numbers.getOrInsertComputed(
        JSON.stringify(packet),
        () => this.packets.push(packet) - 1,
      );
      this.#outcome.sent.push([indexOf(node), isInbound, number]);
    };
    return { node, isInbound, sinceMs: 0, localIp: "", remoteIp: "", send, close() {} };
  }

  #host(index: number): ClusterHost {
    const later = (step: () => void): void =>
      void this.#soon.push(() => this.#process.state.enter(step));
    const nothing = (): void => {};
    const host: ClusterHost = {
      settings: {
        ...{ nodeTimeoutMs: 15_000, pingIntervalMs: 0, replicaValidityFactor: 0 },
        ...{ replicaPingPeriodMs: 10_000, replicaTimeoutMs: 60_000, replicaNoFailover: false },
        ...{ waitsForLastWrites: true, isPersistent: true, failsOverOnCrash: true },
        ...{ migrationBarrier: 1, allowReplicaMigration: true, requireFullCoverage: true },
        ...{ linkBufferLimit: 0, tlsCluster: false, forClients: NO_CLIENT_ADDRESS },
        ...{ ip: "127.0.0.1", hostname: "", nodename: "" },
        ...{ tcpPort: 7000 + index, tlsPort: 0, busPort: 17_000 + index },
      },
      clock: {
        unixMs: 0,
        refresh: nothing,
        monotonicMs: () => this.#process.clockMs,
        unixUsec: () => this.#process.clockMs * 1000,
      },
      random: { below: () => 0, u32: () => 0, float: () => 0 } as ClusterHost["random"],
      ...{ log: nothing, recovered: nothing, offsetAnnounced: nothing, follow: nothing },
      ...{ leaseUntil: nothing, changed: nothing, empty: nothing },
      ...{ pauseWrites: nothing, resumeWrites: nothing, deliver: nothing },
      ...{ replicationOffset: () => 0, primarySilenceMs: () => 0, linkEndedMs: () => 0 },
      newId: () => "f".repeat(40),
      dataState: () => "ready",
      isReplicating: () => true,
      save: (text, _how, done) => {
        this.#process.disk = text.replace(
          / -?\d+ -?\d+ (\d+) (dis)?connected/g,
          " 0 0 $1 connected",
        );
        this.#soon.push(() => done(null));
      },
      whenRerouted: (then) => this.#soon.push(then),
      countKeys: (_slot, counted) => later(() => counted(Number(this.#hasKey))),
      // A key that is only in a file counts as lost.
      setKeysAside: (_slots, then) => later(then),
      drop: (slots) => {
        this.#process.isDropping ||= slots.includes(SLOT);
        this.#process.state.view.noteOutdated(slots);
      },
    };
    return Object.freeze(host);
  }

  /** Ends a step, and returns the number of the node's state. */
  #finish(): number {
    const process = this.#process;
    while (this.#soon.length > 0) this.#soon.shift()!();
    const { moveNotices, view } = process.state;
    const { myself, slots, unheardEpochMs } = view;
    // As in `ClusterMember`, keys go once the replicas know, unless the slot is back.
    const isBack = myself.isReplica || myself.hasSlot(SLOT) || slots.importing.has(SLOT);
    if (isBack) view.outdated.delete([SLOT]);
    if (process.isDropping && !moveNotices.isAwaited) {
      this.#outcome.dropsKey = myself.isPrimary && !myself.hasSlot(SLOT);
      process.isDropping = false;
    }
    const mayRestart = this.#restarting.has(indexOf(myself));
    const snapshot = takeSnapshot(process, (name, value) => {
      if (name === "unheardEpochMs" || name === "heardMs") return Boolean(value);
      if (ORDERED.test(name)) return value === 0 ? "" : Number(value) > (unheardEpochMs ?? 0);
      return HIDDEN.test(name) || (!mayRestart && OF_DISK.test(name)) ? "" : value;
    });
    return this.#numbers.getOrInsertComputed(snapshot.fingerprint, () => {
      this.outlines.push({
        primary: indexOf(myself.primary),
        epoch: myself.configEpoch,
        isRecovering: view.recovery !== "done",
        owner: indexOf(slots.ownerOf(SLOT)),
        isClaiming: myself.hasSlot(SLOT) && !slots.isFree(SLOT),
        migratesTo: indexOf(slots.migrating.get(SLOT)),
        isImporting: slots.importing.has(SLOT),
      });
      return this.#states.push({ process, snapshot, steps: new Map() }) - 1;
    });
  }
}

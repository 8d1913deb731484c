/**
 * TCP between machines that share a thread. A link keeps its order and loses nothing: bytes that
 * meet a cut wait for its end, as retransmitted ones do, and the sender notices only the silence.
 */

import type { Link, LinkHandler } from "../../env/env.ts";
import type { MemoryDescriptors } from "../../env/files/memory-descriptors.ts";
import type { Endpoint, Network } from "../../env/network.ts";
import type { Scheduler } from "./scheduler.ts";

/** Bytes that the systems at both ends buffer. Beyond it a write is pending. */
const WINDOW_BYTES = 256 << 10;
const READ_BYTES = 64 << 10;
const FIRST_PORT = 32_768;

/** Cuts go by the identity of these objects, so machines may share an address. */
export type Machine = { readonly host: string };

/** A fault of some connections only. They still open, as when a login fails or gets no answer. */
export type LinkFault = {
  readonly effect: "reset" | "silence";
  /** It is asked about both ends of a connection. */
  strikes(link: MemoryLink): boolean;
};

type Port = { readonly machine: Machine; accepted: ((link: Link) => LinkHandler | null) | null };
type Segment = Uint8Array | "fin" | "reset";

export class MemoryNetwork {
  readonly scheduler: Scheduler;
  readonly links: Set<MemoryLink> = new Set();
  /** Null if its links cannot be lent. */
  descriptors: MemoryDescriptors | null = null;
  /** How long the next delivery takes. */
  delayMs: () => number = () => 0;
  /** How many of the bytes that wait the next read gets. */
  readBytes: (waiting: number) => number = (waiting) => waiting;
  /** A firewall that rejects new connections, as a port does on which nobody listens. */
  isRefused: (from: Machine, to: Machine) => boolean = () => false;
  private isCut: (from: Machine, to: Machine) => boolean = () => false;
  /** Every endpoint that was ever listened on. */
  private readonly ports: Map<string, Port> = new Map();
  private readonly stalled: Set<() => void> = new Set();
  private readonly faults: Set<LinkFault> = new Set();
  private lastPort = 0;

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  /** From now on nothing passes in the directions for which `isCut` is true. */
  cut(isCut: (from: Machine, to: Machine) => boolean): void {
    this.isCut = isCut;
    for (const retry of this.stalled) this.scheduler.after(this.delayMs(), retry);
    this.stalled.clear();
  }

  /** Returns the function that ends the fault. */
  addFault(fault: LinkFault): () => void {
    this.faults.add(fault);
    for (const link of this.links) if (this.suffers(link, "reset")) link.reset();
    return () => {
      this.faults.delete(fault);
      this.cut(this.isCut);
    };
  }

  private suffers(link: MemoryLink | undefined, effect: LinkFault["effect"]): boolean {
    if (link === undefined || this.faults.size === 0) return false;
    return [...this.faults].some(
      (fault) => fault.effect === effect && (fault.strikes(link) || fault.strikes(link.peer)),
    );
  }

  /** Calls `arrived` when a packet has made its way. */
  carry(from: Machine, to: Machine, arrived: () => void, link?: MemoryLink): void {
    const attempt = (): void => {
      if (this.isCut(from, to) || this.suffers(link, "silence")) this.stalled.add(attempt);
      else arrived();
    };
    this.scheduler.after(this.delayMs(), attempt);
  }

  knows({ host, port }: Endpoint): boolean {
    return this.ports.has(`${host}:${port}`);
  }

  /** The network as one machine sees it. */
  of(machine: Machine): Network {
    return {
      listen: (endpoint, accepted) => {
        const port = endpoint.port || this.freePort();
        const entry: Port = { machine, accepted };
        this.ports.set(`${endpoint.host}:${port}`, entry);
        return {
          port,
          close() {
            entry.accepted = null;
          },
        };
      },
      connect: (endpoint, opened) =>
        this.connect(machine, `${endpoint.host}:${endpoint.port}`, opened),
    };
  }

  private freePort(): number {
    return FIRST_PORT + (this.lastPort++ % FIRST_PORT);
  }

  private connect(
    from: Machine,
    address: string,
    opened: Parameters<Network["connect"]>[1],
  ): () => void {
    const to = this.ports.get(address)?.machine ?? from;
    let isWanted = true;
    const answered = (): void => {
      if (!isWanted) return;
      const accepted = this.ports.get(address)?.accepted;
      if (!accepted || this.isRefused(from, to)) {
        opened(null, true);
        return;
      }
      const source = `${from.host}:${this.freePort()}`;
      const near = new MemoryLink(this, from, source, address);
      const far = new MemoryLink(this, this.ports.get(address)!.machine, address, source);
      near.peer = far;
      far.peer = near;
      far.start(accepted(far));
      near.start(opened(near, false));
      if (this.suffers(near, "reset")) for (const end of [near, far]) end.reset();
    };
    this.carry(from, to, () => this.carry(to, from, answered));
    return () => {
      isWanted = false;
    };
  }
}

/** One end of a connection. */
export class MemoryLink implements Link {
  readonly machine: Machine;
  readonly local: string;
  readonly remote: string;
  readonly descriptor: number = -1;
  peer!: MemoryLink;
  private readonly network: MemoryNetwork;
  private handler: LinkHandler | null = null;
  /** Written here, and not read by the peer yet. */
  private segments: Segment[] = [];
  private bytes = 0;
  private isCarrying = false;
  private loan: { readonly descriptor: number; recall(): void } | null = null;
  private phase: "reading" | "paused" | "closed" = "reading";

  constructor(network: MemoryNetwork, machine: Machine, local: string, remote: string) {
    this.network = network;
    this.machine = machine;
    this.local = local;
    this.remote = remote;
    network.links.add(this);
  }

  start(handler: LinkHandler | null): void {
    this.handler = handler;
    if (handler === null) this.destroy();
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    if (this.phase === "closed" || start === end) return true;
    this.loan?.recall();
    this.sendBytes(source.subarray(start, end));
    return this.pending() === 0;
  }

  private sendBytes(bytes: Uint8Array): void {
    this.bytes += bytes.length;
    this.send(new Uint8Array(bytes));
  }

  lend(recall: () => void): number {
    const { descriptors } = this.network;
    if (descriptors === null || this.phase === "closed" || this.pending() > 0) return -1;
    const writeNow = (source: Uint8Array, start: number, end: number): number => {
      const length = Math.min(end - start, WINDOW_BYTES - this.bytes);
      if (length > 0) this.sendBytes(source.subarray(start, start + length));
      return length;
    };
    this.loan = { descriptor: this.loan?.descriptor ?? descriptors.open({ writeNow }), recall };
    return this.loan.descriptor;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.write(chunk, 0, chunk.length);
    done();
  }

  pending(): number {
    return Math.max(0, this.bytes - WINDOW_BYTES);
  }

  unsent(): number {
    return this.pending();
  }

  pause(): void {
    if (this.phase === "reading") this.phase = "paused";
  }

  resume(): void {
    if (this.phase !== "paused") return;
    this.phase = "reading";
    this.peer.carry();
  }

  end(): void {
    if (this.close()) this.send("fin");
  }

  /** What the system has not taken yet is lost. */
  destroy(): void {
    if (this.phase === "closed") return;
    for (let lost = this.pending(); lost > 0; lost = this.pending()) {
      const last = this.segments.pop() as Uint8Array;
      if (last.length > lost) this.segments.push(last.subarray(0, last.length - lost));
      this.bytes -= Math.min(last.length, lost);
    }
    this.end();
  }

  /** Breaks the connection: bytes that are on their way from here are lost. */
  reset(): void {
    this.close();
    this.segments = [];
    this.bytes = 0;
    this.send("reset");
  }

  private close(): boolean {
    if (this.phase === "closed") return false;
    if (this.loan !== null) {
      this.loan.recall();
      this.network.descriptors!.close(this.loan.descriptor);
      this.loan = null;
    }
    this.phase = "closed";
    this.network.links.delete(this);
    this.network.scheduler.after(0, () => {
      this.handler?.onClose();
      // The peer's node may keep its end for good, and through it all of this node.
      this.handler = null;
    });
    this.peer.carry();
    return true;
  }

  private send(segment: Segment): void {
    this.segments.push(segment);
    this.carry();
  }

  private carry(): void {
    if (this.isCarrying || this.segments.length === 0) return;
    this.isCarrying = true;
    const arrived = (): void => {
      const wasPending = this.pending() > 0;
      while (this.peer.phase !== "paused" && this.deliver());
      this.isCarrying = false;
      if (wasPending && this.pending() === 0 && this.phase !== "closed") this.handler?.onDrain();
      if (this.peer.phase !== "paused") this.carry();
    };
    this.network.carry(this.machine, this.peer.machine, arrived, this);
  }

  /** One read of the peer. True if the next segment arrives with this one. */
  private deliver(): boolean {
    const { peer, segments } = this;
    const segment = segments.shift();
    if (segment === undefined) return false;
    if (typeof segment === "string") {
      if (segment === "reset") peer.close();
      else if (peer.phase !== "closed") peer.handler?.onEnd();
      return false;
    }
    const length = this.network.readBytes(Math.min(segment.length, READ_BYTES));
    if (length < segment.length) segments.unshift(segment.subarray(length));
    this.bytes -= length;
    if (peer.phase === "closed") peer.send("reset");
    else peer.handler?.onData(segment.slice(0, length), length);
    return length === segment.length;
  }
}

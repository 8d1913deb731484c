/** A follower's connection to its source: dials, notices silence, and dials again after a pause. */

import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { LOADING } from "../../server/dispatch/gate.ts";
import { PeerDialer } from "../../topology/peer-dialer.ts";
import { Backoff } from "../backoff.ts";
import { BatchedReads } from "../batched-reads.ts";
import { loginWords } from "../handshake.ts";
import { isOtherHistory, NOT_ELECTED, type PrimaryEndpoint } from "../primary-endpoint.ts";
import { SocketDrain } from "../socket-drain.ts";
import { type Frame, SourceLink } from "./source-link.ts";

/** About 500 short writes a second, since the writes of a quorum are split among its owners. */
const DENSE_BYTES_PER_MS = 80;

export type ConnectionHost = {
  readonly name: string;
  readonly endpoint: PrimaryEndpoint;
  /** Nothing waits for these frames unless the source asks, so reads may be batched. */
  readonly mayBatch?: boolean;
  /** Called for each attempt to connect. Returns what to ask for. */
  subscribe(): object;
  frame(frame: Frame): void;
  /** Follows the last frame of each read. */
  read(): void;
  lost(): void;
};

export class SourceConnection {
  link: SourceLink | null = null;
  /** Why the last connection ended; "" after `worked`. */
  problem = "";
  /** Null if the link is not polled. */
  batches: BatchedReads | null = null;
  readonly backoff: Backoff;
  readonly socketDrain: SocketDrain;
  private readonly parts: JournalDeps;
  private readonly host: ConnectionHost;
  private readonly dialer: PeerDialer;
  private stopConnecting: (() => void) | null = null;
  private isFull = false;
  private heardMs: number = Number.NEGATIVE_INFINITY;

  constructor(parts: JournalDeps, host: ConnectionHost) {
    this.parts = parts;
    this.host = host;
    this.backoff = new Backoff(parts.context.config);
    this.socketDrain = new SocketDrain(parts, () => this.batches?.readAhead());
    this.dialer = new PeerDialer(parts);
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  /** The time since the source was last heard, dialled or lost. */
  get silenceMs(): number {
    return this.nowMs - this.heardMs;
  }

  private get isSilent(): boolean {
    return this.silenceMs > this.parts.context.config.number("repl-timeout") * 1000;
  }

  /** With `isBusy`, frames are still waiting to be applied, so a new link must wait too. */
  tick(isBusy: boolean): void {
    const { gate, replicationStatus } = this.parts.context;
    const isLoading = (gate.reasons & LOADING) !== 0;
    this.batches?.tick(this.nowMs, replicationStatus.get("streams_needed_at"));
    if (isBusy) this.heardMs = this.nowMs;
    else if (this.link === null && this.stopConnecting === null) {
      if (this.silenceMs >= this.backoff.waitMs && !isLoading) this.connect();
    } else if (this.isSilent) {
      this.whenRead(() => this.isSilent && this.lost("the source is silent"));
    }
  }

  /** Reading pauses while the follower's queue is full. */
  pace(isFull: boolean): void {
    if (isFull === this.isFull) return;
    this.isFull = isFull;
    this.batches?.interrupt();
    this.link?.pause(isFull);
  }

  /** Calls back once the socket has been read; at once if there is none. */
  whenRead(done: () => void): void {
    if (this.link === null) done();
    else this.socketDrain.whenRead(done);
  }

  private connect(): void {
    const { context } = this.parts;
    const { host } = this;
    const { endpoint } = host;
    const login = loginWords(context.config);
    const requests = [
      ...(login.length === 0 ? [] : [["AUTH", ...login]]),
      ["REPLCONF", "zerohop-filter", JSON.stringify(host.subscribe())],
      ["PSYNC", "?", "-1"],
    ];
    this.heardMs = this.nowMs;
    const lastSeen = (): string | undefined => context.groups?.lastSeenAt(endpoint.member);
    this.stopConnecting = this.dialer.connect(endpoint, lastSeen, (link) => {
      this.stopConnecting = null;
      if (link === null) {
        this.lost(`${endpoint.host}:${endpoint.port} cannot be reached`);
        return null;
      }
      this.link = new SourceLink(link, requests, {
        heard: (bytes) => {
          this.heardMs = this.nowMs;
          this.socketDrain.received(bytes);
          if (!this.isFull) this.batches?.received(bytes);
        },
        frame: (frame) => this.received(frame),
        read: () => host.read(),
        lost: (reason) => this.lost(reason),
      });
      // Direct calls to an embedded store are not counted as requests, which end the batching.
      if (host.mayBatch && link.readNow !== undefined && !this.parts.hosting.hasDirectCalls)
        this.batches = new BatchedReads(this.link, this.parts.after, DENSE_BYTES_PER_MS);
      return this.link;
    });
  }

  /**
   * A copy carries its replication ID only in its last frame. Checking the ID that late is safe,
   * since old keys are not replaced until then.
   */
  private received(frame: Frame): void {
    if (frame.kind === "at") {
      if (isOtherHistory(this.host.endpoint, frame.position.id)) {
        this.lost(NOT_ELECTED);
        return;
      }
      this.dialer.confirm();
    }
    this.host.frame(frame);
  }

  worked(): void {
    this.problem = "";
    this.backoff.reset();
  }

  disconnect(): void {
    this.stopConnecting?.();
    this.stopConnecting = null;
    this.link?.close();
    this.link = null;
    this.batches = null;
    this.isFull = false;
  }

  lost(reason: string): void {
    const { host, parts } = this;
    this.disconnect();
    if (reason !== this.problem)
      parts.context.log("notice", `Filtered replica ${host.name}: ${reason}`);
    this.backoff.failed();
    this.heardMs = this.nowMs;
    this.problem = reason;
    host.lost();
  }
}

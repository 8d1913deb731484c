/**
 * One replica that follows this server: a reader of the log with a connection. While it waits for
 * its snapshot, and while the snapshot is being sent, the log keeps the later changes for it.
 */

import { latin1Bytes } from "../base/bytes.ts";
import { hostOf } from "../base/ip-address.ts";
import type {
  ReplicaOptions,
  ReplicaState,
  ShownReplica,
} from "../commands/core/hosts/replication.ts";
import type { LogReader } from "../journal/log/stream-log.ts";
import { OutputWatch } from "../server/session/output-limit.ts";
import type { StreamClient } from "../server/session/stream-client.ts";
import { UNSENT_MOST } from "./file-transfer.ts";
import type { Downstream } from "./progress.ts";

const PIECE_BYTES = 1 << 16;

/** A snapshot on its way to replicas. */
export type Transfer = {
  /** Sends more, if there is room for it. */
  advance(): void;
  /** A replica is gone. */
  stop(): void;
};

export class Replica implements LogReader, Downstream {
  readonly kind = "replica";
  /** The log offset to send next; -1 until the replica's snapshot has begun. */
  offset = -1;
  readonly mustHaveAll = true;
  readonly maySpill = true;
  /** The log cannot read back the writes that this replica lacks. */
  isLost = false;
  hasCopied = true;
  state: ReplicaState = "wait_bgsave";
  /**
   * True once the log is being sent to the replica. After a snapshot of unknown length, that starts
   * only with the replica's first acknowledgement.
   */
  isStreaming = false;
  readonly client: StreamClient;
  readonly options: ReplicaOptions;
  /** The replica used SYNC, so it is not sent an offset. */
  readonly isOld: boolean;
  /** Its row in `ReplicationStatus`. */
  readonly row: number;
  readonly since: number;
  readonly watch: OutputWatch = new OutputWatch();
  isGone = false;
  transfer: Transfer | null = null;
  /** When the replica last had room for more of its snapshot. */
  tookMs = 0;

  constructor(
    client: StreamClient,
    about: { options: ReplicaOptions; isOld: boolean; row: number; since: number },
  ) {
    this.client = client;
    this.options = about.options;
    this.isOld = about.isOld;
    this.row = about.row;
    this.since = about.since;
  }

  get address(): string {
    const { client, options } = this;
    if (options.address !== "") return options.address;
    return hostOf(client.remote);
  }

  /** The name used in log messages. */
  get name(): string {
    const { address, client, options } = this;
    if (options.port === 0) return `client id #${client.id}`;
    return `${address.includes(":") ? `[${address}]` : address}:${options.port}`;
  }

  get shown(): ShownReplica {
    const { address, options, row, state } = this;
    const { name, nodeId, owners, port } = options;
    return { name, nodeId, address, port, owners, state, row };
  }

  get isAwaited(): boolean {
    return this.state === "online";
  }

  get socket(): StreamClient | undefined {
    return this.isStreaming ? this.client : undefined;
  }

  say(text: string): void {
    this.client.stream(latin1Bytes(text), 0, text.length);
  }

  take(source: Uint8Array, start: number, end: number): number {
    if (!this.isStreaming || this.client.outputBytes >= UNSENT_MOST) return 0;
    const last = Math.min(end, start + PIECE_BYTES);
    this.hasCopied = this.client.stream(source, start, last);
    return last - start;
  }

  /** The offset up to which the log has been, or is about to be, handed to the kernel. */
  get sentOffset(): number {
    const { client, isStreaming, offset } = this;
    return isStreaming && client.transitBytes === 0 ? offset - client.outputBytes : offset;
  }

  unsentFrom(): number {
    const bytes = this.isStreaming ? this.client.transitBytes : 0;
    return bytes === 0 ? Number.POSITIVE_INFINITY : this.offset - bytes;
  }

  lost(): void {
    this.isLost = true;
  }
}

/** Replication's view of a session. */

import type { SessionUser } from "../../commands/core/hosts/server.ts";
import type { Lendable } from "../../env/files/descriptors.ts";
import type { AcceptedHandle } from "../../env/sockets/libuv/socket-link.ts";
import type { Phase } from "./phase.ts";

/**
 * A connection that has become a stream to a replica. It still accepts requests that have no reply.
 */
export type StreamClient = Lendable & {
  readonly id: number;
  /** Its row in the table of clients. */
  readonly row: number;
  readonly remote: string;
  /** Bytes that the link has not sent yet. */
  readonly outputBytes: number;
  /** Pending bytes still passing through TLS or another thread: see `Link.inTransit`. */
  readonly transitBytes: number;
  /** Sends replication data. Returns true if the caller may reuse `bytes` at once. */
  stream(bytes: Uint8Array, start: number, end: number): boolean;
  /** Counts bytes that other threads have written to its descriptor. */
  countStreamed(bytes: number): void;
  /** `kind` is its class in CLIENT LIST; replica by default. */
  beginStream(events: StreamEvents, kind?: number): void;
  /** Detaches the descriptor for use on another thread. Null if there is none. */
  giveAway(): AcceptedHandle | string | null;
  readonly phase: Phase;
  readonly local: string;
  readonly isUnix: boolean;
  /** Answers with an error, and closes. */
  refuse(error: string): void;
  /** Closes a connection that is reading too slowly. */
  closeForLoss(): void;
  /** Closes once all is sent. */
  end(): void;
  login(user: SessionUser): void;
  destroy(): void;
};

export type StreamEvents = {
  /** The output buffer has drained. */
  drained(): void;
  /** Called for each request from the replica, even the empty lines that it sends while loading. */
  heard?(): void;
  closed(): void;
};

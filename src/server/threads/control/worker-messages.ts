/** The messages that the main thread and a worker exchange over the worker's port. */

import type { Renames } from "../../../commands/core/renames.ts";
import type { ServerStatus } from "../../../commands/core/session.ts";
import type { Change } from "../../../config/config.ts";
import type { ThreadPort } from "../../../env/channel.ts";
import type { Ticket } from "../../../env/sockets/libuv/handle-pipe.ts";
import type { MultiplexerEnd } from "../../../env/sockets/relay/multiplexer.ts";
import type { TlsOptions } from "../../../env/sockets/tls/tls-context.ts";
import type { TopologyNode } from "../../../topology/slot-map.ts";
import type { SessionSnapshot } from "../../session/moves.ts";
import type { ShedOrder } from "../../session/shedding.ts";
import type { Adoption } from "../accepting/acceptor.ts";
import type { Chunks, SharedState } from "../shared-state.ts";
import type { ControlEntry } from "./control-entry.ts";
import type { Answer, Question } from "./rpc.ts";

/** `port` announces new connections, and `relays` carries their bytes. */
export type RelayEnds = { readonly port: ThreadPort; readonly relays: MultiplexerEnd };

export type ThreadStart = {
  /** The URL of this thread's bundle. */
  url: string;
  shared: SharedState;
  channel: string | ThreadPort;
  /** Identifies the worker, since a thread's number may be reused. */
  worker: number;
  /** The configuration at the server's start. */
  config: Change[];
  configFile: string;
  /** Where connections come from: the ticket of a hub, or the portable I/O path's relay. */
  clients: Ticket | RelayEnds;
  renames: Renames;
  /** A shared count of the main thread's RPC calls that the first thread has not handled yet. */
  unseenQuestions: Int32Array;
  /** See `sampledUsage`. */
  mainThreadTicks: Int32Array;
};

/** A thread's second message, with the details known only once all ports are bound. */
export type ThreadServe = {
  kind: "serve";
  thread: number;
  chunks: Chunks;
  /** The most descriptors of moving sessions that may be in transit at once. */
  window: number;
  /**
   * For a thread that joins a running server: the state after `serial` entries of the control log.
   */
  late: { state: ControlEntry[]; serial: number } | null;
  config: Change[];
  /** The certificates as of the start, or of the last CONFIG SET of a `tls-` directive. */
  tls: TlsOptions | undefined;
  status: ServerStatus;
  /** There may be a dataset to load: clients are answered -LOADING until that is done. */
  isLoading: boolean;
  nodes: TopologyNode[] | null;
  boundAddress: string;
  unixPath: string;
};

/** The main thread forwards this from the source thread of a move to the destination. */
type MovingSession = { kind: "session"; snapshot: SessionSnapshot };

/** Messages to a thread once it serves. */
export type ThreadOrder =
  | { kind: "end" }
  /** Ends the thread if it is idle. Otherwise it answers "staying". */
  | { kind: "retire" }
  | ({ kind: "shed" } & ShedOrder)
  | MovingSession
  | ({ kind: "adopt" } & Adoption)
  | { kind: "question"; question: Question }
  /** The thread closes its listeners on the plain port, and answers "closed". */
  | { kind: "close-plain" }
  | { kind: "answer"; answer: Answer };

export type ToSupervisor =
  /** The thread cannot serve, and has not touched any shared state. */
  | { kind: "failed"; reason: string }
  /** The configuration is wrong in a way that only a thread can see. */
  | { kind: "refused"; reason: string }
  /** The thread has started serving. Only the first thread includes the users. */
  | { kind: "serving"; users: ControlEntry[] }
  | { kind: "staying" }
  | MovingSession
  /** The thread has left its idle mode (see `Pacer`), so the main thread must poll it again. */
  | { kind: "roused" }
  /** Loading has finished; `problem` says why if it failed. */
  | { kind: "loaded"; problem: string | null }
  /** See `ProcessHost.shutdown`. */
  | { kind: "shutdown" }
  /** The thread has sent its last reply. A pending DNS lookup may still delay its exit. */
  | { kind: "ended" }
  | { kind: "question"; question: Question }
  | { kind: "answer"; answer: Answer }
  | { kind: "closed" };

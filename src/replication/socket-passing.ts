/**
 * Passes replica connections to the journal's thread. The descriptor goes through a pipe, created
 * on first use, and the replica's details go by mail. Either may arrive first.
 */
import type { ReplicaOptions, WantedPart } from "../commands/server/replication-host.ts";
import {
  HandleHub,
  type HandleSender,
  PASS_CONNECTION,
  receiveHandles,
  type Ticket,
} from "../env/sockets/handle-pipe.ts";
import type { AcceptedHandle } from "../env/sockets/socket-link.ts";
import type { RpcClient, RpcServer, Topic } from "../server/threads/rpc.ts";

/** The range of connection numbers that a pipe can carry. */
const NUMBERS = 1 << 15;

export type NewReplica = {
  readonly wanted: WantedPart | null;
  readonly options: ReplicaOptions;
  /** The path of the Unix socket that accepted the connection; "" for TCP. */
  readonly path: string;
};

type Numbered = NewReplica & { readonly number: number };

const PIPE: Topic<Ticket, null> = { name: "replica-pipe" };
const REPLICA: Topic<Numbered, null> = { name: "replica" };

/** The sending end, on any thread except the journal's. */
export class SocketSender {
  private readonly journal: RpcClient;
  private sender: HandleSender | null = null;
  private hub: HandleHub | null = null;
  private readonly early: (() => void)[] = [];
  private sent = 0;

  constructor(journal: RpcClient) {
    this.journal = journal;
  }

  /** Calls `done` once the handle may be closed here. */
  send(handle: AcceptedHandle, replica: NewReplica, done: () => void): void {
    const number = ++this.sent % NUMBERS;
    const send = (): void => this.sender!.send(PASS_CONNECTION, number, handle, done);
    if (this.hub === null) this.open();
    this.journal.ask(REPLICA, { ...replica, number }, () => {});
    if (this.sender === null) this.early.push(send);
    else send();
  }

  private open(): void {
    this.hub = new HandleHub((sender) => {
      this.sender = sender;
      for (const send of this.early.splice(0)) send();
    });
    const { path, token } = this.hub.ticket;
    this.journal.ask(PIPE, { path, token }, () => {});
  }
}

/** The receiving end, on the journal's thread. */
export function receiveReplicas(
  rpcServer: RpcServer,
  received: (handle: AcceptedHandle, replica: NewReplica) => void,
  failed: (reason: string) => void,
): void {
  const handles = new Map<string, AcceptedHandle | null>();
  const replicas = new Map<string, NewReplica>();
  const match = (key: string): void => {
    const handle = handles.get(key);
    const replica = replicas.get(key);
    if (handle === undefined || replica === undefined) return;
    handles.delete(key);
    replicas.delete(key);
    if (handle === null) failed("too many open files");
    else received(handle, replica);
  };
  rpcServer.on(PIPE, (ticket, answer, thread) => {
    const arrived = (_kind: number, number: number, handle: AcceptedHandle | null): void => {
      handles.set(`${thread} ${number}`, handle);
      match(`${thread} ${number}`);
    };
    receiveHandles(ticket, arrived, failed);
    answer(null);
  });
  rpcServer.on(REPLICA, (replica, answer, thread) => {
    replicas.set(`${thread} ${replica.number}`, replica);
    match(`${thread} ${replica.number}`);
    answer(null);
  });
}

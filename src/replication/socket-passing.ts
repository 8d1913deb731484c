/**
 * Passes replica connections to the journal's thread. The descriptor goes through a pipe, created
 * on first use, and the replica's details go by mail. Either may arrive first.
 */
import type { ReplicaOptions, WantedPart } from "../commands/core/hosts/replication.ts";
import { errorText } from "../env/config-host.ts";
import {
  connectToHub,
  HandleHub,
  type HandlePipe,
  PASS_CONNECTION,
  type Ticket,
} from "../env/sockets/libuv/handle-pipe.ts";
import type { AcceptedHandle } from "../env/sockets/libuv/socket-link.ts";
import type { RpcClient, RpcServer, Topic } from "../server/threads/control/rpc.ts";

export type NewReplica = {
  readonly wanted: WantedPart | null;
  readonly options: ReplicaOptions;
  /** The path of the Unix socket that accepted the connection; "" for TCP. */
  readonly path: string;
};

type Numbered = NewReplica & { readonly number: number };

const PIPE: Topic<null, Ticket | null> = { name: "replica-pipe" };
const REPLICA: Topic<Numbered, null> = { name: "replica" };

/** The sending end, on any thread except the journal's. */
export class SocketSender {
  private readonly journal: RpcClient;
  private pipe: HandlePipe | null = null;
  /** Sends that wait while the pipe is being opened. Empty at all other times. */
  private readonly early: ((pipe: HandlePipe | null) => void)[] = [];
  private sent = 0;

  constructor(journal: RpcClient) {
    this.journal = journal;
  }

  /** Calls `done` once the handle may be closed here. */
  send(handle: AcceptedHandle, replica: NewReplica, done: () => void): void {
    const number = ++this.sent;
    const send = (pipe: HandlePipe | null): void => {
      if (pipe === null) {
        done();
        return;
      }
      this.journal.ask(REPLICA, { ...replica, number }, () => {});
      pipe.send(PASS_CONNECTION, number, handle, done);
    };
    if (this.pipe !== null) send(this.pipe);
    else if (this.early.push(send) === 1) this.open();
  }

  private open(): void {
    const opened = (pipe: HandlePipe | null): void => {
      this.pipe = pipe;
      for (const send of this.early.splice(0)) send(pipe);
    };
    this.journal.ask(PIPE, null, (ticket) => {
      if (ticket === null) opened(null);
      else connectToHub(ticket, opened, () => opened(null));
    });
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
  rpcServer.on(PIPE, (_, answer, thread) => {
    const arrived = (_kind: number, number: number, handle: AcceptedHandle | null): void => {
      handles.set(`${thread} ${number}`, handle);
      match(`${thread} ${number}`);
    };
    try {
      const { path, token } = new HandleHub((pipe) => (pipe.onHandle = arrived)).ticket;
      answer({ path, token });
    } catch (error) {
      failed(errorText(error));
      answer(null);
    }
  });
  rpcServer.on(REPLICA, (replica, answer, thread) => {
    replicas.set(`${thread} ${replica.number}`, replica);
    match(`${thread} ${replica.number}`);
    answer(null);
  });
}

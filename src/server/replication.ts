/** A thread's interface to replication, implemented in `replication`. */
import type { ReplicationHost } from "../commands/core/hosts/replication.ts";
import type { Link, LinkHandler } from "../env/env.ts";
import type { Persistence, PersistenceParts } from "./persistence.ts";
import type { StreamClient } from "./session/stream-client.ts";
import type { RpcClient, RpcServer } from "./threads/control/rpc.ts";

export type Replication = ReplicationHost & {
  /** This thread was woken. */
  woken(): void;
  /** Called many times a second, on the journal's thread. */
  tick(): void;
  /** The dataset is loaded: begins to follow the primary that the configuration names. */
  begin(): void;
  /** Sends replicas as much pending data as they accept, and closes the links. */
  end(): void;
};

export type StreamClients = {
  readonly sessions: ReadonlyMap<number, StreamClient>;
  readonly pause: { readonly heldUntilMs: number };
  connect(
    link: Link,
    ownerPort: number,
    isUnix: boolean,
    isOutgoing?: boolean,
  ): (StreamClient & LinkHandler) | null;
};

export type ReplicationParts = PersistenceParts & {
  readonly persistence: Persistence;
  readonly clients: StreamClients;
  /** `journal` calls the journal's thread; `rpcServer` answers calls to this thread. */
  readonly journal: RpcClient;
  readonly rpcServer: RpcServer;
};

export type MakeReplication = (parts: ReplicationParts) => Replication;

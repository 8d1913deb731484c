/**
 * What handlers ask of the layers above `commands`. Each group declares its own part in `host.ts`,
 * the layer implements it, and the thread puts all together.
 *
 * A part never names `Session`, whose type leads here: it takes plain values and callbacks.
 */

import type { Indexes } from "../search/indexes.ts";
import type { ClusterHost } from "./cluster/host.ts";
import type { ClientsHost, TrackingHost } from "./connection/host.ts";
import type { PeersHost } from "./generic/host.ts";
import type { ChannelsHost } from "./pubsub/host.ts";
import type { QuorumHost } from "./quorum/host.ts";
import type { FunctionsHost, RunningHost, ScriptsHost } from "./scripting/host.ts";
import type {
  MemoryUse,
  PersistenceHost,
  ProcessHost,
  SettingsHost,
  ShardsHost,
  UsersHost,
} from "./server/host.ts";
import type { ReplicationHost } from "./server/replication-host.ts";

export type Services = {
  readonly clients: ClientsHost;
  readonly channels: ChannelsHost;
  readonly peers: PeersHost;
  /** Asked only where the process is a node of a Redis Cluster. */
  readonly cluster: ClusterHost;
  /** Asked only where the process is a member of a quorum. */
  readonly quorum: QuorumHost;
  readonly settings: SettingsHost;
  readonly process: ProcessHost;
  readonly persistence: PersistenceHost;
  readonly replication: ReplicationHost;
  readonly memory: MemoryUse;
  readonly shards: ShardsHost;
  readonly scripts: ScriptsHost;
  readonly functions: FunctionsHost;
  readonly indexes: Indexes;
  readonly running: RunningHost;
  readonly users: UsersHost;
  readonly tracking: TrackingHost;
};

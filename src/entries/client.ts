/** `zerohop/client`. It does not load the engine. */
export type { Keys, WaitOptions } from "../api/blocking.ts";
export type { CallOptions } from "../api/signals.ts";
// biome-ignore lint/performance/noBarrelFile: this is an entry of the package.
export { ConnectionError, ReplyError } from "../client/client-errors.ts";
export type {
  BufferListener,
  CacheOptions,
  CacheStats,
  CallTrace,
  Channels,
  ClientEvents,
  ClientOptions,
  ClientTransaction,
  ClientWatch,
  ConnectOptions,
  Gap,
  Listener,
  ServerAddress,
  Subscriber,
  Topology,
} from "../client/routing/client-types.ts";
export { ClusterClient, createClient } from "../client/routing/cluster-client.ts";
export type { ClientSession } from "../client/routing/session-methods.ts";
export { Writers } from "../client/routing/writers.ts";

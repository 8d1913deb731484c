/** `zerohop/client`. It does not load the engine. */
export type { Keys, WaitOptions } from "../api/blocking.ts";
// biome-ignore lint/performance/noBarrelFile: this is an entry of the package.
export { ConnectionError, ReplyError } from "../client/client-errors.ts";
export type {
  ClientOptions,
  ClientTransaction,
  ClientWatch,
  ConnectOptions,
  Gap,
  Listener,
  ServerAddress,
  Subscriber,
} from "../client/routing/client-types.ts";
export { type ClientSession, ClusterClient } from "../client/routing/cluster-client.ts";
export { Writers } from "../client/routing/writers.ts";

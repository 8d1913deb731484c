/** What a request does, as far as redirects depend on it: bits of `Command.routing`. */
export const ROUTE_WRITES = 1;
/** It is about channels, not keys. */
export const ROUTE_CHANNEL = 2;
/** It comes from a node that gives the slot away, or after ASKING. */
export const ROUTE_ASKING = 4;
/** MIGRATE: it works on the keys that are here. */
export const ROUTE_MIGRATE = 8;
/** It is served even if the cluster has gone down: see `ThreadContext.mustFinish`. */
export const ROUTE_FINISHING = 16;
/** In a cluster, the other keys may be in any slot: see `routesByFirstKey` of a command. */
export const ROUTE_FIRST_KEY = 32;
/** It brings keys of an importing slot, so those may be missing. */
export const ROUTE_IMPORT = 64;

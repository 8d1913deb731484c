/** Decides which connections stay in memory, in a test file or under `run --redirect`. */
import { StoreError } from "../../api/errors.ts";
import type { Caller } from "../../env/dial-hooks.ts";
import { kitListenerAt } from "../../env/kit-listeners.ts";
import {
  ANY_PORT,
  addressOf,
  DEFAULT_PORT,
  endpointOf,
  isMadeUp,
  type Place,
  placesInEnvironment,
  SENTINEL_PORT,
} from "./addresses.ts";
import { type ClientKind, resolvingClient } from "./known-clients.ts";

/** Whose sockets are redirected: none with a plain import of `zerohop/ioredis`. */
export type Reach = "none" | "ioredis" | "all";
/** What the user has asked for an address. */
export type Route = "memory" | "network";
/** "closed": a server of the kit has listened there. "other": it is no concern of ours. */
export type Decision = Route | "closed" | "other";

export class Routes {
  reach: Reach;
  /** Servers that count as if the environment named them. */
  named: readonly Place[] = [];
  /** By address, or by host with `ANY_PORT`. */
  private readonly routes: Map<string, Route> = new Map();

  constructor(reach: Reach) {
    this.reach = reach;
  }

  set(places: readonly Place[], route: Route): void {
    if (places.some(({ sentinels }) => sentinels))
      throw new StoreError("OPTION address: name each Sentinel and server by host and port");
    for (const place of places) this.routes.set(addressOf(place), route);
  }

  clear(): void {
    this.routes.clear();
  }

  of(place: Place): Route | undefined {
    return (
      this.routes.get(addressOf(place)) ?? this.routes.get(addressOf({ ...place, port: ANY_PORT }))
    );
  }

  decide(place: Place, client: ClientKind | null, env: NodeJS.ProcessEnv): Decision {
    if (this.reach === "none" || !(place.path || Number(place.port) > 0)) return "other";
    const route = this.of(place);
    if (route !== undefined) return route;
    const kit = kitListenerAt(addressOf(place));
    if (kit === "open") return "network";
    if (!this.takes(place, client, env)) return "other";
    return kit === "closed" ? "closed" : "memory";
  }

  skipsLookup(host: string, callers: readonly Caller[]): boolean {
    const prefix = `${endpointOf({ host }).host}:`;
    const isPassed = [...this.routes].some(([at, to]) => to === "network" && at.startsWith(prefix));
    return !isPassed && this.covers(resolvingClient(callers));
  }

  private covers(client: ClientKind | null): boolean {
    return this.reach === "all" ? client !== null && client !== "http" : client === this.reach;
  }

  /** A bundled or unknown client is taken by its address, so that it fails safe. */
  private takes(place: Place, client: ClientKind | null, env: NodeJS.ProcessEnv): boolean {
    if (this.covers(client) || isMadeUp(place)) return true;
    if (this.reach !== "all" || client === "http") return false;
    if (!place.path && [DEFAULT_PORT, SENTINEL_PORT].includes(endpointOf(place).port)) return true;
    const named = [...this.named, ...placesInEnvironment(env)];
    return named.some((other) => addressOf(other) === addressOf(place));
  }
}

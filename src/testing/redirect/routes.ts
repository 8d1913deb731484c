/** Decides which connections stay in memory, in a test file or under `run --redirect`. */
import { StoreError } from "../../api/errors.ts";
import { kitListenerAt } from "../../env/kit-listeners.ts";
import type { Caller } from "../system/dial-hooks.ts";
import { noteOwnListeners } from "../system/own-listeners.ts";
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
import { type ClientKind, isClientResolving } from "./known-clients.ts";

/** What the user has asked for an address. */
export type Route = "memory" | "network";
/** "closed": the kit or the test has listened there. "other": it is no concern of ours. */
export type Decision = Route | "closed" | "other";

export class Routes {
  /** Servers that count as if the environment named them. */
  named: readonly Place[] = [];
  /** By address, or by host with `ANY_PORT`. */
  private readonly routes: Map<string, { place: Place; route: Route }> = new Map();

  set(places: readonly Place[], route: Route): void {
    if (places.some(({ sentinels }) => sentinels))
      throw new StoreError("OPTION address: name each Sentinel and server by host and port");
    for (const { host, path, port } of places) {
      const place = { host, path, port };
      this.routes.set(addressOf(place), { place, route });
    }
  }

  placesOf(route: Route): Place[] {
    return [...this.routes.values()].filter((one) => one.route === route).map(({ place }) => place);
  }

  clear(): void {
    this.routes.clear();
  }

  of(place: Place): Route | undefined {
    const anyPort = addressOf({ ...place, port: ANY_PORT });
    return (this.routes.get(addressOf(place)) ?? this.routes.get(anyPort))?.route;
  }

  decide(place: Place, client: ClientKind | null, env: NodeJS.ProcessEnv): Decision {
    if (!(place.path || Number(place.port) > 0)) return "other";
    const route = this.of(place);
    if (route !== undefined) return route;
    noteOwnListeners();
    const kit = kitListenerAt(addressOf(place));
    if (kit === "open") return "network";
    if (!this.takes(place, client, env)) return "other";
    return kit === "closed" ? "closed" : "memory";
  }

  skipsLookup(host: string, callers: readonly Caller[]): boolean {
    const prefix = `${endpointOf({ host }).host}:`;
    const isPassed = this.placesOf("network").some((place) => addressOf(place).startsWith(prefix));
    return !isPassed && isClientResolving(callers);
  }

  /** A bundled or unknown client is taken by its address, so that it fails safe. */
  private takes(place: Place, client: ClientKind | null, env: NodeJS.ProcessEnv): boolean {
    if ((client !== null && client !== "http") || isMadeUp(place)) return true;
    if (client === "http") return false;
    if (!place.path && [DEFAULT_PORT, SENTINEL_PORT].includes(endpointOf(place).port)) return true;
    const named = [...this.named, ...placesInEnvironment(env)];
    return named.some((other) => addressOf(other) === addressOf(place));
  }
}

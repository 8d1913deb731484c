/** What one test file has redirected: which connections stay in memory, and where they go. */
import { StoreError } from "../../api/errors.ts";
import type { Caller, Dial } from "../../env/dial-hooks.ts";
import { kitListenerAt } from "../../env/kit-listeners.ts";
import { setFakeTimer } from "../../env/same-turn.ts";
import type { Sandbox } from "../../env/sandbox.ts";
import { DialedSocket } from "../../env/sockets/memory-socket-dial.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import type { RedisAddress } from "../types.ts";
import {
  ANY_PORT,
  addressOf,
  DEFAULT_PORT,
  endpointOf,
  type Place,
  placeOf,
  placesInEnvironment,
  SENTINEL_PORT,
} from "./addresses.ts";
import { FileServers } from "./file-servers.ts";
import { type ClientKind, dialingClient, resolvingClient } from "./known-clients.ts";

/** Whose sockets are redirected: none with a plain import of `zerohop/ioredis`. */
export type Reach = "none" | "ioredis" | "all";
/** What a test has asked for an address. */
export type Route = "memory" | "network";

export class FileRedirect {
  readonly sandbox: Sandbox;
  readonly servers: FileServers;
  reach: Reach = "none";
  isFinished = false;
  /** By address, or by host with `ANY_PORT`. */
  private readonly routes: Map<string, Route> = new Map();
  /** Kept, since the runner may dismantle the sandbox of a finished file. */
  private env: NodeJS.ProcessEnv;

  constructor(engine: LazyEngine, sandbox: Sandbox) {
    this.sandbox = sandbox;
    this.env = sandbox.process.env;
    this.servers = new FileServers(engine, sandbox);
  }

  route(addresses: readonly RedisAddress[], route: Route): void {
    const places = addresses.map(placeOf);
    if (places.some(({ sentinels }) => sentinels))
      throw new StoreError("OPTION address: name each Sentinel and server by host and port");
    for (const place of places) this.routes.set(addressOf(place), route);
  }

  /** Begins another file that shares this one's modules, and so its clients. */
  reset(): void {
    this.routes.clear();
    this.servers.reset();
  }

  finish(): void {
    this.isFinished = true;
    this.servers.abandon();
  }

  /** Null if the connection is for the network. */
  dial({ callers, isTls, options }: Dial): DialedSocket | null {
    const { host, path, port } = options;
    if (this.reach === "none" || !(path || Number(port) > 0)) return null;
    const place = { host, path, port };
    const address = addressOf(place);
    const route = this.routeOf(place);
    const kit = route === undefined ? kitListenerAt(address) : undefined;
    if (route === "network" || kit === "open") return null;
    const client = dialingClient(callers);
    if (route === undefined && !this.takes(place, client)) return null;
    // Jest's fake `nextTick` dials within a timer call, which would end for want of a next timer.
    this.servers.defer(setFakeTimer(this.sandbox, () => {}));
    const socket = new DialedSocket(options, isTls, this.servers.defer);
    const server = this.isFinished || kit === "closed" ? null : this.servers.at(place);
    if (server === null || server.isDown) {
      const reason = this.isFinished ? "the client's test file has ended" : "the server is down";
      socket.refuse(`${address}: ${reason}`);
      return socket;
    }
    socket.connected();
    server.accept(socket.link, this.servers.directoryAt(place, client === "zerohop"));
    return socket;
  }

  skipsLookup(host: string, callers: readonly Caller[]): boolean {
    const prefix = `${endpointOf({ host }).host}:`;
    const isPassed = [...this.routes].some(([at, to]) => to === "network" && at.startsWith(prefix));
    return !isPassed && this.covers(resolvingClient(callers));
  }

  routeOf(place: Place): Route | undefined {
    return (
      this.routes.get(addressOf(place)) ?? this.routes.get(addressOf({ ...place, port: ANY_PORT }))
    );
  }

  private covers(client: ClientKind | null): boolean {
    return this.reach === "all" ? client !== null : client === this.reach;
  }

  /** A bundled or unknown client is taken by its address, so that it fails safe. */
  private takes(place: Place, client: ClientKind | null): boolean {
    if (this.covers(client) || this.servers.isAnnounced(place)) return true;
    if (this.reach !== "all") return false;
    if (!place.path && [DEFAULT_PORT, SENTINEL_PORT].includes(endpointOf(place).port)) return true;
    if (!this.isFinished) this.env = this.sandbox.process.env;
    return placesInEnvironment(this.env).some((other) => addressOf(other) === addressOf(place));
  }
}

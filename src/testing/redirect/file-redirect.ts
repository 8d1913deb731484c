/** What one test file has redirected: which connections stay in memory, and where they go. */

import { StoreError } from "../../api/errors.ts";
import { forgetClosedKitListeners, kitListenerAt } from "../../env/kit-listeners.ts";
import { warnApplication } from "../../env/log.ts";
import { setFakeTimer } from "../../env/same-turn.ts";
import { type Sandbox, vitestFileOf } from "../../env/sandbox.ts";
import { globalServer, hasGlobalServer } from "../current-server.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import type { Dial, Dialed } from "../system/dial-hooks.ts";
import { DialedSocket } from "../system/memory-socket-dial.ts";
import { refusedError } from "../system/refused-error.ts";
import type { Claim } from "../system/runner-projects.ts";
import type { TestServer } from "../types.ts";
import { addressOf, databaseOf, type Place } from "./addresses.ts";
import { ClusterSeeds } from "./cluster-seeds.ts";
import { FileServers } from "./file-servers.ts";
import { dialingClient } from "./known-clients.ts";
import { Routes } from "./routes.ts";

/**
 * The entries that redirect a file's sockets. A plain import of `zerohop/ioredis` does not. "runner"
 * is a Jest preset or the Vitest plugin, in the process that runs `globalSetup`.
 */
export type Line = "register" | "ioredis" | "preset" | "runner";

const UNKNOWN_OWNER =
  "ZeroHop cannot tell whose connection this is, since projects with and without it have global " +
  "hooks. Call passThrough(address) there for a real server, or intercept(address) for one in memory";

export class FileRedirect {
  readonly sandbox: Sandbox;
  readonly servers: FileServers;
  readonly routes: Routes = new Routes();
  readonly seeds: ClusterSeeds = new ClusterSeeds();
  /** How often each has been loaded. */
  readonly lines: Map<Line, number> = new Map();
  isFinished = false;
  /** The clients of `zerohop/ioredis` stay in memory even at a port of the kit. */
  hasDropIn = false;
  /** Kept, since the runner may dismantle the sandbox of a finished file. */
  env: NodeJS.ProcessEnv;
  /** Counts only for `isRunner`. */
  runnerClaim: Claim = "none";
  private vitestFile: string | undefined;
  private hasWarned = false;

  constructor(engine: LazyEngine, sandbox: Sandbox) {
    this.sandbox = sandbox;
    this.env = sandbox.process.env;
    this.vitestFile = vitestFileOf(sandbox);
    this.servers = new FileServers(engine, sandbox, {
      beforeInput: () => this.followRunner(),
      standingFor: (place) => this.globalServerAt(place),
    });
  }

  /** True for a runner's main process, unless a global hook has loaded a line of its own. */
  get isRunner(): boolean {
    return this.lines.size === 1 && this.lines.has("runner");
  }

  get claim(): Claim {
    return this.isRunner ? this.runnerClaim : "all";
  }

  /** True where a runner's process works for other projects, except at an intercepted place. */
  leavesAlone(place?: Place): boolean {
    return this.claim === "none" && (place === undefined || this.routes.of(place) !== "memory");
  }

  /** Why this place gets no server in memory, although it is not down; or undefined. */
  refusalAt(place: Place): string | undefined {
    if (this.isFinished) return "the client's test file has ended";
    if (this.claim !== "unknown" || this.routes.of(place) === "memory") return undefined;
    // A client that retries reports another error in the end.
    if (!this.hasWarned) warnApplication(UNKNOWN_OWNER);
    this.hasWarned = true;
    return UNKNOWN_OWNER;
  }

  /** The server of a preset or of `startGlobalServer`, if the clients of this place reach it. */
  private globalServerAt(place: Place): TestServer | null {
    const isInMemory =
      this.hasDropIn || this.lines.has("ioredis") || this.routes.of(place) === "memory";
    if (isInMemory || !hasGlobalServer() || !kitListenerAt(addressOf(place))) return null;
    const server = globalServer();
    if (addressOf(server) !== addressOf(place)) return null;
    if (databaseOf(place) === 0) return server;
    throw new StoreError(
      "OPTION address: for this server's database, use globalServer().store.db(n)",
    );
  }

  /** A runner that keeps its modules runs the lines again. The first of them begins the next file. */
  addLine(line: Line): void {
    const loads = this.lines.get(line) ?? 0;
    const isFirst = loads === Math.max(1, ...this.lines.values());
    if (isFirst && this.sandbox === globalThis) this.reset();
    this.lines.set(line, loads + 1);
  }

  /**
   * Begins another file that shares this one's modules, and so its clients. Like ioredis-mock, the
   * drop-in's line keeps the data.
   */
  private reset(): void {
    this.vitestFile = vitestFileOf(this.sandbox);
    forgetClosedKitListeners();
    this.routes.clear();
    if (this.lines.has("register") || this.lines.has("preset")) this.servers.reset();
  }

  /** For a new file Vitest runs the user's setup file again, but not the line that it imports. */
  followRunner(): void {
    if (this.sandbox === globalThis && vitestFileOf(this.sandbox) !== this.vitestFile) this.reset();
  }

  finish(): void {
    this.isFinished = true;
    this.servers.abandon();
  }

  dial({ callers, isTls, options }: Dial): Dialed {
    this.followRunner();
    if (!this.isFinished) this.env = this.sandbox.process.env;
    const { host, path, port } = options;
    const place = { host, path, port };
    const client = dialingClient(callers);
    const decision = this.routes.decide(place, client, this.env);
    if (decision === "network" || decision === "other") return decision;
    // Jest's fake `nextTick` dials within a timer call, which would end for want of a next timer.
    this.servers.defer(setFakeTimer(this.sandbox, () => {}));
    const socket = new DialedSocket(options, isTls, this.servers.defer);
    const reason = this.refusalAt(place);
    const server = reason !== undefined || decision === "closed" ? null : this.servers.at(place);
    if (server === null || server.isDown) {
      socket.refuse(refusedError(place, reason));
      return socket;
    }
    socket.connected();
    const asker = { takesEither: client === "zerohop", seeds: this.seeds.beside(place) };
    server.accept(socket.link, this.servers.directoryAt(place, asker));
    return socket;
  }
}

/**
 * The server that a test runner's setup file starts for each test file.
 *
 * A client may outlive its file, in a module that nobody closes. Where the runner keeps modules,
 * the next file uses that client, so it gets the same server, restored. Elsewhere it gets a new
 * one, and the old server runs on for as long as it has clients: some end the process otherwise.
 */
import { notingListeners } from "../env/kit-listeners.ts";
import { networkWith } from "../env/network.ts";
import {
  copyOf,
  isCopyOf,
  restoreNodeGlobals,
  type Sandbox,
  workerShared,
} from "../env/sandbox.ts";
import type { ReservedPort } from "../env/sockets/listeners/reserved-port.ts";
import { setGlobalServer, setVariables } from "./current-server.ts";
import { fieldOf } from "./exchange.ts";
import { type Origin, Server, startOrigin, startOriginNow } from "./server.ts";
import type { ServerOptions, TestServer } from "./types.ts";

const RUNNING: unique symbol = Symbol.for("zerohop.globalServers");
/** Servers that wait for a next file even without clients: a preset's, and a setup file's own. */
const KEPT = 2;

type Started = {
  readonly server: TestServer;
  readonly origin: Origin;
  readonly options: ServerOptions;
  /** A runner keeps modules for as long as it keeps this. */
  readonly sandbox: Sandbox;
};

/** What a preset has promised to its test file. */
export type Reservation = {
  readonly options: ServerOptions;
  readonly redis: ReservedPort;
  readonly http: ReservedPort | null;
  readonly token: string;
};

const running: Set<Started> = ((workerShared as { [RUNNING]?: Set<Started> })[RUNNING] ??=
  new Set());
/** The most recently used is last. */
let kept: Started[] = [];

export async function startGlobalServer(
  options: ServerOptions,
  program = "",
  sandbox: Sandbox = globalThis,
): Promise<TestServer> {
  restoreNodeGlobals(sandbox);
  setGlobalServer(null);
  const started =
    (await reuse(options, sandbox)) ?? (await startAnother(options, program, sandbox));
  const { origin, server } = started;
  keep(started);
  await endIdleServers(sandbox);
  setGlobalServer(() => server);
  setVariables(sandbox, server, origin.runner.httpPort === 0 ? null : server.http);
  return server;
}

export function startReserved(reservation: Reservation, sandbox: Sandbox): TestServer {
  const { http, options, redis, token } = reservation;
  const origin = startOriginNow(
    { ...options, port: redis.port, ...(http && { httpPort: http.port, httpPageToken: token }) },
    sandbox,
    notingListeners(networkWith(http === null ? [redis] : [redis, http])),
  );
  const server = new Server(origin);
  keep({ origin, sandbox, server, options: copyOf(options) });
  return server;
}

function keep(started: Started): void {
  running.add(started);
  kept = [...kept.filter((other) => other !== started), started].slice(-KEPT);
}

/**
 * Servers of the worker's earlier files end here and not in an `afterAll`, which could run before
 * the hooks in which a file closes its clients.
 */
export async function endIdleServers(sandbox: Sandbox): Promise<void> {
  kept = kept.filter((one) => one.sandbox === sandbox);
  for (const other of running) {
    if (kept.includes(other)) continue;
    other.origin.runner.traffic?.end();
    if (await hasClients(other)) continue;
    running.delete(other);
    await other.server.kill();
  }
}

async function reuse(options: ServerOptions, sandbox: Sandbox): Promise<Started | null> {
  const started = kept.find((one) => one.sandbox === sandbox && isCopyOf(one.options, options));
  // With a `dir`, a server starts with what its files hold.
  if (started === undefined || options.dir !== undefined) return null;
  const { origin, server } = started;
  try {
    origin.runner.traffic?.end();
    if (origin.runner.phase === "down") await server.restart();
    await server.restore();
    await origin.runner.send([["CONFIG", "RESETSTAT"]]);
    return started;
  } catch {
    // A test has broken it, for example by locking the kit out of a process.
    return null;
  }
}

async function startAnother(
  options: ServerOptions,
  program: string,
  sandbox: Sandbox,
): Promise<Started> {
  for (const other of running) await makeRoom(other, options);
  const origin = await startOrigin(options, program, sandbox);
  return { origin, sandbox, server: new Server(origin), options: copyOf(options) };
}

/** Takes from an earlier server what a new one needs: its folder, and its ports. */
async function makeRoom(other: Started, wanted: ServerOptions): Promise<void> {
  const { runner } = other.origin;
  const isSame = (name: string): boolean =>
    ![undefined, 0, "auto", ""].includes(wanted[name] as string) &&
    other.options[name] === wanted[name];
  const needsPort =
    Number(wanted.port) === runner.port ||
    Object.keys(wanted).some((name) => /port$|^unixsocket$/i.test(name) && isSame(name));
  if (!needsPort && !isSame("dir")) return;
  kept = kept.filter((one) => one !== other);
  if (runner.stopListening === undefined || isSame("dir")) await runner.kill();
  else runner.stopListening();
}

async function hasClients({ origin: { runner } }: Started): Promise<boolean> {
  if (runner.phase === "down") return false;
  runner.resume();
  const info = await runner.send([["INFO", "clients"]]).catch(() => []);
  return Number(fieldOf(info[0], "connected_clients")) > 1;
}

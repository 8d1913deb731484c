/**
 * The server that a test runner's setup file starts for each test file.
 *
 * A client may outlive its file, in a module that nobody closes. Where the runner keeps modules,
 * the next file uses that client, so it gets the same server, restored. Elsewhere it gets a new
 * one, and the old server runs on for as long as it has clients: some end the process otherwise.
 */
import { StoreError } from "../api/errors.ts";
import {
  copyOf,
  isCopyOf,
  restoreNodeGlobals,
  setEnvironment,
  workerShared,
} from "../env/sandbox.ts";
import { fieldOf } from "./exchange.ts";
import { type Origin, Server, startOrigin } from "./server.ts";
import type { ServerOptions, TestServer } from "./types.ts";

const CURRENT: unique symbol = Symbol.for("zerohop.globalServer");
const RUNNING: unique symbol = Symbol.for("zerohop.globalServers");
/** Servers that wait for a next file even without clients: a preset's, and a setup file's own. */
const KEPT = 2;

type Started = {
  readonly server: TestServer;
  readonly origin: Origin;
  readonly options: ServerOptions;
};

type Holder = { [CURRENT]?: TestServer | undefined; [RUNNING]?: Set<Started> };

/** Lives as long as the runner keeps modules. The most recently used is last. */
let kept: Started[] = [];

/**
 * Servers of the worker's earlier files end here and not in an `afterAll`, which could run before
 * the hooks in which a file closes its clients.
 */
export async function startGlobalServer(options: ServerOptions, program = ""): Promise<TestServer> {
  const holder = workerShared as Holder;
  restoreNodeGlobals();
  holder[CURRENT] = undefined;
  holder[RUNNING] ??= new Set();
  const running = holder[RUNNING];
  const started = (await reuse(options)) ?? (await startAnother(options, program, running));
  running.add(started);
  kept = [...kept.filter((other) => other !== started), started].slice(-KEPT);
  for (const other of running) {
    if (kept.includes(other) || (await hasClients(other))) continue;
    running.delete(other);
    await other.server.kill();
  }
  holder[CURRENT] = started.server;
  setEnvironment(variablesOf(started));
  return started.server;
}

async function reuse(options: ServerOptions): Promise<Started | null> {
  const started = kept.find((one) => isCopyOf(one.options, options));
  // With a `dir`, a server starts with what its files hold.
  if (started === undefined || options.dir !== undefined) return null;
  const { origin, server } = started;
  try {
    server.resume();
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
  running: ReadonlySet<Started>,
): Promise<Started> {
  for (const other of running) await makeRoom(other, options);
  const origin = await startOrigin(options, program);
  return { origin, server: new Server(origin), options: copyOf(options) };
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

function variablesOf({ origin, server }: Started): Record<string, string> {
  const redis = {
    REDIS_URL: server.url,
    REDIS_HOST: server.host,
    REDIS_PORT: String(server.port),
    ...(server.password && { REDIS_PASSWORD: server.password }),
  };
  if (origin.runner.httpPort === 0) return redis;
  const { token, url } = server.http;
  return {
    ...redis,
    UPSTASH_REDIS_REST_URL: url,
    UPSTASH_REDIS_REST_TOKEN: token,
    KV_REST_API_URL: url,
    KV_REST_API_TOKEN: token,
  };
}

export function globalServer(): TestServer {
  const server = (workerShared as Holder)[CURRENT];
  if (server !== undefined) return server;
  throw new StoreError(
    'CLOSED There is no global server: add "zerohop/jest" or "zerohop/vitest" to setupFiles',
  );
}

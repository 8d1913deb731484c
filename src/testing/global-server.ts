/** The server that a test runner's setup file starts for each test file. */
import { StoreError } from "../api/errors.ts";
import { restoreNodeGlobals, setEnvironment, workerShared } from "../env/sandbox.ts";
import { startServer } from "./server.ts";
import type { ServerOptions, TestServer } from "./types.ts";

const KEY: unique symbol = Symbol.for("zerohop.globalServer");

type Holder = { [KEY]?: TestServer | undefined };

/**
 * The server of the worker's previous file ends here and not in an `afterAll`, which could run
 * before the hooks in which that file closes its clients.
 */
export async function startGlobalServer(
  options: ServerOptions,
  program: string,
): Promise<TestServer> {
  const holder = workerShared as Holder;
  restoreNodeGlobals();
  await holder[KEY]?.kill();
  holder[KEY] = undefined;
  const server = await startServer(options, program);
  holder[KEY] = server;
  const { host, port, url } = server;
  setEnvironment({ REDIS_URL: url, REDIS_HOST: host, REDIS_PORT: String(port) });
  return server;
}

export function globalServer(): TestServer {
  const server = (workerShared as Holder)[KEY];
  if (server !== undefined) return server;
  throw new StoreError(
    'CLOSED There is no global server: add "zerohop/jest" or "zerohop/vitest" to setupFiles',
  );
}

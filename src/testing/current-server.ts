/** The server of the current test file, and the variables that lead clients to it. */
import { StoreError } from "../api/errors.ts";
import { redirectBunClient, type Sandbox, setEnvironment, workerShared } from "../env/sandbox.ts";
import type { Address, HttpAddress, TestServer } from "./types.ts";

const CURRENT: unique symbol = Symbol.for("zerohop.currentServer");

/** A function, since a preset starts its server only when it is asked for. */
const holder = workerShared as { [CURRENT]?: (() => TestServer) | null };

export function setGlobalServer(server: (() => TestServer) | null): void {
  holder[CURRENT] = server;
}

export function hasGlobalServer(): boolean {
  return Boolean(holder[CURRENT]);
}

export function globalServer(): TestServer {
  const server = holder[CURRENT];
  if (server) return server();
  throw new StoreError(
    'CLOSED There is no global server: add "zerohop/jest" or "zerohop/vitest" to setupFiles',
  );
}

export function setVariables(sandbox: Sandbox, redis: Address, http: HttpAddress | null): void {
  redirectBunClient(sandbox, redis.url);
  setEnvironment(sandbox, {
    REDIS_URL: redis.url,
    REDIS_HOST: redis.host,
    REDIS_PORT: String(redis.port),
    ...(redis.password && { REDIS_PASSWORD: redis.password }),
    ...(http && {
      UPSTASH_REDIS_REST_URL: http.url,
      UPSTASH_REDIS_REST_TOKEN: http.token,
      KV_REST_API_URL: http.url,
      KV_REST_API_TOKEN: http.token,
    }),
  });
}

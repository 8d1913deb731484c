import { OOM } from "../../protocol/errors.ts";
import { type TestClient, TestServer } from "../test-server.ts";

export const REFUSAL: string = `-${OOM}\r\n`;

export function stat(client: TestClient, name: string): number {
  return Number(client.info("everything").get(name));
}

export function used(client: TestClient): number {
  return stat(client, "used_memory");
}

export function newServer(settings: Record<string, string>, threads = 2): TestServer {
  return new TestServer({ threads, settings });
}

/** Makes the monotonic clock advance by a fixed step on each read. */
export function tickingServer(settings: Record<string, string>, msPerLook: number): TestServer {
  const server = newServer(settings, 2);
  let now = 0;
  server.clock.monotonicMs = () => (now += msPerLook);
  return server;
}

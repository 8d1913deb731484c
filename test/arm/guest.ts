/** What the tests of `.ci/arm` share. */
import assert from "node:assert/strict";
import { say } from "../replication/support.ts";
import type { RespClient } from "../support/resp.ts";
import type { Server } from "../support/servers.ts";

export const MIB: number = 2 ** 20;
export const LIMIT_MS = 600_000;

/** A folder that the host and its emulated machine both see. */
export const sharedFolder: string | undefined = process.env["ZEROHOP_TEST_ARM_FILES"];

export function needsArm(): { skip?: string } {
  return sharedFolder === undefined ? { skip: "run .ci/arm" } : {};
}

export async function writeAll(client: RespClient, requests: readonly string[][]): Promise<void> {
  for (const words of requests)
    assert.doesNotMatch(String((await client.call(...words)).raw), /^-/, words[0]);
}

export async function connect(server: Server, count: number): Promise<RespClient[]> {
  const clients: RespClient[] = [];
  while (clients.length < count) clients.push(await server.connect());
  return clients;
}

/** Writes values of half a MiB, each filled with a letter that follows from its number. */
export async function fill(client: RespClient, count: number): Promise<void> {
  for (let n = 0; n < count; n++) assert.match(await say(client, "SET", `k${n}`, pageOf(n)), /OK/);
}

export function pageOf(n: number): Buffer {
  return Buffer.alloc(MIB / 2, 97 + (n % 26));
}

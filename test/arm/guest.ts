/** What the tests of `.ci/arm` share. */
import assert from "node:assert/strict";
import type { RespClient } from "../support/resp.ts";

/** A folder that the host and its emulated machine both see. */
export const sharedFolder: string | undefined = process.env["ZEROHOP_TEST_ARM_FILES"];

export function needsArm(): { skip?: string } {
  return sharedFolder === undefined ? { skip: "run .ci/arm" } : {};
}

/** Emulation makes every reply slow. */
export function patient(client: RespClient): RespClient {
  return Object.assign(client, { timeoutMs: 600_000 });
}

export async function writeAll(client: RespClient, requests: readonly string[][]): Promise<void> {
  for (const words of requests)
    assert.doesNotMatch(String((await client.call(...words)).raw), /^-/, words[0]);
}

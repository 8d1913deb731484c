/**
 * A server in a container. The short form has half the memory, and scales every size. After its
 * test, a server that has written an AOF or a snapshot must load that under the same cap.
 */

import { existsSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";
import { isLong } from "../support/environment.ts";
import { makeMemoryGroup } from "../support/memory-group.ts";
import { until } from "../support/owners.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { isDisconnect, type RespClient } from "../support/resp.ts";
import { type Launch, type Options, type Server, startZeroHop } from "../support/servers.ts";

export const GROUP_BYTES: number = (isLong ? 512 : 256) << 20;
/** A mebibyte in the long form. The heap of the short one is less than a third as large. */
export const MB: number = isLong ? 1 << 20 : 300 << 10;

export function outcomeOf(call: Promise<{ raw: Buffer }>): Promise<string> {
  return call.then(
    ({ raw }) => raw.toString("latin1", 0, 60).split("\r")[0]!,
    (error: Error) => (isDisconnect(error) ? "closed" : error.message),
  );
}

export async function fill(client: RespClient, megabytes: number): Promise<void> {
  const value = "v".repeat(10_000);
  for (let n = 0; n * 1e6 < megabytes * MB * 0.954; n++)
    await client.pipeline(Array.from({ length: 100 }, (_, i) => ["SET", `k${n}:${i}`, value]));
}

export type Capped = {
  readonly server: Server;
  readonly group: { kills(): number };
  connect(): Promise<RespClient>;
};

/** Skips the test where no control group can be made. */
export async function startCapped(
  t: TestContext,
  more: Options = {},
  groupBytes: number = GROUP_BYTES,
  environment: NodeJS.ProcessEnv = {},
): Promise<Capped | undefined> {
  // Before the group's own hook, which waits until the group is empty.
  let end = async (): Promise<void> => {};
  t.after(() => end());
  const group = makeMemoryGroup(groupBytes);
  if (typeof group === "string") return void t.skip(group);
  const options = { maxmemory: 300 * MB, appendonly: "yes", threads: "auto" };
  const rest = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0 };
  const dir = temporaryFolder();
  const all = { dir, ...options, ...rest, ...more };
  const launch = { ...group, environment };
  end = async () => removeFolder(dir);
  const server = await startZeroHop(all, launch);
  end = async () => {
    await server.end("SIGKILL");
    await loadFiles(all, launch).finally(() => removeFolder(dir));
  };
  const connect = async () => Object.assign(await server.connect(), { timeoutMs: 120_000 });
  return { server, group, connect };
}

/** A start fails unless the server is ready, with its data loaded. An AOF hides a snapshot. */
async function loadFiles(options: Options, launch: Launch): Promise<void> {
  const files = { yes: "appendonlydir", no: String(options["dbfilename"] ?? "dump.rdb") };
  for (const [appendonly, file] of Object.entries(files)) {
    if (!existsSync(path.join(String(options["dir"]), file))) continue;
    const server = await startZeroHop({ ...options, appendonly, "rdb-key-save-delay": 0 }, launch);
    await server.end("SIGKILL");
  }
}

/** Waits for the running snapshot, and returns its result. */
export async function saveStatus(client: RespClient): Promise<string> {
  const info = async () => (await client.call("INFO", "persistence")).raw.toString();
  await until(
    "the snapshot has ended",
    async () => /bgsave_in_progress:0/.test(await info()),
    120_000,
  );
  return /bgsave_status:(\w+)/.exec(await info())![1]!;
}

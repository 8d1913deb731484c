/** `openReplica`: a store that follows a server. */

import { StoreError } from "../../api/errors.ts";
import { toBinary } from "../../base/bytes.ts";
import { parseRedisUrl } from "../../base/redis-url.ts";
import type { CommandTable } from "../../commands/core/table.ts";
import { waitingDisk } from "../../env/files/disk.ts";
import { realTime } from "../../env/real-time.ts";
import { survey } from "../../journal/opening/survey.ts";
import { ONE_SHARD } from "../../replication/handshake.ts";
import { startThread } from "../open.ts";
import { configOf } from "../options.ts";
import { Store } from "../store.ts";
import type { ReplicaOptions, StoreOptions } from "../types.ts";

const POLL_MS = 5;
const TIMEOUT_MS = 10_000;

export async function openReplicaStore(
  url: string,
  options: ReplicaOptions,
  commands: CommandTable,
): Promise<Store> {
  const { name, reconnect, waitForSync = true, timeoutMs = TIMEOUT_MS, ...directives } = options;
  const primary = primaryOf(url);
  const settings: StoreOptions = {
    replicaName: name,
    replReconnectMinMs: reconnect?.minMs,
    replReconnectMaxMs: reconnect?.maxMs,
    ...primary,
    ...directives,
  };
  // The primary has the data, and only a snapshot lets a replica resume after a crash. But a log
  // that is there must stay current, since the next `open` loads it.
  const appendonly =
    settings.appendonly ??
    (settings.dir !== undefined && survey(waitingDisk, configOf(settings)).log === "whole");
  const thread = startThread({ ...settings, appendonly }, commands);
  const store = new Store(thread);
  const { context } = thread.server;
  for (const sinceMs = realTime.nowMs(); waitForSync; await realTime.sleep(POLL_MS)) {
    thread.attend();
    const state = context.replication.primary?.state;
    if (state === "connected") break;
    if (thread.lastWarning.includes(ONE_SHARD)) {
      thread.close(false);
      throw new StoreError(`OPTION url: ${ONE_SHARD}`);
    }
    // A primary that has answered may take long for its snapshot; repl-timeout bounds that.
    if (realTime.nowMs() - sinceMs < timeoutMs || state === "sync" || state === "handshake")
      continue;
    thread.close(false);
    const why = thread.lastWarning || "no answer";
    throw new StoreError(
      `TIMEOUT No data from ${primary.replicaof} within ${timeoutMs} ms: ${why}`,
    );
  }
  return store;
}

function primaryOf(text: string): StoreOptions {
  // A word alone is no address: it may be an unset variable.
  const url = String(text).includes(":") ? parseRedisUrl(String(text)) : null;
  if (url === null || url.isTls || url.host === "" || url.port === "*") {
    throw new StoreError("OPTION url: write redis://[user:password@]host[:port] or host:port");
  }
  if (!/^0?$/.test(url.db || (url.query["db"] ?? ""))) {
    throw new StoreError(
      'OPTION url: a replica copies all databases; choose one with call("SELECT", n)',
    );
  }
  const { host, password, port, query, username } = url;
  return {
    replicaof: `${host} ${port || 6379}`,
    masteruser: toBinary(username || query["username"] || ""),
    masterauth: toBinary(password || query["password"] || ""),
  };
}

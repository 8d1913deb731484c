/**
 * Directives of Redis 8 and of Valkey for features that are not here. They are known so that the
 * stock and rewritten files of those servers start this one.
 */

import { lowerText } from "../../base/bytes.ts";
import { type DirectiveSpec, good, plainLine, type ValueType } from "../directive.ts";
import type { DirectiveName } from "../directive-name.ts";
import {
  INT_MIN,
  INT64_MAX,
  integer,
  memory,
  memoryOrPercent,
  optionalText,
  yesNo,
} from "../value-types.ts";

const number = integer(INT_MIN, INT64_MAX);
const bytes = memory(0, INT64_MAX);
const words: ValueType = {
  ...optionalText,
  several: true,
  parse: (all) => good(all.join(" ")),
  rewrite: (name, text, standard) => (text === "" ? [] : plainLine(name, text, standard)),
};

export type Row = readonly [name: DirectiveName, type: ValueType, standard: string];

/** They tune, report or relax something, so ignoring them endangers neither data nor access. */
const WITHOUT_EFFECT: readonly Row[] = [
  // Redis
  ["aof-load-corrupt-tail-max-size", bytes, "0"],
  ["array-slice-size", number, "4096"],
  ["array-sparse-kmax", number, "10"],
  ["array-sparse-kmin", number, "5"],
  ["cluster-compatibility-sample-ratio", number, "0"],
  ["cluster-slot-migration-handoff-max-lag-bytes", bytes, "1048576"],
  ["cluster-slot-migration-max-archived-tasks", number, "32"],
  ["cluster-slot-migration-sync-buffer-drain-timeout", number, "60000"],
  ["key-memory-histograms", yesNo, "no"],
  ["lazyexpire-nested-arbitrary-keys", yesNo, "yes"],
  ["lookahead", number, "16"],
  ["repl-rdb-channel", yesNo, "yes"],
  ["replica-full-sync-buffer-limit", bytes, "0"],
  ["slowlog-entry-max-argc", number, "32"],
  ["slowlog-entry-max-string-len", bytes, "128"],
  ["vset-force-single-threaded-execution", yesNo, "no"],
  // Both
  ["cluster-slot-stats-enabled", words, "no"],
  ["lua-enable-deprecated-api", yesNo, "no"],
  ["prefetch-batch-max-size", number, "16"],
  // Valkey
  ["active-defrag-cycle-us", number, "500"],
  ["cluster-blacklist-ttl", number, "60"],
  ["cluster-config-save-behavior", optionalText, "sync"],
  ["cluster-manual-failover-timeout", number, "5000"],
  ["cluster-message-gossip-perc", number, "10"],
  ["cluster-slot-migration-log-max-len", number, "1000"],
  ["debug-context", optionalText, ""],
  ["dual-channel-replication-enabled", yesNo, "no"],
  ["enable-debug-assert", yesNo, "no"],
  ["events-per-io-thread", number, "2"],
  ["extended-redis-compatibility", yesNo, "no"],
  ["hash-seed", optionalText, ""],
  ["io-threads-always-active", yesNo, "no"],
  ["lua-enable-insecure-api", yesNo, "no"],
  ["min-io-threads-avoid-copy-reply", number, "7"],
  ["min-string-size-avoid-copy-reply", bytes, "16384"],
  ["min-string-size-avoid-copy-reply-threaded", bytes, "65536"],
  ["mptcp", yesNo, "no"],
  ["rdb-version-check", optionalText, "strict"],
  ["rdma-bind", words, ""],
  ["rdma-completion-vector", number, "-1"],
  ["rdma-rx-size", bytes, "1048576"],
  ["repl-mptcp", yesNo, "no"],
  ["slot-migration-max-failover-repl-bytes", optionalText, "0"],
];

/** They decide who connects, where and as whom, or which data is kept: only the default works. */
const NOT_SUPPORTED: readonly Row[] = [
  ["cluster-bus-port-protected-mode", yesNo, "no"],
  ["cluster-databases", number, "1"],
  ["import-mode", yesNo, "no"],
  ["rdma-port", number, "0"],
];

/** Redis gives a level, and Valkey a method. */
const compression: ValueType = {
  ...optionalText,
  parse: ([word = ""]) => good(word === "0" ? "no" : lowerText(word)),
};

/** Those of Redis 8.10 and 8.12, and of Valkey 9.2. Only the default works. */
const LATEST: readonly Row[] = [
  // Redis
  ["backup-sealed-ttl", number, "0"],
  ["backupdirname", optionalText, "backupdir"],
  ["bitmap-default-roaring", yesNo, "no"],
  ["config-rewrite-source-aware", yesNo, "no"],
  ["hash-max-template-entries", number, "0"],
  ["hash-min-template-entries", number, "0"],
  ["hash-rdb-load-max-template-entries", number, "0"],
  ["hash-rdb-load-min-template-entries", number, "0"],
  ["hash-rdb-load-template-disassembly-threshold", number, "0"],
  ["io-threads-client-types", words, "all"],
  ["off-cpu-tracking", yesNo, "yes"],
  ["preload-file", optionalText, ""],
  ["repl-compression-max-latency", number, "100"],
  ["stream-stats", yesNo, "no"],
  ["tls-expected-peer-name", optionalText, ""],
  // Both
  ["repl-compression", compression, "no"],
  ["tls-groups", optionalText, ""],
  // Valkey
  ["cluster-replica-priority", number, "0"],
  ["forkless-infrastructure-enabled", yesNo, "no"],
  ["forkless-policy", optionalText, "require-fork"],
  ["hotkeys-sampling-percentage", number, "1"],
  ["hotkeys-top-k", number, "0"],
  ["hotkeys-window-seconds", number, "1"],
  ["maxclients-reserved", number, "0"],
  ["maxmemory-scripts", memoryOrPercent(), "0"],
  ["priority-preemptive-poll-interval-us", number, "2000"],
  ["priority-subnets", words, ""],
  ["repl-throttling-enabled", yesNo, "no"],
  ["tls-alt-cert-file", optionalText, ""],
  ["tls-alt-key-file", optionalText, ""],
];

export function specsOf(rows: readonly Row[], support: "accepted" | "default"): DirectiveSpec[] {
  const summary = "A directive of Redis 8 or Valkey.";
  return rows.map(([name, type, standard]) => ({
    name,
    type,
    default: standard,
    support,
    hidden: true,
    summary,
  }));
}

export const NEWER: readonly DirectiveSpec[] = [
  ...specsOf(WITHOUT_EFFECT, "accepted"),
  ...specsOf([...NOT_SUPPORTED, ...LATEST], "default"),
  { ...specsOf([["tls-alt-key-file-pass", optionalText, ""]], "default")[0]!, sensitive: true },
];

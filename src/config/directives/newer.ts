/**
 * Directives of Redis 8 and of Valkey for features that are not here. They are known so that the
 * stock and rewritten files of those servers start this one.
 */

import { type DirectiveSpec, good, plainLine, type ValueType } from "../directive.ts";
import type { DirectiveName } from "../directive-name.ts";
import { INT_MIN, INT64_MAX, integer, memory, optionalText, yesNo } from "../value-types.ts";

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
  ...specsOf(NOT_SUPPORTED, "default"),
];

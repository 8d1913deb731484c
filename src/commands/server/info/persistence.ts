/** INFO's Persistence section: snapshots, plus Redis fields that do not apply here. */

import { fence } from "../../../env/memory-order.ts";
import { keptUnits } from "../../../keyspace/snapshot/kept-limit.ts";
import { SNAPSHOT_NONE } from "../../../keyspace/snapshot/kept-values.ts";
import { UNIT_BYTES } from "../../../limits.ts";
import { H_SNAPSHOT } from "../../../memory/layout.ts";
import { type Field, family, field, idle, ratio, type Section } from "./section.ts";
import type { InfoView } from "./view.ts";

/** Seconds since an operation began; -1 if it is not running. */
function secondsSince(unixSeconds: number, { server }: InfoView): number {
  if (unixSeconds === 0) return -1;
  return Math.max(0, Math.floor(server.store.clock.unixMs / 1000) - unixSeconds);
}

/** A load of up to this many bytes takes much less than a second. */
const QUICK_LOAD_BYTES = 4 << 20;

function secondsLeft(seconds: number, loaded: number, rest: number): number {
  if (rest <= QUICK_LOAD_BYTES) return 0;
  // The start is known to the second, so the first second may have been a millisecond.
  return loaded > 0 && seconds > 1 ? Math.floor((seconds * rest) / loaded) : 1;
}

/**
 * Redis's loading fields. ioredis sleeps for the reported time left, or a second if there is none.
 */
function loadingLines(view: InfoView): string[] {
  const { files, gate } = view.server;
  const since = files.get("loading_since");
  if (since === 0) return gate.isLoading ? ["loading_eta_seconds:0"] : [];
  const whole = files.get("loading_bytes");
  const loaded = files.get("loaded_bytes");
  const left = secondsLeft(secondsSince(since, view), loaded, whole - loaded);
  return [
    `loading_start_time:${since}`,
    `loading_total_bytes:${whole}`,
    "loading_rdb_used_mem:0",
    `loading_loaded_bytes:${loaded}`,
    `loading_loaded_perc:${whole === 0 ? "0.00" : ((100 * loaded) / whole).toFixed(2)}`,
    `loading_eta_seconds:${left}`,
  ];
}

function logLines({ server: { files } }: InfoView): string[] {
  if (files.get("log_on") === 0) return [];
  return [
    `aof_current_size:${files.get("log_bytes")}`,
    `aof_base_size:${files.get("log_base_bytes")}`,
    `aof_pending_rewrite:${files.get("rewrite_asked")}`,
    `aof_buffer_length:${files.get("log_unwritten")}`,
    `aof_pending_bio_fsync:${files.get("log_syncing")}`,
    "aof_delayed_fsync:0",
  ];
}

function isSnapshotRunning({ server }: InfoView): boolean {
  return Atomics.load(server.store.control, H_SNAPSHOT) !== SNAPSHOT_NONE;
}

function copiedBytes({ server }: InfoView): number {
  return keptUnits(server.store.control) * UNIT_BYTES;
}

/** 0 while no snapshot runs. */
function ofSnapshot(name: string, about: string, value: (view: InfoView) => number): Field {
  return field(name, about, (view) => (isSnapshotRunning(view) ? value(view) : 0));
}

export const PERSISTENCE: Section = {
  title: "Persistence",
  names: ["persistence"],
  inDefault: true,
  about: "Snapshots of the dataset.",
  entries: [
    field("loading", "1 as long as commands are answered -LOADING.", ({ server }) =>
      Number(server.gate.isLoading),
    ),
    field("async_loading", "1 while a replica loads one and serves its old data.", ({ server }) =>
      Number(server.gate.isLoadingBeside),
    ),
    ofSnapshot("current_cow_peak", "The peak of `current_cow_size`.", (view) =>
      Math.max(copiedBytes(view), view.server.files.get("snapshot_peak")),
    ),
    ofSnapshot(
      "current_cow_size",
      "Bytes of old values that the running snapshot keeps.",
      copiedBytes,
    ),
    ...idle("That size is always current.", { current_cow_size_age: 0 }),
    field(
      "current_fork_perc",
      "The percentage of the keys that the running snapshot has written.",
      (view) => {
        const { files } = view.server;
        return ratio(
          isSnapshotRunning(view) ? 100 * files.get("snapshot_keys") : 0,
          files.get("snapshot_total"),
        );
      },
    ),
    ofSnapshot("current_save_keys_processed", "Keys that it has written.", ({ server }) =>
      server.files.get("snapshot_keys"),
    ),
    ofSnapshot("current_save_keys_total", "Keys at its start.", ({ server }) =>
      server.files.get("snapshot_total"),
    ),
    field(
      "rdb_changes_since_last_save",
      "Changes of keys since the last snapshot, or the start.",
      ({ server }) => Math.max(0, server.stats.sum("dirty") - server.files.get("saved_changes")),
    ),
    field("rdb_bgsave_in_progress", "1 while a snapshot is written.", ({ server }) =>
      server.files.get("saving_since") === 0 ? server.files.get("syncing") : 1,
    ),
    field("rdb_last_save_time", "When the last snapshot was written, or the start.", ({ server }) =>
      server.files.get("saved_at"),
    ),
    field("rdb_last_bgsave_status", "Whether the last snapshot could be written.", ({ server }) =>
      server.files.get("save_failed") === 0 ? "ok" : "err",
    ),
    field("rdb_last_bgsave_time_sec", "Seconds that the last snapshot took.", ({ server }) =>
      server.files.get("save_seconds"),
    ),
    field("rdb_current_bgsave_time_sec", "Seconds since the one under way began.", (view) =>
      secondsSince(view.server.files.get("saving_since"), view),
    ),
    field("rdb_saves", "Snapshots written since the start.", ({ server }) =>
      server.files.get("saves"),
    ),
    field(
      "rdb_saves_consecutive_failures",
      "Snapshots that could not be written since the last good one.",
      ({ server }) => server.files.get("save_failures"),
    ),
    field("rdb_last_cow_size", "`current_cow_peak` of the last snapshot.", ({ server }) =>
      server.files.get("save_peak"),
    ),
    field("rdb_last_load_keys_expired", "Keys that had expired when loaded.", ({ server }) =>
      server.files.get("expired_keys"),
    ),
    field("rdb_last_load_keys_loaded", "Keys that were loaded.", ({ server }) =>
      server.files.get("loaded_keys"),
    ),
    field("aof_enabled", "1 while changes go to an append-only file.", ({ server }) =>
      server.files.get("log_on"),
    ),
    field(
      "aof_rewrite_in_progress",
      "1 while the log is rewritten, or about to be.",
      ({ server }) => {
        const { config, files } = server;
        const isDue = files.get("log_restarts") !== 0 || files.get("log_on") === 0;
        // A rewrite is asked for before the log is on.
        fence();
        const isStarting = config.appendOnly && isDue;
        return isStarting || files.get("rewrite_asked") + files.get("rewriting_since") > 0 ? 1 : 0;
      },
    ),
    field(
      "aof_rewrite_scheduled",
      "1 if a rewrite was asked for and has not begun.",
      ({ server }) => server.files.get("rewrite_asked"),
    ),
    field("aof_last_rewrite_time_sec", "Seconds that the last rewrite took.", ({ server }) =>
      server.files.get("rewrite_seconds"),
    ),
    field("aof_current_rewrite_time_sec", "Seconds since the one under way began.", (view) =>
      secondsSince(view.server.files.get("rewriting_since"), view),
    ),
    field("aof_last_bgrewrite_status", "Whether the last rewrite went well.", ({ server }) =>
      server.files.get("rewrite_failures") === 0 ? "ok" : "err",
    ),
    field("aof_rewrites", "Rewrites since the start.", ({ server }) =>
      server.files.get("rewrites"),
    ),
    field(
      "aof_rewrites_consecutive_failures",
      "Rewrites that have failed since the last good one.",
      ({ server }) => server.files.get("rewrite_failures"),
    ),
    field("aof_last_write_status", "Whether the log can be written.", ({ server }) =>
      server.files.get("log_failed") === 0 ? "ok" : "err",
    ),
    field("aof_last_cow_size", "`current_cow_peak` of the last rewrite.", ({ server }) =>
      server.files.get("rewrite_peak"),
    ),
    ...idle("No module forks.", {
      module_fork_in_progress: 0,
      module_fork_last_cow_size: 0,
    }),
    family(
      "aof_<figure>",
      "While changes are logged, the size and state of the log. `aof_delayed_fsync` is always 0.",
      logLines,
    ),
    family(
      "loading_<figure>",
      "While a snapshot or the append-only file is loaded, how far it is. `loading_rdb_used_mem` is always 0.",
      loadingLines,
    ),
  ],
};

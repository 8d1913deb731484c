/** INFO's Stats section: what was done since the start or the last CONFIG RESETSTAT. */
import { H_TRACKED_ITEMS, H_TRACKED_KEYS } from "../../../memory/layout.ts";
import { errorStat, type StatName } from "../../../observe/counters.ts";
import { CHANNEL, PATTERN, SHARD_CHANNEL } from "../../core/hosts/pubsub.ts";
import { type Field, field, idle, type Section } from "./section.ts";

function counter(name: string, about: string, stat: StatName): Field {
  return field(name, about, (view) => view.stat(stat));
}

function kilobytes(name: string, about: string, stat: StatName): Field {
  return field(name, about, (view) => (view.stat(stat) / 1024).toFixed(2));
}

/** A process-wide counter, the same on every port. */
function whole(name: string, about: string, stat: StatName): Field {
  return field(name, about, ({ server }) => Math.round(server.stats.sum(stat)));
}

export const STATS: Section = {
  title: "Stats",
  names: ["stats"],
  inDefault: true,
  about: "Counters; on an owner's port, those of the connections that came by it.",
  entries: [
    counter("total_connections_received", "Connections accepted.", "connections_received"),
    counter("total_commands_processed", "Commands run.", "commands_processed"),
    counter("instantaneous_ops_per_sec", "Commands in the last second.", "ops_per_sec"),
    counter("total_net_input_bytes", "Bytes read.", "net_input_bytes"),
    counter("total_net_output_bytes", "Bytes written.", "net_output_bytes"),
    counter("total_net_repl_input_bytes", "Bytes from the primary.", "net_repl_input_bytes"),
    counter("total_net_repl_output_bytes", "Bytes to replicas.", "net_repl_output_bytes"),
    kilobytes("instantaneous_input_kbps", "KiB read in the last second.", "input_bytes_per_sec"),
    kilobytes(
      "instantaneous_output_kbps",
      "KiB written in the last second.",
      "output_bytes_per_sec",
    ),
    kilobytes(
      "instantaneous_input_repl_kbps",
      "KiB from the primary in the last second.",
      "repl_input_bytes_per_sec",
    ),
    kilobytes(
      "instantaneous_output_repl_kbps",
      "KiB to replicas in the last second.",
      "repl_output_bytes_per_sec",
    ),
    counter("rejected_connections", "Refused because of `maxclients`.", "connections_rejected"),
    counter("sync_full", "Full syncs of replicas.", "sync_full"),
    counter("sync_partial_ok", "Replicas that went on from where they were.", "sync_partial_ok"),
    counter("sync_partial_err", "Replicas that wanted to, and could not.", "sync_partial_err"),
    counter(
      "expired_subkeys",
      "Fields of hashes removed because their time had passed.",
      "expired_subkeys",
    ),
    counter(
      "expired_subkeys_active",
      "Of those, the ones that no command met.",
      "expired_subkeys_active",
    ),
    counter("expired_keys", "Keys removed because their time had passed.", "expired_keys"),
    counter(
      "expired_keys_active",
      "Of those, the ones that no command met.",
      "expired_keys_active",
    ),
    field(
      "expired_stale_perc",
      "While expiry is behind, the estimated percentage of keys with a TTL that have expired.",
      ({ server: { stats } }) =>
        (
          (100 * stats.sum("expiry_sampled_stale")) /
          (stats.sum("expiry_sampled_keys") || 1)
        ).toFixed(2),
    ),
    counter(
      "expired_time_cap_reached_count",
      "Times that expiry was put off.",
      "expired_time_cap_reached",
    ),
    field("expire_cycle_cpu_milliseconds", "Spent on finding keys whose time had passed.", (view) =>
      Math.round(view.server.stats.sum("expire_cycle_usec") / 1000),
    ),
    counter("evicted_keys", "Keys evicted because of `maxmemory`.", "evicted_keys"),
    counter(
      "evicted_clients",
      "Clients closed by `maxmemory-clients`, or to keep the container alive.",
      "evicted_clients",
    ),
    counter("evicted_scripts", "Scripts of EVAL that made room for others.", "evicted_scripts"),
    field(
      "total_eviction_exceeded_time",
      "Milliseconds for which more than `maxmemory` was in use.",
      ({ server }) => server.services.memory.exceeded.totalMs(),
    ),
    field(
      "current_eviction_exceeded_time",
      "Of those, the ones of the excess that lasts.",
      ({ server }) => server.services.memory.exceeded.currentMs(),
    ),
    counter("keyspace_hits", "Reads that found their key.", "keyspace_hits"),
    counter("keyspace_misses", "Reads that did not.", "keyspace_misses"),
    field("pubsub_channels", "Channels with subscribers.", ({ server }) =>
      server.services.channels.count(CHANNEL, -1),
    ),
    field("pubsub_patterns", "Patterns with subscribers.", ({ server }) =>
      server.services.channels.count(PATTERN, -1),
    ),
    field("pubsubshard_channels", "Shard channels with subscribers.", ({ server }) =>
      server.services.channels.count(SHARD_CHANNEL, -1),
    ),
    ...idle("Snapshots do not fork.", { latest_fork_usec: 0, total_forks: 0 }),
    whole("migrate_cached_sockets", "Idle connections that MIGRATE keeps.", "migrate_sockets"),
    whole(
      "slave_expires_tracked_keys",
      "Keys that a writable replica expires by itself.",
      "replica_own_keys",
    ),
    whole("active_defrag_hits", "Blocks that compaction has moved.", "compaction_moved"),
    whole("active_defrag_misses", "Blocks that it has left in place.", "compaction_kept"),
    ...idle("Compaction counts blocks, not keys.", {
      active_defrag_key_hits: 0,
      active_defrag_key_misses: 0,
    }),
    whole(
      "total_active_defrag_time",
      "Milliseconds for which threads have had a compaction under way.",
      "compaction_ms",
    ),
    field("current_active_defrag_time", "Milliseconds of the compaction under way.", ({ server }) =>
      Math.ceil(server.stats.most("compaction_pass_ms")),
    ),
    field("tracking_total_keys", "Keys that tracking clients have read.", ({ server }) =>
      Atomics.load(server.store.control, H_TRACKED_KEYS),
    ),
    field(
      "tracking_total_items",
      "Pairs of a tracking client and a key that it has read.",
      ({ server }) => Atomics.load(server.store.control, H_TRACKED_ITEMS),
    ),
    whole(
      "tracking_total_prefixes",
      "Prefixes that clients track, counted by each thread.",
      "tracking_prefixes",
    ),
    counter(
      "unexpected_error_replies",
      "Commands of the primary or the append-only file that failed here.",
      "unexpected_errors",
    ),
    counter("total_error_replies", "Error replies.", "error_replies"),
    whole("dump_payload_sanitizations", "Payloads that RESTORE has checked.", "restored_payloads"),
    counter("total_reads_processed", "Reads from connections.", "reads_processed"),
    counter("total_writes_processed", "Writes to connections.", "writes_processed"),
    ...idle("Every thread reads and writes for itself.", {
      io_threaded_reads_processed: 0,
      io_threaded_writes_processed: 0,
    }),
    counter(
      "client_query_buffer_limit_disconnections",
      "Clients closed by `client-query-buffer-limit`.",
      "query_limit_disconnections",
    ),
    counter(
      "client_output_buffer_limit_disconnections",
      "Clients closed by `client-output-buffer-limit`.",
      "output_limit_disconnections",
    ),
    ...idle("Buffers are shared by all connections of a thread.", {
      reply_buffer_shrinks: 0,
      reply_buffer_expands: 0,
    }),
    whole("eventloop_cycles", "Turns of the event loops of all threads.", "eventloop_cycles"),
    whole(
      "eventloop_duration_sum",
      "Microseconds in which they did not wait, a tenth of a second old at most.",
      "eventloop_usec",
    ),
    field("eventloop_duration_cmd_sum", "Microseconds of running commands.", ({ server }) =>
      Math.round(server.commandStats.totalUsec(server.stats.rowsWith("commands_processed"))),
    ),
    whole(
      "instantaneous_eventloop_cycles_per_sec",
      "Turns of the event loops in the last second.",
      "eventloop_cycles_per_sec",
    ),
    field(
      "instantaneous_eventloop_duration_usec",
      "Microseconds of a turn, as a mean over the last second.",
      ({ server }) => {
        const cycles = server.stats.sum("eventloop_cycles_per_sec");
        return cycles === 0 ? 0 : Math.round(server.stats.sum("eventloop_usec_per_sec") / cycles);
      },
    ),
    whole(
      "slowlog_commands_count",
      "Calls that were slow enough for the slow log.",
      "slow_commands",
    ),
    field("slowlog_commands_time_ms_max", "Milliseconds of the slowest of them.", ({ server }) =>
      server.stats.most("slow_commands_ms_max").toFixed(2),
    ),
    field("slowlog_commands_time_ms_sum", "Milliseconds of all of them.", ({ server }) =>
      server.stats.sum("slow_commands_ms").toFixed(2),
    ),
    counter("acl_access_denied_auth", "Logins that failed.", errorStat("WRONGPASS")),
    counter("acl_access_denied_cmd", "Commands that their user may not run.", "acl_denied_command"),
    counter("acl_access_denied_key", "Commands refused for a key.", "acl_denied_key"),
    counter("acl_access_denied_channel", "Commands refused for a channel.", "acl_denied_channel"),
    counter(
      "acl_access_denied_tls_cert",
      "Certificates that named no enabled user; see `tls-auth-clients-user`.",
      "acl_denied_certificate",
    ),
  ],
};

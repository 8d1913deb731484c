/** Every counter in shared memory, in the order of a row, with its metric if it has one. */

export type CounterSpec = {
  /** The name of its Prometheus counter or gauge, without the prefix. */
  readonly counter?: string;
  readonly gauge?: string;
  readonly help?: string;
  /**
   * CONFIG RESETSTAT clears only counters without a kind. The kind "sessions" is a gauge that a
   * thread updates as its sessions open, change and close.
   */
  readonly kind?: "state" | "sessions";
  /** Counted per thread only, not per shard owner's port. */
  readonly perThread?: true;
};

/** The values of `memory_pressure`. */
export const PRESSURE_LEVELS = ["none", "tight", "full", "refusing"] as const;
export type PressureLevel = (typeof PRESSURE_LEVELS)[number];

const TABLE = {
  keyspace_hits: { counter: "keyspace_hits_total", help: "Reads that found their key." },
  keyspace_misses: { counter: "keyspace_misses_total", help: "Reads that did not." },
  expired_keys: {
    counter: "expired_keys_total",
    help: "Keys removed because their time had passed.",
  },
  expired_subkeys: {
    counter: "expired_subkeys_total",
    help: "Fields of hashes removed because their time had passed.",
  },
  expiry_sampled_keys: { kind: "state" },
  expiry_sampled_stale: { kind: "state" },
  expired_keys_active: {},
  expired_subkeys_active: {},
  evicted_keys: { counter: "evicted_keys_total", help: "Keys evicted because of maxmemory." },
  evicted_scripts: {
    counter: "evicted_scripts_total",
    help: "Scripts of EVAL that made room for others.",
  },
  eviction_exceeded_ms: {
    counter: "eviction_exceeded_milliseconds_total",
    help: "Milliseconds for which more than maxmemory was in use.",
  },
  eviction_slice_max_usec: {
    gauge: "eviction_slice_max_usec",
    help: "Longest microseconds of eviction at a stretch; CONFIG RESETSTAT clears it.",
  },
  eviction_slice_max_keys: {
    gauge: "eviction_slice_max_keys",
    help: "Most keys evicted at a stretch; CONFIG RESETSTAT clears it.",
  },
  eviction_slice_max_visits: {
    gauge: "eviction_slice_max_visits",
    help: "Most slots, segments and records looked at in a stretch of eviction; CONFIG RESETSTAT clears it.",
  },
  eviction_slice_max_bytes: {
    gauge: "eviction_slice_max_bytes",
    help: "Most bytes of keys evicted at a stretch; CONFIG RESETSTAT clears it.",
  },
  memory_waits: {
    counter: "memory_waits_total",
    help: "Times that a session was set aside until keys were evicted.",
  },
  buffer_waits: {
    counter: "buffer_waits_total",
    help: "Times that a session was set aside until other clients' buffers had drained.",
  },
  memory_pressure: {
    gauge: "memory_pressure",
    help: "How short the container is of memory for clients: 0 none, 1 tight, 2 full, 3 refusing.",
    kind: "sessions",
    perThread: true,
  },
  dirty: {
    gauge: "rdb_changes_since_last_save",
    help: "Changes of keys since the last snapshot, or the start. The first sample holds them all.",
    kind: "state",
  },
  commands_processed: { counter: "commands_processed_total", help: "Commands run." },
  connections_received: {
    counter: "accepted_connections_total",
    help: "Connections accepted, by thread: what shows that threads share them.",
  },
  /** Like connections_received, for the acceptor. */
  connections_arrived: { kind: "state" },
  /** Connections waiting in the acceptor, which count towards `maxclients`. */
  connections_reserved: { kind: "state" },
  connections_rejected: {
    counter: "rejected_connections_total",
    help: "Refused because of maxclients, or for lack of memory.",
  },
  net_input_bytes: { counter: "net_input_bytes_total", help: "Bytes read from clients." },
  net_output_bytes: { counter: "net_output_bytes_total", help: "Bytes written to clients." },
  net_repl_input_bytes: {
    counter: "replication_input_bytes_total",
    help: "Bytes from the primary.",
  },
  net_repl_output_bytes: { counter: "replication_output_bytes_total", help: "Bytes to replicas." },
  sync_full: { counter: "full_syncs_total", help: "Full syncs of replicas." },
  sync_partial_ok: {
    counter: "partial_syncs_total",
    help: "Replicas that went on where they were.",
  },
  sync_waits: {
    counter: "sync_waits_total",
    help: "Batches of replies that have waited for min-sync-replicas.",
  },
  sync_wait_usec: {
    counter: "sync_wait_microseconds_total",
    help: "Microseconds that they have waited.",
  },
  sync_disconnections: {
    counter: "sync_disconnections_total",
    help: "Clients that were closed because too few replicas confirmed a write.",
  },
  sync_partial_err: {
    counter: "refused_partial_syncs_total",
    help: "Replicas that wanted to go on where they were, and could not.",
  },
  unexpected_errors: {
    counter: "replication_errors_total",
    help: "Commands of the primary or the append-only file that failed here.",
  },
  reads_processed: { counter: "reads_processed_total", help: "Reads from connections." },
  writes_processed: { counter: "writes_processed_total", help: "Writes to connections." },
  error_replies: { counter: "error_replies_total", help: "Error replies." },
  /** Errors with a script's custom code that did not fit in `ErrorNames`. */
  unnamed_errors: {},
  lazyfreed_objects: {
    counter: "lazyfreed_objects_total",
    help: "Keys of flushed databases that were freed.",
  },
  keyed_commands_local: {
    counter: "keyed_commands_local_total",
    help: "Commands with keys run by the thread that received them.",
  },
  replay_commands: {},
  replay_batched_commands: {},
  replay_helped_commands: {},
  replay_parallel_usec: {},
  lock_acquisitions: { counter: "lock_acquisitions_total", help: "Locks of shards taken." },
  lock_contended: { counter: "lock_contended_total", help: "Of those, not had at once." },
  lock_wait_usec: { counter: "lock_wait_usec_total", help: "Microseconds of waiting for locks." },
  lock_hold_max_usec: {
    gauge: "lock_hold_max_usec",
    help: "Longest microseconds that locks were held, not by eviction; CONFIG RESETSTAT clears it.",
  },
  mailbox_messages: { counter: "mailbox_messages_total", help: "Messages between threads." },
  parked_sessions: {
    counter: "parked_sessions_total",
    help: "Times that a session was set aside because of a lock or of memory.",
  },
  acl_denied_command: {
    counter: "acl_denied_command_total",
    help: "Commands that their user may not run.",
  },
  acl_denied_key: { counter: "acl_denied_key_total", help: "Commands refused for a key." },
  acl_denied_channel: {
    counter: "acl_denied_channel_total",
    help: "Commands refused for a channel.",
  },
  acl_denied_certificate: {},
  slow_commands: {},
  slow_commands_ms: {},
  slow_commands_ms_max: {},
  evicted_clients: {
    counter: "evicted_clients_total",
    help: "Clients closed by maxmemory-clients.",
  },
  output_limit_disconnections: {
    counter: "client_output_buffer_limit_disconnections_total",
    help: "Clients closed by client-output-buffer-limit.",
  },
  query_limit_disconnections: {
    counter: "client_query_buffer_limit_disconnections_total",
    help: "Clients closed by client-query-buffer-limit.",
  },
  active_clients: { kind: "state" },
  memory_peak_seconds: { kind: "state" },
  recent_input_buffer_max: { kind: "state" },
  recent_output_buffer_max: { kind: "state" },
  js_heap_used: {
    gauge: "js_heap_used",
    help: "Bytes of the thread's JavaScript heap, a second old at most.",
    kind: "state",
    perThread: true,
  },
  expire_cycles: {},
  expire_cycle_usec: {
    counter: "expire_cycle_usec_total",
    help: "Microseconds of finding keys whose time had passed.",
    perThread: true,
  },
  expired_time_cap_reached: {
    counter: "expired_time_cap_reached_total",
    help: "Times that expiry was put off.",
  },
  protocol_errors: {
    counter: "protocol_errors_total",
    help: "Connections closed because they did not speak the protocol.",
  },
  work_bytes_copied_max: {},
  work_entries_moved_max: {
    gauge: "work_entries_moved_max",
    help: "Most table entries moved by one change; CONFIG RESETSTAT clears it.",
  },
  work_elements_visited_max: {},
  ops_per_sec: { kind: "state" },
  input_bytes_per_sec: { kind: "state" },
  output_bytes_per_sec: { kind: "state" },
  repl_input_bytes_per_sec: { kind: "state" },
  repl_output_bytes_per_sec: { kind: "state" },
  migrate_sockets: { kind: "state" },
  replica_own_keys: { kind: "state" },
  restored_payloads: {},
  compaction_moved: {},
  compaction_kept: {},
  compaction_ms: {},
  compaction_pass_ms: { kind: "state" },
  eventloop_cycles: {
    counter: "eventloop_cycles_total",
    help: "Turns of the thread's event loop.",
    perThread: true,
  },
  eventloop_usec: {
    counter: "eventloop_usec_total",
    help: "Microseconds in which the thread's event loop did not wait.",
    perThread: true,
  },
  eventloop_cron_usec: {},
  eventloop_usec_max: {},
  eventloop_commands_max: {},
  eventloop_cycles_per_sec: { kind: "state" },
  eventloop_usec_per_sec: { kind: "state" },
  moved_clients: {
    counter: "moved_clients_total",
    help: "Clients that the thread has taken from another.",
    perThread: true,
  },
  // Over TLS or HTTP, with or without a session.
  connections_staying: { kind: "state" },
  connections_current: {
    gauge: "connected_clients",
    help: "Clients connected now.",
    kind: "sessions",
  },
  blocked_clients: {
    gauge: "blocked_clients",
    help: "Clients whose command waits: for a key, for replicas or for the end of CLIENT PAUSE.",
    kind: "sessions",
  },
  clients_in_timeout_table: {
    gauge: "clients_in_timeout_table",
    help: "Blocked clients whose command waits for a certain time only.",
    kind: "sessions",
  },
  pubsub_clients: {
    gauge: "pubsub_clients",
    help: "Clients that subscribe to something.",
    kind: "sessions",
  },
  watching_clients: {
    gauge: "watching_clients",
    help: "Clients that watch keys.",
    kind: "sessions",
  },
  tracking_clients: {
    gauge: "tracking_clients",
    help: "Clients with tracking on.",
    kind: "sessions",
  },
  tracking_keys: {
    gauge: "tracking_keys",
    help: "Keys that tracking clients have read.",
    kind: "sessions",
  },
  tracking_items: {
    gauge: "tracking_items",
    help: "Pairs of a tracking client and a key that it has read.",
    kind: "sessions",
  },
  tracking_prefixes: {
    gauge: "tracking_prefixes",
    help: "Prefixes that clients track, counted by each thread.",
    kind: "sessions",
  },
} as const;

export type CounterName = keyof typeof TABLE;

export const COUNTERS: Readonly<Record<CounterName, CounterSpec>> = TABLE;

export const COUNTER_NAMES: readonly CounterName[] = Object.keys(TABLE) as CounterName[];

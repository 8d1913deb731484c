/**
 * Every maximum and every default that is not a directive. What a user can set is in
 * `config/`; what only the code relies on is here, with its unit in the name.
 *
 * Relations between limits are asserted in `limits.test.ts`, not by their readers.
 */

// Keys and slots.

/** Slots of the keyspace, as in Redis Cluster. */
export const SLOTS = 16384;
/** A string longer than this is a block of its own and may be pinned while it is written out. */
export const BIG_STRING_BYTES: number = 64 * 1024;

// The heap.

/** Pointers count units of this many bytes. */
export const UNIT_BYTES = 8;
/** The largest chunk: no typed-array index may reach 2^31, and a pointer has 27 bits for it. */
export const CHUNK_BYTES_MAX: number = 1024 * 1024 * 1024;
/** The smallest chunk: its page table must be a small part of it. */
export const CHUNK_BYTES_MIN: number = 4 * 1024 * 1024;
/** Chunks that a pointer's upper 5 bits can name. */
export const CHUNKS_MAX = 32;
/** Part of a control group's memory that the heap may take; the rest is for everything else. */
export const HEAP_SHARE = 0.9;
/** What it may take of a small one, however many threads there are. */
export const HEAP_SHARE_LEAST = 0.1;
/** Part of it within which `threads auto` keeps the server and its threads. */
export const PROGRAM_SHARE = 0.25;
/** Part of the heap that keys may fill before they are evicted, if nothing is fragmented. */
export const EVICTION_SHARE = 0.9;
/** Of a control group's memory, what a server needs for itself, and for each of its threads. */
export const SERVER_BYTES: number = 80 * 1024 * 1024;
export const THREAD_BYTES: number = 60 * 1024 * 1024;
/** A request or message up to this size is served even in the worst shortage of memory. */
export const TINY_BYTES = 1024;
/** The least `used_memory` that is shown, since health checks take 0 for a failed reading. */
export const USED_BYTES_SHOWN_MIN = 8;
/** A smaller `maxmemory` is warned of, as in Redis. */
export const MAXMEMORY_SENSIBLE_BYTES: number = 1024 * 1024;
/** Allocators take spans of this size from the common pool; a chunk is a multiple of it. */
export const SPAN_BYTES: number = 64 * 1024;

// Threads, shards, owners, databases.

/** Threads that serve clients. The journal thread has the last of 128 numbers. */
export const THREADS_MAX = 127;
/** Shards are a power of two, so that a slot's shard is a shift. */
export const SHARDS_MAX = 1024;
/** With fewer a shard would have more slots than may be visited under its lock: 4,096. */
export const SHARDS_MIN = 4;
/** Shards when `shards` is auto: this many a thread ... */
export const SHARDS_PER_THREAD = 16;
/** ... and at least this many, except in a small container. */
export const SHARDS_AUTO_MIN = 64;
/** Handles of an embedded store that are open at once. */
export const HANDLES_MAX = 64;
/** Owner ports of one process. */
export const OWNERS_MAX = 256;
/** Every database has a root in shared memory, and its number has 11 bits in packed words. */
export const DATABASES_MAX = 2048;

// Ports.

export const PORT_MAX = 65535;
/** `quorum-port` when it is 0: the client port plus this. */
export const QUORUM_PORT_OFFSET = 200;
/** Every member sends every other a heartbeat for each scope. */
export const QUORUM_MEMBERS_MAX = 32;
export const SCOPES_MAX = 64;
/** Connections of the quorum port, those that have not said who they are included. */
export const QUORUM_LINKS_MAX = 128;
export const QUORUM_MESSAGE_BYTES_MAX = 4096;
/** A member that leaves more than this unread loses its link. */
export const QUORUM_UNSENT_BYTES_MAX: number = 1 << 20;
/** Finished moves that SCOPE MOVES lists. */
export const SCOPE_MOVES_KEPT = 32;
/** `cluster-port` when it is 0: the client port plus this. */
export const CLUSTER_PORT_OFFSET = 10000;
/** Where `shard-owners-port auto` looks. */
export const OWNER_PORTS_FROM = 10240;
export const OWNER_PORTS_TO = 32768;
/** Blocks of ports tried for `shard-owners-port auto`. */
export const OWNER_PORT_TRIES = 100;
/** Addresses in one `bind`. */
export const BIND_ADDRESSES_MAX = 16;

/** How long MIGRATE keeps a connection that it does not use. */
export const PEER_IDLE_MS = 10_000;

// The cluster bus.

/** Longest message: a PUBLISH of the longest string, and some more. */
export const BUS_MESSAGE_BYTES_MAX: number = 640 * 1024 * 1024;
/** How long a node that CLUSTER FORGET removes is not learned of again. */
export const CLUSTER_FORGET_MS = 60_000;
/** A primary serves nothing for so long after a restart ... */
export const CLUSTER_START_MS = 2000;
/** ... and for the node timeout, within these, after it was cut off from the majority. */
export const CLUSTER_REJOIN_MS_MIN = 500;
export const CLUSTER_REJOIN_MS_MAX = 5000;
/** A handshake ends after the node timeout, but not before this. */
export const CLUSTER_HANDSHAKE_MS_MIN = 1000;
/**
 * CLUSTER FAILOVER gives up after this; the primary's clients wait for the second at most.
 */
export const CLUSTER_MANUAL_FAILOVER_MS = 5000;
export const CLUSTER_PAUSE_MS = 10_000;
/** How long a primary is without replicas before one of another comes. */
export const CLUSTER_ORPHANED_MS = 5000;

// Requests.

/** Longest inline request, and longest line of a multibulk header. */
export const INLINE_MAX: number = 64 * 1024;
/** Arguments of one request. */
export const MULTIBULK_MAX = 0x7fffffff;
/** Most bytes of replies that are not sent yet; a command that answers more closes its client. */
export const REPLY_BYTES_MAX: number = 2 ** 31 - 1;
/**
 * Most bytes that are kept of what a client has sent: of the arguments of one request that have no
 * heap block, and of what came while nothing could be run. `client-query-buffer-limit` may be less.
 */
export const QUERY_BYTES_MAX: number = 1024 * 1024 * 1024;
/** An argument longer than this is received straight into a heap block. */
export const BIG_ARGUMENT_BYTES: number = 64 * 1024;
/** Longest argument that is not stored as a value. V8 has no string of 512 MB. */
export const TEXT_BYTES_MAX: number = 500 * 1024 * 1024;
/** Most bytes of an administrative request, which is quoted for logs, files and other threads. */
export const ADMIN_REQUEST_BYTES_MAX: number = 16 * 1024 * 1024;
/** Most bytes of an argument that an error, a line of the log or a comparison with a name reads. */
export const ARGUMENT_SHOWN_BYTES_MAX: number = 64 * 1024;

// Threads among themselves, clients.

/** Bytes of events that may wait for the clients of one thread. */
export const EVENT_BYTES_MAX: number = 256 * 1024 * 1024;
/** Longest line of MONITOR; whoever would see a longer one is disconnected. */
export const MONITOR_LINE_MAX: number = 1024 * 1024 * 1024;
/** `maxmemory-clients` below this counts as this, as in Redis. */
export const CLIENT_MEMORY_MIN: number = 128 * 1024;
/** Who wants a folder looks again at another that wants it too, and waits so long for answers. */
export const FOLDER_LOCK_POLL_MS = 20;
export const FOLDER_LOCK_ANSWER_MS = 5000;
/** Descriptors that a process needs besides those of its clients: so many and so many a thread. */
export const DESCRIPTORS_OWN = 32;
/** Eight for its event loop and pipe, four for listeners, eight for connections in the pipe. */
export const DESCRIPTORS_PER_THREAD = 20;
/** Address space that a thread's JavaScript heap, code and stack need at its start. */
export const THREAD_ADDRESS_BYTES: number = 424 * 1024 * 1024;
/** Most machine code of a thread; V8 reserves half a gigabyte of address space if not told. */
export const THREAD_CODE_MB = 64;
/**
 * Young generation of a thread's JavaScript heap: three half spaces. V8 lets it grow to 48 MiB a
 * thread if not told, which a small control group has not; commands leave next to nothing in it.
 */
export const THREAD_YOUNG_MB = 12;
/** Stack of a thread: room for the 20,000 nested calls that Lua allows. */
export const THREAD_STACK_MB = 12;
/** Rows of the client table; `maxclients` may be set up to this without a restart. */
export const CLIENT_ROWS = 65536;

// The admin port.

/** Bytes of a request's line and headers; requests have no body. */
export const HTTP_HEADER_BYTES_MAX: number = 8 * 1024;
export const HTTP_CONNECTIONS_MAX = 64;
/** The answer to the last one says that the connection ends. */
export const HTTP_CONNECTION_REQUESTS_MAX = 20;
/** How long a request may take to arrive. */
export const HTTP_REQUEST_MS = 5000;
/** How long a client may take nothing of an answer. */
export const HTTP_SEND_MS = 10_000;
/** How long a connection is kept between requests: longer than Prometheus usually waits. */
export const HTTP_IDLE_MS = 75_000;
/** How often it is looked for requests that take too long. */
export const HTTP_CHECK_MS = 1000;
/** The console stops watching this long after the last visit. */
export const CONSOLE_IDLE_MS: number = 5 * 60_000;
/** The longest request of the console's page. */
export const HTTP_BODY_BYTES_MAX: number = 256 * 1024;

/** Of a request on `http-port`: its line and headers, its body, and all its replies in RESP. */
export const REST_HEADER_BYTES_MAX: number = 64 * 1024;
export const REST_BODY_BYTES_MAX: number = 16 * 1024 * 1024;
export const REST_REPLY_BYTES_MAX: number = 64 * 1024 * 1024;
/** JSON values in its body: commands and their words. */
export const REST_VALUES_MAX = 1_000_000;
/** How long its headers, and all of it, may take to arrive. */
export const REST_HEADERS_MS = 10_000;
export const REST_REQUEST_MS = 60_000;
/** Requests of one connection that wait for their responses. */
export const REST_PIPELINED_MAX = 1024;
/** Connections of a thread beyond `maxclients` that wait for their request to get the error. */
export const REST_REFUSED_MAX = 4;
/** A stream of events gets a comment this often. Proxies end a silent one after about a minute. */
export const REST_HEARTBEAT_MS = 15_000;

// Configuration.

/** How deep `include` may nest. */
export const INCLUDE_DEPTH_MAX = 16;
/** `hz` is capped to this range, not refused. */
export const HZ_MIN = 1;
export const HZ_MAX = 500;
/** Bytes of `cluster-announce-hostname`, exclusive. */
export const HOSTNAME_BYTES_MAX = 256;

/** Stars that a glob pattern may go on behind, as in Redis: with more nothing matches. */
export const GLOB_STARS_MAX = 1000;

// JSON.

/** Of a document in normal form, and of the text that one command answers with. */
export const JSON_BYTES_MAX: number = 64 * 1024 * 1024;
export const JSON_REPLY_BYTES_MAX: number = 256 * 1024 * 1024;
/** A longer document is kept in pieces from its first write at a path; a big one always is. */
export const JSON_WHOLE_BYTES_MAX: number = 4 * 1024;
/** Levels of a document, of the filters of a path, and of the groups of a regular expression. */
export const JSON_DEPTH_MAX = 127;
export const JSON_PATH_BYTES_MAX: number = 64 * 1024;
/** Matches of one step of a path. */
export const JSON_MATCHES_MAX = 1_000_000;
/** Steps of one command; scanning a byte is one. */
export const JSON_WORK_MAX: number = 2 ** 29;
/** Characters of a regular expression, and its states once counted repeats are written out. */
export const JSON_REGEX_STATES_MAX = 10_000;

// RDB files and DUMP payloads.

/** The largest double below 2^63: later times of expiry are kept as this. */
export const EXPIRY_MS_MAX: number = 2 ** 63 - 1024;

/** The earliest version that is written: Redis 7.0's. */
export const RDB_VERSION_DEFAULT = 10;
/** The latest version that is written: Redis 7.4's. */
export const RDB_VERSION_MAX = 12;
/** Redis's numbers end where Valkey's begin. What cannot be read is refused by its type. */
export const RDB_VERSION_READ_MAX = 79;
/** For how long a stream may keep an idempotent ID, and how many of one producer. */
export const STREAM_TOKEN_SECONDS_MAX = 86_400;
export const STREAM_TOKENS_MAX = 10_000;

// What is remembered of slow commands.

/** Bytes of the slow log; `slowlog-max-len` counts as far as its entries fit. */
export const SLOW_LOG_BYTES: number = 16 * 1024 * 1024;
// An application may have many embedded stores; the tables of each are a few MiB.
export const STORE_SLOW_LOG_BYTES: number = 1024 * 1024;
/** Of the log of large requests, and of that of large replies. */
export const LARGE_LOG_BYTES: number = 256 * 1024;
/** Of the ring of messages that each handle has. */
export const STORE_RING_BYTES: number = 16 * 1024;
/** Arguments of a logged command; the last one tells how many more there were. */
export const SLOW_LOG_ARGUMENTS_MAX = 32;
/** Bytes of a logged argument. */
export const SLOW_LOG_ARGUMENT_BYTES_MAX = 128;
/** Samples of each event that LATENCY HISTORY shows. */
export const LATENCY_SAMPLES = 160;

/** The greatest epoch that a member accepts: counting on from it stays exact. */
export const EPOCH_MAX: number = 2 ** 52;

/** Error codes of scripts that `INFO errorstats` counts by name, and the bytes of one. */
export const ERROR_NAMES_MAX = 128;
export const ERROR_CODE_BYTES_MAX = 31;

/** Open cursors of one search index. */
export const INDEX_CURSORS_MAX = 128;
/** Search indexes of a server, and the bytes of all their definitions. */
export const INDEXES_MAX = 1024;
export const INDEX_CATALOG_BYTES_MAX: number = 4 << 20;
export const INDEX_FIELDS_MAX = 1024;
/** Bytes of one key's indexed values. */
export const INDEXED_BYTES_MAX: number = 16 << 20;
export const VECTOR_DIMENSIONS_MAX = 32_768;
export const SEARCH_REQUEST_BYTES_MAX: number = 16 << 20;
/** Of a query, of the parameters that it uses, and of an expression. */
export const SEARCH_TEXT_BYTES_MAX: number = 1 << 20;
/** Of a fuzzy word, a suffix, an infix or a wildcard. */
export const SEARCH_PATTERN_BYTES_MAX = 1024;
export const SEARCH_CONDITIONS_MAX = 65_536;
/** Nesting of a query or an expression, and steps of a pipeline. */
export const SEARCH_DEPTH_MAX = 256;
/** Offset and count of LIMIT, and neighbors of KNN. */
export const SEARCH_ROWS_MAX = 1_000_000;
/** What the rows of one query may take of the JavaScript heap. */
export const SEARCH_RESULT_BYTES_MAX: number = 256 << 20;

/** Bytes of a filter, a sketch or a Top-K. */
export const FLAT_VALUE_BYTES_MAX: number = 512 * 1024 * 1024;
export const TDIGEST_COMPRESSION_MAX = 100_000;

/** Indexes in one ARGETRANGE, predicates in one ARGREP, and bytes of a pattern, as in Redis. */
export const ARRAY_RANGE_MAX = 1_000_000;
export const ARRAY_PREDICATES_MAX = 250;
export const ARRAY_REGEX_BYTES_MAX = 2048;

/** Dimensions and M, as in Redis; the entries of REDUCE's matrix; and the text of a FILTER. */
export const VECTOR_SET_DIMENSIONS_MAX = 65_536;
export const VECTOR_SET_LINKS_MAX = 4096;
export const VECTOR_SET_PROJECTION_MAX: number = 1 << 24;
export const VECTOR_SET_FILTER_BYTES_MAX: number = 1 << 20;

/** A timestamp of a time series is a double. */
export const SERIES_TIME_MAX: number = Number.MAX_SAFE_INTEGER;
/** CHUNK_SIZE, as in Redis. */
export const SERIES_CHUNK_BYTES_MIN = 48;
export const SERIES_CHUNK_BYTES_MAX: number = 1 << 20;
/** All labels of a series, or all filters of a query. */
export const SERIES_LABEL_BYTES_MAX: number = 1 << 20;
/** The timestamps and values that one query may collect. */
export const SERIES_QUERY_NUMBERS_MAX: number = 1 << 25;

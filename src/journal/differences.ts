/**
 * How files, replication and moves of keys differ from Redis and Valkey.
 * `npm run docs` prints this in the reference.
 */

export const JOURNAL_DIFFERENCES: readonly string[] = [
  "Snapshots of Redis 8 load unless they hold values of a module that is not built in, or types newer than Redis 8.8. The error names the key. `rdb-skip-unsupported` skips those at a start, except compact hashes and bitmaps. Module data outside keys and unsupported indexes are skipped, and a start with save points then keeps the file in `discarded`. The keys of 8.8 and the indexes of RediSearch 2.10 and Redis 8.0 were tried. Later formats follow published source.",
  "Snapshots and `DUMP` payloads of Valkey 9 load unless they hold path hashes, values of modules other than JSON, an unfinished slot import or commands. 9.1 was tried, and 9.2 follows published source.",
  "Redis 7 and Valkey [need a setting](../servers.md#from-redis-and-back) to read ZeroHop's files, and no Redis loads the files of `rdb-format valkey9`. Under `rdb-write-version 10`, a consumer's `active-time` becomes its `seen-time` in every snapshot, `DUMP` and move, except a `MIGRATE` to ZeroHop.",
  "A stream with entries that `XNACK` has released needs Redis 8.8 to load or replicate. `IDMP`, `IDMPAUTO` and `XCFGSET` need 8.6. Other streams keep the older format.",
  "`BGSAVE` fixes its point in time before its reply. Within `MULTI`, that point is after the transaction. Behind a rewrite, a full sync or a move, it is when that snapshot ends.",
  "A writable replica ignores errors that its own data can cause. Its clients' writes go only to its AOF, even with `min-sync-replicas`. If it is promoted after such writes, new writes wait for a rewrite of that file.",
  "A replica with persistence loads a snapshot that it has received before it shuts down, unless `NOW` is given. A slow read delays its shutdown and its promotion.",
  "A restarted primary loads expired keys and then removes them, so that its replicas do too.",
  "The log of a cluster or quorum includes pings, messages, and annotations that Redis skips, so that a restart can count its offset.",
  "Between Redis and ZeroHop, `SORT … BY … ALPHA STORE` of a set may order ties differently, and trimming with `ACKED` may leave another `max-deleted-entry-id`. If Redis logs an `HPERSIST` that also names an expired field, ZeroHop keeps that field.",
  "From a Valkey primary, a hash field's expiry beyond Redis's limit of 2^46 − 1 ms may come forward, at most to that limit. A Valkey replica rejects scores, weights and coordinates in hexadecimal, which ZeroHop and Redis accept.",
  "The AOF and the replicas get the whole result of `BITOP ONE`, and of `DIFF`, `DIFF1` and `ANDOR` into their first source, since older servers lack these operations. Allow for that in `client-output-buffer-limit replica`.",
  "After a `MIGRATE` that ends with `IOERR`, or with `READONLY` during a hand-over, the target may have the key too. As in Redis, that copy outlives a deletion on the source. Repeat the command with `REPLACE`, or run `zerohop cluster fix`, without delay.",
  "A large key that moves key by key arrives with one `restore` event only between nodes of 0.14.0 or later, and if the user of `AUTH2` may run `RESTORE-RENAME`. Otherwise it can arrive with `set` and `rename_to`, after events for a temporary name. `CLIENT TRACKING BCAST` sees that name in either case.",
  "Between ZeroHop nodes, a replica answers `ASK` like its primary, so `CLUSTER SETSLOT MIGRATING` waits up to 0.5 s for it. A promoted replica inherits the open slots, and `fix` finishes the move. `SETSLOT NODE` ends an import only once [the source has released the slot](../cluster.md#key-by-key-moves), where Redis takes it at once.",
  "Under `CLUSTER MIGRATION`, the destination's replicas count the slots' keys early. Otherwise the copies on the other shard's nodes show only as memory, and in snapshots.",
];

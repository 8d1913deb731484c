/**
 * Differences from Redis that belong to no data type.
 * `npm run docs` prints this in the reference.
 */

export const SERVER_DIFFERENCES: readonly string[] = [
  "If a blocking pop's client has just closed its connection, the elements are pushed back as soon as writes are accepted. They are lost if the server first stops or steps down, or the key changes type. `BLMOVE` and consumer groups avoid that. The check for a closed connection is slower without Linux and `node:ffi`.",
  "`SORT … ALPHA` compares all bytes, where Redis stops at a zero byte.",
  "Later `XADD`s free the expired idempotent IDs of a stream.",
  "On another node, as after a failover, a `SCAN` cursor may miss keys of its current slot.",
  "`CLIENT PAUSE` and its timer wait for running scripts and `MIGRATE`s. A store's direct call waits only for scripts. Outside a transaction, it holds clients as soon as no script runs.",
  "`REPLICAOF` in a transaction takes effect at the end.",
  "A second signal or `SHUTDOWN` joins the shutdown under way, which follows the save points as they are when its wait ends. With `NOW`, `FORCE` or `NOSAVE` it takes effect at once. Only `NOSAVE` gives up a final snapshot that has begun.",
  "`DEBUG HEAP-CHECK` locks all shards, and `DEBUG LOADAOF` needs `appendonly yes`. `DEBUG POPULATE` reaches the AOF and the replicas, and a member must own all its keys.",
  "As in Redis, a NUL byte ends a setting's value and makes a number invalid. In a file it also ends the line, whereas Redis joins the next line to it.",
];

/**
 * How shard owners differ from a cluster of processes.
 * `npm run docs` prints this in the reference.
 */

export const SHARD_OWNER_DIFFERENCES: readonly string[] = [
  "The layout follows from the settings, so `CLUSTER ADDSLOTS`, `SETSLOT`, `MEET` and the like are refused. An owner's port has only database 0. In a quorum without scopes, each member's map names all members that are up.",
  "On an owner's port, `INFO`, `CLIENT LIST`, `DBSIZE` and commands over keys apply to that owner, subject to `shard-owners-keyspace`. `CONFIG`, the rest of `CLIENT` and `SHUTDOWN` apply to the process, and so do `pubsub_channels` and `pubsub_patterns` in `INFO`.",
  "Key counts in an owner's `INFO` are estimates if a shard that two owners share is locked for over 1 ms, since `INFO` never waits.",
  "`PUBSUB` on an owner's port counts that owner's subscribers. A subscriber of the plain port counts for the owner of its channel's slot.",
  "The owners of a replica redirect `PUBLISH` and `SPUBLISH` to the primary. With `useReplicas: true`, node-redis ignores the address in that redirect, and rejects a few calls with `Too many Cluster redirections`. Publish through a client without `useReplicas`.",
  "The owners share their functions, and the variables of each library. So loading or restoring the same code again succeeds on an owner's port, and so does one `FUNCTION DELETE` for each owner. Different code needs `REPLACE`.",
  "They share their files too. On an owner's port, `BGREWRITEAOF` joins a running rewrite. `SAVE` and `BGSAVE` join a running snapshot, and another follows if the data has changed meanwhile.",
  "`SLOWLOG` and `COMMANDLOG` on an owner's port have that owner's calls, and the first owner also has those of the plain port. `RESET` empties the whole log.",
  "Users, scripts, `ACL LOG`, `LATENCY` and `HOTKEYS` belong to the process. Send `HOTKEYS START` to one owner.",
];

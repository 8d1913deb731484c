/** What the cluster tool's help leaves out. `npm run docs` prints this in the reference. */

export const TOOL_NOTES: readonly string[] = [
  "`ADDRESS` is `host:port`, `[::1]:6379`, or a port alone on this machine. `--map` translates an announced address, as in `--map 172.17.0.2:6379=127.0.0.1:7001`, or a whole host, as in `--map 172.17.0.2=127.0.0.1`.",
  "With TLS, the tool accepts a certificate for a node's address or its announced host name. If the certificates list only names, use names on the command line too.",
  "With `--json`, each line is an object whose `type` is `check`, `plan`, `step`, `progress`, `note`, `done`, `refused`, `failed` or `stopped`.",
  "`check` changes nothing, and exits with 1 if it finds a problem.",
  "`create` makes no replicas by default. `add` takes empty, running nodes. A new primary gets the functions, but no slots until you rebalance.",
  "`rejoin` finds the shard by the node's `cluster-announce-hostname`, makes the node a replica there, and forgets its old ID.",
  "`remove` moves the nodes' slots and replicas away, and then forgets and resets the nodes. A dead node must own no slots. It refuses a node that may have the last copy of a write.",
  "`rebalance` spreads slots by default. `--weight NODE=2` doubles a node's share, and 0 empties it.",
  "`--by calls` goes by the time that each slot's commands have taken since `CONFIG RESETSTAT`, or since the slot moved. ZeroHop estimates that from samples. Redis 8.2 and Valkey 8 need `cluster-slot-stats-enabled`.",
  "`--by memory` measures up to 16 keys of each slot on a node that does not count memory by slot.",
  "`--limit` bounds the average rate by pausing between batches. An atomic batch is at least one slot, and runs at full speed. A batch of keys aims at 5 ms.",
  "Slots move key by key between different products, and if the nodes have a password but no `masterauth`, or a `masteruser` without `+cluster|syncslots`.",
  "The tool moves only database 0, and refuses a Valkey node that uses others.",
  "`failover` loses no write. `backup` goes on with a note if a replica is down, and waits for `repl-diskless-sync-delay`. A backup with keys only in database 0 goes into either a server or a cluster.",
];

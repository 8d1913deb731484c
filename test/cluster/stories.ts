/**
 * What users of Redis Cluster have reported, as conversations: `node> request => start of the
 * reply`. Nodes a, b and c are primaries, r replicates c; "bar" belongs to a, "foo" to c. A digit
 * makes another connection to the node. $a is a node's id, @a its port, … anything; `~>` asks until
 * the reply fits, `->` until it does not, `=>` without a request reads what comes next.
 */

const OPEN = `
  a> CLUSTER SETSLOT 12182 IMPORTING $c => +OK
  c> CLUSTER SETSLOT 12182 MIGRATING $a => +OK`;
const CLOSE = `
  a> CLUSTER SETSLOT 12182 STABLE => +OK
  c> CLUSTER SETSLOT 12182 STABLE => +OK`;
const GET_TWO = "redis.call('get','foo') redis.call('get','a') return 1";

function move(from: string, to: string): string {
  return `
  ${to}9> CLUSTER MIGRATION IMPORT 12182 12182 => $"
  ${from}9> GET foo ~> -MOVED 12182 127.0.0.1:@${to}
  ${to}9> GET foo => $
  ${from}9> CLUSTER INFO -> …active_tasks
  ${to}9> CLUSTER INFO -> …active_tasks
  b9> GET foo ~> -MOVED 12182 127.0.0.1:@${to}
  r9> GET foo ~> -MOVED 12182 127.0.0.1:@${to}`;
}

export const STORIES: Readonly<Record<string, string>> = {
  "an announced port changes at run time and spreads (redis#2527, testcontainers-go#489)": `
    a> CONFIG SET cluster-announce-port 1234 => +OK
    c> GET bar ~> -MOVED 5061 127.0.0.1:1234
    c> CLUSTER SLOTS => …$"127.0.0.1" :1234
    c> CLUSTER SHARDS => …$"port" :1234
    c> CLUSTER NODES => …127.0.0.1:1234@
    a> CONFIG SET cluster-announce-port 0 => +OK
    c> GET bar ~> -MOVED 5061 127.0.0.1:@a`,
  "an unknown endpoint is nil, and empty in a redirect (redix#328)": `
    a> CONFIG SET cluster-preferred-endpoint-type unknown-endpoint => +OK
    a> CLUSTER SLOTS => …*[$nil :@c
    a> GET foo => -MOVED 12182 :@c`,
  "a missing hostname is ?, and an announced one spreads (redis-rs#1094, redis-rb#1086)": `
    a> CONFIG SET cluster-preferred-endpoint-type hostname => +OK
    a> GET foo => -MOVED 12182 ?:@c
    c> CONFIG SET cluster-announce-hostname c.example => +OK
    a> GET foo ~> -MOVED 12182 c.example:@c
    a> CLUSTER NODES => …,c.example
    a> CONFIG SET cluster-preferred-endpoint-type ip => +OK`,
  "a replica serves reads only after READONLY (ioredis#1583)": `
    r> GET foo => -MOVED 12182 127.0.0.1:@c
    r> READONLY => +OK
    r> GET foo => $nil
    r> SET foo 1 => -MOVED 12182
    r> GET bar => -MOVED 5061`,
  "a replica refuses SETSLOT in the words that redis-cli knows": `
    r> CLUSTER SETSLOT 1 NODE $a => -ERR Please use SETSLOT only with masters.`,
  "the kept map follows slots and protocol (valkey-go#140, lettuce#2468)": `
    a> CLUSTER SLOTS => *[*[:0 :5460
    a> CLUSTER SHARDS => …*[$"slots" *[:0 :5460]
    a> CLUSTER DELSLOTS 0 => +OK
    a> CLUSTER SLOTS => *[*[:1 :5460
    a> CLUSTER SHARDS => …*[$"slots" *[:1 :5460]
    a> HELLO 3 => %
    a> CLUSTER SHARDS => *[%
    a> CLUSTER ADDSLOTS 0 => +OK
    a> CLUSTER INFO ~> …cluster_state:ok`,
  "keys on both sides of a move give TRYAGAIN (redis#9526)": `
    c> MSET {foo}1 1 {foo}2 2 => +OK ${OPEN}
    c> MGET {foo}1 {foo}2 => *[$"1" $"2"]
    c> MGET {foo}1 {foo}3 => -TRYAGAIN
    c> MGET {foo}3 {foo}4 => -ASK 12182 127.0.0.1:@a
    c> EVAL "return 1" 1 {foo}3 => -ASK ${CLOSE}`,
  "ASKING covers one command or one transaction (redis#3203, rueidis#703)": `${OPEN}
    a> ASKING => +OK
    a> GET foo => $nil
    a> GET foo => -MOVED
    a> ASKING => +OK
    a> MULTI => +OK
    a> GET foo => +QUEUED
    a> EXEC => *[$nil]
    a> MULTI => +OK
    a> ASKING => +QUEUED
    a> GET foo => -MOVED
    a> EXEC => -EXECABORT ${CLOSE}`,
  "EXEC, waiters and subscribers hear once that a slot has left (redis#2515, #2379, node-redis#3311, valkey#1066)": `
    c1> MULTI => +OK
    c1> SET foo 1 => +QUEUED
    c2> BLPOP {foo}list 0
    c3> XREAD BLOCK 0 STREAMS {foo}stream 0
    c4> SSUBSCRIBE foo => *[$"ssubscribe"
    c> INFO clients ~> …blocked_clients:2 ${move("c", "a")}
    c1> EXEC => -MOVED 12182
    c2> => -MOVED 12182
    c2> PING => +PONG
    c3> => -MOVED 12182
    c4> => *[$"sunsubscribe" $"foo" :0]
    c4> SSUBSCRIBE foo => -MOVED 12182 ${move("a", "c")}`,
  "two slots are refused even on one node (redis#4075, #3147, bullmq#906, node-redis#2902)": `
    c> MGET foo a => -CROSSSLOT
    c> BRPOP foo a 0.1 => -CROSSSLOT
    c> BLMPOP 0.1 2 foo a LEFT => -CROSSSLOT
    c> XREAD STREAMS foo a 0 0 => -CROSSSLOT
    c> SORT foo STORE a => -CROSSSLOT
    c> ZUNIONSTORE foo 1 a => -CROSSSLOT
    c> GEORADIUS foo 0 0 1 km STORE a => -CROSSSLOT
    c> EVAL "return 1" 2 foo a => -CROSSSLOT
    c> WATCH foo a => -CROSSSLOT
    c> SSUBSCRIBE foo a => -CROSSSLOT`,
  "keys in odd places are routed (redis-rs#1814)": `
    a> COMMAND GETKEYS MEMORY USAGE foo => *[$"foo"]
    a> MEMORY USAGE foo => -MOVED 12182
    a> XINFO STREAM foo => -MOVED 12182`,
  "a script reaches undeclared keys of this node only (StackExchange.Redis#810, redis#10503, bullmq#3760)": `
    a> EVAL "${GET_TWO}" 0 => -ERR Script attempted to access a non local key in a cluster node
    c> EVAL "${GET_TWO}" 0 => :1
    c> EVAL "#!lua\\n${GET_TWO}" 0 => -ERR Script attempted to access keys that do not hash
    c> EVAL "#!lua flags=allow-cross-slot-keys\\n${GET_TWO}" 0 => :1`,
  "scripts on a replica (redis#3513, valkey#869)": `
    r> READONLY => +OK
    r> EVAL_RO "return redis.call('exists','foo')" 1 foo => :0
    r> EVAL "#!lua flags=no-writes\\nreturn 1" 1 foo => :1
    r> EVAL "return redis.call('set','foo',1)" 1 foo => -READONLY
    r> EVAL "#!lua\\nreturn 1" 1 foo => -MOVED 12182`,
  "a replica without its link says MASTERDOWN (ioredis#358)": `
    r> READONLY => +OK
    r> CONFIG SET replica-serve-stale-data no masterauth wrong => +OK
    r> CLIENT KILL TYPE master => :1
    r> GET foo ~> -MASTERDOWN
    r> CONFIG SET masterauth "" => +OK
    r> GET foo ~> $nil
    r> CONFIG SET replica-serve-stale-data yes => +OK`,
  "key events stay on their node, and PUBLISH does not (redis#2541)": `
    c> CONFIG SET notify-keyspace-events KEA => +OK
    b> PSUBSCRIBE * => *[$"psubscribe"
    c> SET {foo}1 x => +OK
    c> PUBLISH hello world => :0
    b> => *[$"pmessage" $"*" $"hello"`,
  "SLOT-STATS lists the shard's own slots": `
    a> CLUSTER SLOT-STATS SLOTSRANGE 12182 12182 => *[]
    c> CLUSTER SLOT-STATS SLOTSRANGE 12182 12182 => *[*[:12182 *[$"key-count" :2`,
  "after a manual failover the old primary redirects (redis#9618)": `
    r> CLUSTER FAILOVER => +OK
    c> SET foo 1 ~> -MOVED 12182 127.0.0.1:@r
    c> INFO replication ~> …master_link_status:up`,
  "a dead primary stays in the shard that has its slots (redis#13414)": `
    a> CLUSTER REPLICAS $r ~> …$c
    b> CLUSTER REPLICAS $r ~> …$c
    kill r
    a> GET foo ~> -MOVED 12182 127.0.0.1:@c
    a> CLUSTER SHARDS ~> …$"health" $"fail
    a> CLUSTER SHARDS !> …$"slots" *[]`,
  "SCAN and keys go on without full coverage (valkey-glide#2436)": `
    a> CONFIG SET cluster-require-full-coverage no => +OK
    a> CLUSTER DELSLOTS 0 => +OK
    a> SET bar 1 => +OK
    a> SCAN 0 COUNT 100000 => …$"bar"
    a> CLUSTER ADDSLOTS 0 => +OK`,
  "FORGET spreads (valkey#2788)": `
    a> CLUSTER FORGET $r => +OK
    b> CLUSTER INFO ~> …cluster_known_nodes:3
    c> CLUSTER INFO ~> …cluster_known_nodes:3`,
};

/**
 * Calls that are seldom valid when they are drawn from the grammar, on so few names that they meet.
 * `a|b` is one of the two words, `?` makes a word optional, and `_` is a space within an option.
 */

/** What a placeholder stands for: a key of that group of commands. */
export const KEY_GROUPS: Readonly<Record<string, string>> = {
  $S: "string",
  $L: "list",
  $Z: "sorted-set",
  $X: "stream",
  $H: "hash",
  $T: "set",
};

/**
 * Besides those: $K is a key of any type, $G a consumer group, $C a consumer, $V a value, $N a
 * small number, $D a database, $NEW a stream's next ID, $OLD a recent one, and $WAIT a timeout.
 */
export const PATTERNS: Readonly<Record<string, readonly string[]>> = {
  values: [
    "SET $S $V NX|XX|GET|KEEPTTL?",
    "INCR|GET|GETDEL|STRLEN $S",
    "MSET $S $V $S $V",
    "HSET $H $V $V $V $V",
    "HDEL|HGET $H $V",
    "SADD|SREM|SISMEMBER $T $V",
    "SMOVE $T $T $V",
  ],
  lists: [
    "LPUSH|RPUSH|RPUSH|RPUSHX $L $V $V?",
    "LPUSH|RPUSH $L $V",
    "LPOP|RPOP $L $N?",
    "LMOVE $L $L LEFT|RIGHT LEFT|RIGHT",
    "LRANGE|LTRIM $L 0|1 -1",
    "SORT $L ALPHA STORE $L",
    "BLPOP|BRPOP $L $L? $WAIT",
    "BLMOVE $L $L LEFT|RIGHT LEFT|RIGHT $WAIT",
    "BRPOPLPUSH $L $K $WAIT",
    "BLMPOP $WAIT 2 $L $L LEFT|RIGHT COUNT_$N?",
  ],
  sortedSets: [
    "ZADD $Z $N $V $N_$V?",
    "ZINCRBY $Z $N $V",
    "ZPOPMIN|ZPOPMAX $Z $N?",
    "ZUNIONSTORE|ZINTERSTORE|ZDIFFSTORE $Z 2 $Z $Z",
    "ZRANGESTORE $Z $Z 0 -1",
    "ZRANGE $Z 0 -1 WITHSCORES",
    "BZPOPMIN|BZPOPMAX $Z $Z? $WAIT",
    "BZMPOP $WAIT 2 $Z $Z MIN|MAX COUNT_$N?",
  ],
  streams: [
    "XADD $X NOMKSTREAM|MAXLEN_$N? $NEW f $V",
    "XADD $X $NEW f $V",
    "XDEL $X $OLD",
    "XTRIM $X MAXLEN 0|1|3",
    "XDELEX $X KEEPREF|DELREF|ACKED IDS 1 $OLD",
    "XRANGE $X - +",
    "XREAD COUNT_$N? BLOCK $WAIT STREAMS $X $|$NEW",
  ],
  groups: [
    "XGROUP CREATE $X $G 0|$ MKSTREAM",
    "XGROUP CREATE $X $G 0|$ MKSTREAM?",
    "XGROUP DESTROY $X $G",
    "XGROUP CREATECONSUMER|DELCONSUMER|DELCONSUMER $X $G $C",
    "XGROUP SETID $X $G 0|$|$OLD",
    "XREADGROUP GROUP $G $C COUNT_$N? NOACK? STREAMS $X >|>|0",
    "XACK $X $G $OLD",
    "XACKDEL $X $G KEEPREF|DELREF|ACKED IDS 1 $OLD",
    "XCLAIM $X $G $C 0 $OLD FORCE? JUSTID?",
    "XAUTOCLAIM $X $G $C 0 0 COUNT $N",
    "XPENDING $X $G",
    "XREADGROUP GROUP $G $C COUNT_$N? BLOCK $WAIT NOACK? STREAMS $X >",
    "XREADGROUP GROUP $G $C BLOCK $WAIT STREAMS $X >",
    "XADD $X $NEW f $V",
  ],
  keys: [
    "DEL|UNLINK $K",
    "EXISTS|TYPE|TOUCH $K",
    "RENAME|RENAMENX $K $K",
    "RENAME $L $L",
    "RENAME $X $X",
    "COPY $K $K REPLACE?",
    "COPY $X $X REPLACE",
    "COPY $Z $Z REPLACE",
    "SET $K $V",
    "EXPIRE $K 100000",
    "PERSIST $K",
  ],
  databases: [
    "SELECT $D",
    "SELECT 0",
    "MOVE $K $D",
    "COPY $K $K DB $D REPLACE?",
    "SWAPDB $D $D",
    "FLUSHDB ASYNC?",
  ],
  messages: ["PUBLISH news $V", "SPUBLISH news $V"],
};

/** Two servers need not answer these alike. Most depend on chance or the clock. */
export const UNREPEATABLE: readonly string[] = [
  "SPOP $T $N?",
  "XADD $X * f $V",
  "INCRBYFLOAT $S 0.$N",
  "PEXPIRE $K $N",
  "SET $S $V PX $N",
  "HPEXPIRE $H $N FIELDS 1 $V",
  "HSETEX $H PX $N FIELDS 1 $V $V",
  "XREADGROUP GROUP $G $C BLOCK $WAIT CLAIM $N STREAMS $X >",
  // If one step feeds both streams, we answer with one of them, and Redis with both.
  "XREAD BLOCK $WAIT STREAMS $X $X $ $",
  "XREADGROUP GROUP $G $C BLOCK $WAIT STREAMS $X $X > >",
];

/** Runs the calls in ARGV, each preceded by its number of words, and returns all their replies. */
export const RUN_CALLS = `
  local replies, at = {}, 1
  while at <= #ARGV do
    local last = at + tonumber(ARGV[at])
    replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last))
    at = last + 1
  end
  return replies`;

/** Changes and removes a key in both databases, so that no server holds or tracks it any more. */
export const SWEEP = `
  for database = 0, 1 do
    redis.call('SELECT', database)
    redis.call('SET', KEYS[1], '')
    redis.call('DEL', KEYS[1])
  end`;

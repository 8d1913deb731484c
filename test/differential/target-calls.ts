/** Calls that only some releases take, and their neighbors that look alike. */
export const TARGETS: string = String.raw`
# Options of strings, and values that look like them
SET k v NX GET
SET k v GET XX
SET GET NX
SET k GET NX
SET k w IFEQ v
SET k IFEQ
SET k w EX 100 IFNE x
SET k v EXAT 99999999999
EXPIRE k 100 GT
BITCOUNT k 0
BITCOUNT k 0 5 BIT
BITOP ONE {k}a k
BITOP OR {k}ONE k
DELIFEQ k x
DELEX k
MSETEX 1 k v

# Hashes and sorted sets
HSET h f v
HSCAN h 0 NOVALUES
HSCAN h 0 MATCH NOVALUES
HSETEX h XX FIELDS 1 f w
HSETEX h FXX FIELDS 1 NX w
HGETDEL h FIELDS 1 g
ZADD z 1 m
ZSCAN z 0 NOSCORES
ZRANK z m WITHSCORE
ZRANK z WITHSCORE
ZUNION 1 z AGGREGATE COUNT
ZUNION 1 z WITHSCORES WEIGHTS 2 AGGREGATE COUNT
ZUNION 2 {z}AGGREGATE {z}COUNT
ZUNIONSTORE {z}d 1 z AGGREGATE MAX

# Streams
XADD s 5-* f v
XADD s MAXLEN ~ 10 LIMIT 5 6-* f v
XADD s 7-1 f 5-*
XADD s KEEPREF * f v
XADD s MAXLEN 10 ACKED * f v
XADD s * KEEPREF v
XADD s IDMPAUTO p * f v
XTRIM s ACKED MAXLEN 10
XTRIM s MAXLEN 10 DELREF
XGROUP CREATE s g 0 ENTRIESREAD 0
XGROUP CREATE s h 0 MKSTREAM
XGROUP SETID s h 0 ENTRIESREAD 0
XREADGROUP GROUP h c CLAIM 10 STREAMS s >
XREADGROUP GROUP h CLAIM STREAMS s >
XREAD STREAMS s +
XSETID s 99999999999999-0 ENTRIESADDED 100

# Geo
GEOADD g 1 1 a 1.1 1.1 KM
GEODIST g a KM KM
GEODIST g a KM km
GEORADIUS g 1 1 10 KM
GEORADIUSBYMEMBER g KM 10 km
GEOSEARCH g FROMMEMBER a BYBOX 1 1 KM
GEOSEARCH g BYRADIUS 1 km FROMMEMBER KM
GEOSEARCH g BYPOLYGON 3 0 0 0 3 3 0

# Scripts
EVAL "#!lua\nreturn 1" 0
SCRIPT LOAD "#!lua\nreturn 2"
EVAL "return redis.acl_check_cmd('get', 'k')" 0
EVAL "return redis.REDIS_VERSION:len()" 0
EVAL "return server.call('ping')" 0
EVAL "return type(os.clock())" 0
EVAL "return redis.call('hexpire', KEYS[1], 5, 'fields', 1, 'f')" 1 h
EVAL "return redis.call('expire', KEYS[1], 5, 'nx')" 1 k
EVAL "return redis.call('get', 'b')" 1 a
EVAL "return redis.call('mget', 'a', 'b')" 1 a
EVAL "#!lua\nreturn redis.call('get', 'b')" 1 a
EVAL "#!lua flags=allow-cross-slot-keys\nreturn redis.call('get', 'b')" 1 a
EVAL "#!lua flags=no-cluster\nreturn 1" 0
EVAL "return 1" 2 a b
FUNCTION LOAD REPLACE "#!lua name=valkey\nserver.register_function('of_valkey', function() return 1 end)"

# An unknown command or a wrong number of words aborts a transaction
MULTI
HPERSIST h FIELDS 1 f
EXEC
MULTI
EXPIRE k 1 NX
EXEC

# An unknown option fails by itself
MULTI
SET k v IFDEQ 0123456789abcdef
SET k v
EXEC
GET k

# Slots
MGET {a}1 {a}2
DEL a b
WATCH a b
MULTI
SET a 1
SET b 1
EXEC
EXEC
MULTI
MSET a 1 b 1
EXEC
RPUSH l 1
SORT l BY nosort
SORT l BY {l}*
SORT l GET #
SORT l GET w*
COPY l {l}2 DB 0
COPY l {l}3 DB 1

# The server and its clients
INFO server clients
CONFIG GET maxmemory appendonly
CONFIG SET maxmemory 0 timeout 0
CLIENT SETINFO lib-name a
CLIENT CAPA redirect
CLIENT KILL MAXAGE 99999
CLIENT KILL NAME nobody
CLIENT KILL ID 99998 99999
CLIENT LIST USER default
CLIENT LIST IDLE 1
COMMAND INFO
ACL SETUSER probe %R~k
ACL SETUSER probe (+get)
ACL DELUSER probe
COMMANDLOG LEN slow
EVENTS GET
JSON.SET j $ 1
`;

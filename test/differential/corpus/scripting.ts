const CACHED = "098e0f0d1448c0a81dafe820f66d460eb09263da";

/** EVAL and its like, SCRIPT. */
export const SCRIPTING: string = String.raw`
# Keys and arguments
EVAL "return {KEYS[1], KEYS[2], ARGV[1], #KEYS, #ARGV}" 2 a b c
EVAL "return KEYS[3]" 2 a b c
EVAL "return 1" x
EVAL "return 1" -1
EVAL "return 1" 2 a
EVAL "return 1"
EVAL
EVALSHA

# Commands and their replies
EVAL "return redis.call('SET', KEYS[1], ARGV[1])" 1 a 1
EVAL "return redis.call('INCR', KEYS[1])" 1 a
EVAL "return redis.call('GET', KEYS[1])" 1 a
EVAL "return redis.call('GET', KEYS[1])" 1 nosuch
EVAL "return redis.call('GET', KEYS[1]) == false" 1 nosuch
EVAL "return redis.call('RPUSH', KEYS[1], 1, 2.5, 'x')" 1 l
EVAL "return redis.call('LRANGE', KEYS[1], 0, -1)" 1 l
EVAL "return type(redis.call('LLEN', KEYS[1]))" 1 l
EVAL "return redis.call('HSET', KEYS[1], 'f', 'v')" 1 h
EVAL "return redis.call('HGETALL', KEYS[1])" 1 h
EVAL "return redis.call('SET', KEYS[1], 'x').ok" 1 a
GET a

# Errors of commands
SET s text
EVAL "return redis.call('INCR', 's')" 0
EVAL "return redis.pcall('INCR', 's')" 0
EVAL "return redis.pcall('INCR', 's').err" 0
EVAL "local ok, e = pcall(redis.call, 'INCR', 's') return {tostring(ok), e}" 0
EVAL "return redis.call('LPUSH', 's', 'x')" 0
EVAL "\n\nreturn redis.call('LPUSH', 's', 'x')" 0
EVAL "return redis.call('NOSUCH')" 0
EVAL "return redis.pcall('NOSUCH', 1)" 0
EVAL "return redis.call('GET')" 0
EVAL "return redis.call()" 0
EVAL "return redis.call({})" 0
EVAL "return redis.call('GET', nil)" 0
EVAL "return redis.call('CLIENT')" 0
EVAL "return redis.call('CLIENT', 'NOSUCH')" 0

# What may not stand in scripts
EVAL "return redis.call('MULTI')" 0
EVAL "return redis.call('EVAL', 'return 1', 0)" 0
EVAL "return redis.call('SUBSCRIBE', 'c')" 0
EVAL "return redis.call('WATCH', 'c')" 0
EVAL "return redis.pcall('SAVE')" 0
EVAL "return redis.call('CONFIG', 'GET', 'port')" 0

# Calls through a local, with constant words, and without a use of the result
EVAL "local call = redis.call\ncall('INCR', 's')\nreturn 1" 0
EVAL "local call = redis.call\nlocal function f() return call('INCR', 's') end\nreturn f()" 0
EVAL "local call = redis.call\nreturn {pcall(function() return call('NOSUCH') end)}" 0
EVAL "local call, try = redis.call, redis.pcall try('INCR', 's') return {call == redis.call, try('INCR', 's').err}" 0
EVAL "local call = redis.call call = type return call('GET')" 0
EVAL "local call = redis.call local function f() call = type end f() return call('GET')" 0
EVAL "local call = redis.call do local call = type end return call('GET', 's')" 0
EVAL "local call = redis.call return call.x" 0
EVAL "redis.call('GET', true)" 0
EVAL "local r = {} for i, c in ipairs({'GET', 'STRLEN', 'TYPE'}) do r[i] = redis.call(c, 's') end return r" 0
EVAL "local r = {} for i, c in ipairs({'REFCOUNT', 'NOSUCH'}) do r[i] = type(redis.pcall('OBJECT', c, 'site')) end return r" 0
EVAL "for i = 1, 3000 do redis.call('HSET', KEYS[i % 2 + 1], 'constant', i, unpack(ARGV)) end return redis.call('HMGET', KEYS[1], 'constant', ARGV[1])" 2 a:site b:site a:site b:site
HGET b:site constant
DEL a:site b:site

# What waits does not wait in scripts
EVAL "return redis.call('BLPOP', 'l', 0)" 0
EVAL "return redis.call('BLMOVE', 'l', 'm', 'LEFT', 'LEFT', 0)" 0
RPUSH l a
EVAL "return redis.call('BLPOP', 'l', 0)" 0

# Errors of the script itself
EVAL "return x" 0
EVAL "x = 1" 0
EVAL "error('mine')" 0
EVAL "error({err='MINE text'})" 0
EVAL "error({err='text'})" 0
EVAL "return {err='MINE text'}" 0
EVAL "return 1 + {}" 0
EVAL "retur 1" 0
EVAL "return redis.nosuch()" 0
EVAL "redis.call = 1" 0
SCRIPT LOAD "retur 1"

# The library
EVAL "return redis.sha1hex('')" 0
EVAL "return redis.sha1hex()" 0
EVAL "return redis.status_reply('FINE')" 0
EVAL "return redis.error_reply('MY error')" 0
EVAL "return redis.error_reply('-MY error')" 0
EVAL "return redis.error_reply('single')" 0
EVAL "return redis.error_reply()" 0
EVAL "return redis.status_reply({})" 0
EVAL "return redis.log(redis.LOG_DEBUG, 'x')" 0
EVAL "return redis.log(redis.LOG_DEBUG)" 0
EVAL "return redis.log('x', 'x')" 0
EVAL "return redis.log(9, 'x')" 0
EVAL "return redis.replicate_commands()" 0
EVAL "return redis.breakpoint()" 0
EVAL "return redis.debug('x')" 0
EVAL "return redis.set_repl(redis.REPL_ALL)" 0
EVAL "return redis.set_repl(9)" 0
EVAL "return redis.set_repl()" 0
EVAL "return {redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL}" 0
EVAL "return redis.acl_check_cmd('GET', 'a')" 0
EVAL "return redis.acl_check_cmd('NOSUCH', 'a')" 0
EVAL "return redis.acl_check_cmd()" 0

# RESP3 within a script
EVAL "redis.setresp(3) redis.call('HSET', 'h', 'f', 'v') return redis.call('HGETALL', 'h')" 0
EVAL "redis.setresp(3) return redis.call('HGETALL', 'h').map.f" 0
EVAL "redis.setresp(3) redis.call('ZADD', 'z', 1.5, 'm') return redis.call('ZSCORE', 'z', 'm')" 0
EVAL "redis.setresp(3) return redis.call('GET', 'nosuch') == nil" 0
EVAL "redis.setresp(3) return true" 0
EVAL "redis.setresp(4)" 0
EVAL "redis.setresp()" 0
EVAL "return redis.call('HGETALL', 'h')" 0

# SELECT ends with the script
EVAL "redis.call('SELECT', 3) return redis.call('SET', 'there', 1)" 0
GET there
EVAL "redis.call('SELECT', 3) return redis.call('GET', 'there')" 0

# The cache
SCRIPT FLUSH
SCRIPT LOAD "return ARGV[1]"
EVALSHA 098e0f0d1448c0a81dafe820f66d460eb09263da 0 x
EVALSHA 098E0F0D1448C0A81DAFE820F66D460EB09263DA 0 x
SCRIPT EXISTS ${CACHED} ${CACHED.toUpperCase()} nosuch
SCRIPT FLUSH SYNC
SCRIPT EXISTS 098e0f0d1448c0a81dafe820f66d460eb09263da
EVALSHA 098e0f0d1448c0a81dafe820f66d460eb09263da 0 x
EVAL "return ARGV[1]" 0 y
EVALSHA 098e0f0d1448c0a81dafe820f66d460eb09263da 0 x
EVALSHA 098e0f0d1448c0a81dafe820f66d460eb09263da x
EVALSHA short x
SCRIPT FLUSH ASYNC
SCRIPT FLUSH NOSUCH
SCRIPT FLUSH SYNC SYNC
SCRIPT EXISTS
SCRIPT KILL
SCRIPT HELP
SCRIPT NOSUCH
SCRIPT

# The debugger is for connections without a pipeline
2> PING
SCRIPT DEBUG NO
SCRIPT DEBUG NOSUCH

# Scripts that only read
SET a 1
EVAL_RO "return redis.call('GET', KEYS[1])" 1 a
EVAL_RO "return redis.call('SET', KEYS[1], 2)" 1 a
EVAL_RO "return redis.call('PUBLISH', 'c', 2)" 0
EVAL "return 1" 0
EVALSHA_RO e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0
EVALSHA_RO nosuch 0

# What a script says of itself
EVAL "#!lua\nreturn 1" 0
EVAL "#!lua flags=no-writes\nreturn redis.call('SET', 'a', 1)" 0
EVAL "#!lua flags=no-writes\nreturn redis.call('GET', 'a')" 0
EVAL "#!lua flags=allow-oom,allow-stale,no-cluster\nreturn redis.call('SET', 'a', 1)" 0
EVAL "#!lua flags=nosuch\nreturn 1" 0
EVAL "#!lua name=x\nreturn 1" 0
EVAL "#!python\nreturn 1" 0
EVAL "#!lua" 0
EVAL_RO "#!lua\nreturn 1" 0
EVAL "#!lua\nreturn x" 0

# In a transaction
MULTI
SET a 1
EVAL "return redis.call('INCR', KEYS[1])" 1 a
EVAL "redis.call('SET', 'b', 5) return redis.call('INCR', 'c')" 0
GET b
EVALSHA 098e0f0d1448c0a81dafe820f66d460eb0926300 0
INFO nosuch
EXEC
GET c

# Whole databases from within
SET a 1
EVAL "return {redis.call('DBSIZE'), redis.call('KEYS', '*'), redis.call('FLUSHALL'), redis.call('DBSIZE')}" 0
EVAL "return redis.call('SCAN', 0)[1]" 0

# Time stands still
EVAL "local a = redis.call('TIME') for i = 1, 100000 do end local b = redis.call('TIME') return a[2] == b[2]" 0

# Libraries of Lua
EVAL "return cjson.encode({1, 2, {a = 1}})" 0
EVAL "return cjson.decode('[1,2,{\"a\":[null]}]')[2]" 0
EVAL "return cmsgpack.unpack(cmsgpack.pack({1, 2}))" 0
EVAL "return {bit.band(7, 3), struct.unpack('I', struct.pack('I', 9))}" 0
`;

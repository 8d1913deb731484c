/** MULTI, EXEC, DISCARD, WATCH, UNWATCH. */
export const TRANSACTIONS: string = `
# A transaction runs at once, errors of single commands included
MULTI
SET a 1
INCR a
LPUSH a x
GET a
MGET a b c
DBSIZE
PING
ECHO hello
EXEC
GET a

# An empty one
MULTI
EXEC

# Nothing was begun
EXEC
DISCARD
UNWATCH

# DISCARD forgets all
MULTI
SET a 1
DISCARD
GET a
EXEC

# What cannot be queued aborts
MULTI
SET a 1
NOSUCH a
SET a
CLIENT NOSUCH
SET a 2
EXEC
GET a

# MULTI and WATCH within one are errors that abort nothing
MULTI
MULTI
WATCH a
SET a 1
EXEC
GET a

# A watched key that changed
WATCH a
2> SET a 1
MULTI
SET a 2
EXEC
GET a

# A watched key that another one's change does not touch
WATCH a b
2> SET c 1
MULTI
SET a 2
EXEC

# WATCH ends with EXEC, with DISCARD, with UNWATCH
WATCH a
MULTI
GET a
EXEC
2> SET a 1
MULTI
GET a
EXEC
WATCH a
2> SET a 2
MULTI
DISCARD
MULTI
GET a
EXEC
WATCH a
2> SET a 3
UNWATCH
MULTI
GET a
EXEC

# One's own change counts too
WATCH a
SET a 1
MULTI
GET a
EXEC

# Changes of every kind
SET a 1
WATCH a
2> EXPIRE a 100
MULTI
PING
EXEC
WATCH a
2> RENAME a b
MULTI
PING
EXEC
WATCH a
2> RENAME b a
MULTI
PING
EXEC
WATCH a
2> DEL nosuch
MULTI
PING
EXEC
WATCH a
2> DEL a
MULTI
PING
EXEC
WATCH a
2> DEL a
MULTI
PING
EXEC

# A key is watched in its database
WATCH a
2> SELECT 1
2> SET a 1
MULTI
PING
EXEC
WATCH a
2> SELECT 0
2> SET a 1
SELECT 1
MULTI
PING
EXEC

# FLUSHALL and FLUSHDB touch keys that are there
SET a 1
WATCH a
2> FLUSHALL
MULTI
PING
EXEC
WATCH a
2> FLUSHALL
MULTI
PING
EXEC
SET a 1
WATCH a
2> FLUSHDB
MULTI
PING
EXEC

# SWAPDB of a database with itself, and XCFGSET, touch no key
1> XADD s 1-1 f v
1> WATCH s
2> SWAPDB 0 0
2> XCFGSET s IDMP-DURATION 2
1> MULTI
1> EXEC

# SWAPDB touches keys that are in one of both
SET a 1
WATCH a
2> SWAPDB 0 1
MULTI
PING
EXEC
WATCH b
2> SWAPDB 0 1
MULTI
PING
EXEC
FLUSHALL

# SELECT within a transaction stays
MULTI
SET a 0
SELECT 1
SET a 1
SELECT 0
GET a
SELECT 1
EXEC
GET a
FLUSHALL

# Commands that look at everything
MSET a 1 b 2 c 3
MULTI
KEYS nosuch*
FLUSHALL
DBSIZE
SCAN 0
EXISTS a b c
EXEC

# Long values
MULTI
SET a ${"x".repeat(70000)}
APPEND a ${"y".repeat(70000)}
STRLEN a
SETRANGE a 200000 z
COPY a b
STRLEN b
EXEC
MULTI
SET a ${"x".repeat(70000)}
DISCARD
STRLEN a

# RESET ends a transaction
MULTI
SET a 1
RESET
EXEC
GET a

# What waits elsewhere answers at once
MULTI
WAIT 1 0
EXEC
`;

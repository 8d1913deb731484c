/** HyperLogLogs, byte for byte. The self-test of redis-server draws at random, and may fail. */
export const HYPERLOGLOG: string = String.raw`
# PFADD and PFCOUNT
PFADD h a b c
PFADD h a b
PFADD h d
PFCOUNT h
PFCOUNT nokey
PFADD h
PFADD new
PFADD new
PFCOUNT new
GET new
TYPE new
OBJECT ENCODING h
STRLEN h
PFCOUNT h new nokey
PFCOUNT
PFADD

# The bytes are Redis's
PFADD h a
GET h
PFADD h b c d e f g h i j k l m n o p q r s t u v w x y z
PFCOUNT h
GET h
PFADD h "" "\x00" "a longer element than any before it"
GET h

# PFMERGE
PFADD a 1 2 3
PFADD b 3 4 5
PFMERGE to a b
PFCOUNT to
PFMERGE to nokey
PFCOUNT to
PFMERGE new
PFCOUNT new
EXISTS new
PFMERGE a b
PFCOUNT a
PFCOUNT a b to
GET to
PFMERGE

# Sparse and dense
PFADD h a b c
PFDEBUG ENCODING h
PFDEBUG DECODE h
PFDEBUG TODENSE h
PFDEBUG TODENSE h
PFDEBUG ENCODING h
PFDEBUG DECODE h
STRLEN h
PFCOUNT h
PFADD h d
PFCOUNT h
PFADD g x
PFMERGE g h
PFDEBUG ENCODING g
PFCOUNT g
PFDEBUG FOO h
PFDEBUG ENCODING nokey
PFDEBUG ENCODING
PFSELFTEST x

# PFMERGE of dense sketches
PFADD a a b c d e f g h
PFADD b g h i j k l m n
PFADD c x y z
PFDEBUG TODENSE a
PFDEBUG TODENSE b
PFDEBUG TODENSE c
PFCOUNT a
EXPIREAT a 4000000000
SET s text
PFMERGE a b s
GET a
PFMERGE a b nokey a c
GET a
GET b
PFCOUNT a
EXPIRETIME a
PFMERGE a
GETRANGE a 8 15

# The cached number is made stale and fresh
PFADD h a
GETRANGE h 8 15
PFCOUNT h
GETRANGE h 8 15
PFADD h a
GETRANGE h 8 15
PFADD h b
GETRANGE h 8 15

# Strings that are none
SET s abc
PFADD s a
PFCOUNT s
PFMERGE to s
PFMERGE s
PFDEBUG ENCODING s
SET s HYLLxxxxxxxxxxxx
PFADD s a
PFCOUNT s
SET s "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
PFCOUNT s
PFADD s a
SET s "HYLL\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
PFCOUNT s
SET s "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f\xff"
PFCOUNT s
SET s "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f\xfe\x80"
PFCOUNT s
PFADD s a
PFADD h a
APPEND h xyz
PFCOUNT h
PFADD h b

# Other types are refused
RPUSH l a
PFADD l a
PFCOUNT l
PFCOUNT nokey l
PFMERGE to l
PFMERGE l
PFDEBUG ENCODING l
`;

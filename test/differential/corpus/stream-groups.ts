/** Consumer groups of streams, and what XINFO says. */
export const STREAM_GROUPS = `
# XGROUP
XGROUP CREATE s g $
XGROUP CREATE s g $ MKSTREAM
XGROUP CREATE s g 0
XADD s 1-1 a 1
XGROUP CREATE s h 0
XGROUP CREATE s i 1-1 ENTRIESREAD 1
XGROUP CREATE s j 0 ENTRIESREAD -5
XGROUP CREATE s j abc
XGROUP CREATE s j 0 FOO
XGROUP CREATE s j 0 ENTRIESREAD
XGROUP CREATECONSUMER s g c
XGROUP CREATECONSUMER s g c
XGROUP CREATECONSUMER s nogroup c
XGROUP SETID s g 0
XGROUP SETID s g $ ENTRIESREAD 1
XGROUP SETID s nogroup 0
XGROUP SETID nokey g 0
XGROUP DELCONSUMER s g c
XGROUP DELCONSUMER s g c
XGROUP DELCONSUMER s nogroup c
XGROUP DESTROY s g
XGROUP DESTROY s g
XGROUP DESTROY nokey g
XINFO GROUPS s
XGROUP
XGROUP FOO s g
XGROUP CREATE
XGROUP CREATE s g
XGROUP CREATECONSUMER s g
XGROUP HELP

# XREADGROUP and XACK
XGROUP CREATE s g 0 MKSTREAM
XADD s 1-1 a 1
XADD s 2-1 a 2
XADD s 3-1 a 3
XREADGROUP GROUP g c COUNT 1 STREAMS s >
XREADGROUP GROUP g d STREAMS s >
XREADGROUP GROUP g c STREAMS s >
XREADGROUP GROUP g c STREAMS s 0
XREADGROUP GROUP g d STREAMS s 2-1
XREADGROUP GROUP g e STREAMS s 0
XPENDING s g
XACK s g 1-1 9-9
XACK s g 1-1
XPENDING s g
XREADGROUP GROUP g c STREAMS s 0
XDEL s 2-1
XREADGROUP GROUP g d STREAMS s 0
XACK s nogroup 1-1
XACK nokey g 1-1
XACK s g abc
XACK s g
XADD s 4-1 a 4
XREADGROUP GROUP g c NOACK STREAMS s >
XPENDING s g
XREADGROUP GROUP g c BLOCK 1 STREAMS s >
XREADGROUP GROUP nogroup c STREAMS s >
XREADGROUP GROUP g c STREAMS nokey >
XREADGROUP GROUP g c STREAMS s $
XREADGROUP GROUP g c STREAMS s +
7.4> -ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of
...> this consumer by specifying a proper ID, or use the > ID to get new messages. The + ID
...> would just return an empty result set.
XREADGROUP GROUP g c STREAMS s abc
XREADGROUP STREAMS s > x x x
7.4> -ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be
...> specified.
XREADGROUP GROUP g c STREAMS s
XREADGROUP

# XPENDING
XGROUP CREATE s g 0 MKSTREAM
XPENDING s g
XPENDING s g - + 10
XADD s 1-1 a 1
XADD s 2-1 a 2
XADD s 3-1 a 3
XREADGROUP GROUP g c COUNT 2 STREAMS s >
XREADGROUP GROUP g d STREAMS s >
XPENDING s g
XPENDING s g - + 10
7.4> *[*[$"1-1" $"c" :n :1] *[$"2-1" $"c" :n :1] *[$"3-1" $"d" :n :1]]
XPENDING s g - + 1
7.4> *[*[$"1-1" $"c" :n :1]]
XPENDING s g (1-1 + 10
7.4> *[*[$"2-1" $"c" :n :1] *[$"3-1" $"d" :n :1]]
XPENDING s g - + 10 c
7.4> *[*[$"1-1" $"c" :n :1] *[$"2-1" $"c" :n :1]]
XPENDING s g - + 10 nobody
XPENDING s g IDLE 100000 - + 10
XPENDING s g - + 0
XPENDING s g - + -1
XPENDING s g - + abc
XPENDING s g abc + 10
XPENDING s g IDLE abc - + 10
XPENDING s g -
XPENDING s nogroup
XPENDING nokey g
XPENDING s

# XCLAIM
XGROUP CREATE s g 0 MKSTREAM
XADD s 1-1 a 1
XADD s 2-1 a 2
XADD s 3-1 a 3
XREADGROUP GROUP g c STREAMS s >
XCLAIM s g d 0 1-1
XCLAIM s g d 0 1-1 2-1 JUSTID
XCLAIM s g d 100000 3-1
XCLAIM s g d 0 9-9
XCLAIM s g d 0 9-9 FORCE JUSTID
XCLAIM s g e 0 3-1 IDLE 1000 RETRYCOUNT 7
XCLAIM s g e 0 3-1 TIME 1000 LASTID 5-0 JUSTID
XPENDING s g - + 10
7.4> *[*[$"1-1" $"d" :n :2] *[$"2-1" $"d" :n :1] *[$"3-1" $"e" :n :7]]
XDEL s 2-1
XCLAIM s g f 0 2-1
XPENDING s g
XCLAIM s g f 0 3-1 RETRYCOUNT -1
XCLAIM s g f 0 3-1 IDLE abc
XCLAIM s g f 0 3-1 FOO
XCLAIM s g f 0 abc
XCLAIM s g f abc 3-1
XCLAIM s g f -5 3-1 JUSTID
XCLAIM s nogroup f 0 3-1
XCLAIM nokey g f 0 3-1
XCLAIM s g f 0
XCLAIM s

# XAUTOCLAIM
XGROUP CREATE s g 0 MKSTREAM
XADD s 1-1 a 1
XADD s 2-1 a 2
XADD s 3-1 a 3
XADD s 4-1 a 4
XREADGROUP GROUP g c STREAMS s >
XAUTOCLAIM s g d 0 0 COUNT 1
XAUTOCLAIM s g d 0 2-1 COUNT 2 JUSTID
XDEL s 1-1
XAUTOCLAIM s g e 0 -
XAUTOCLAIM s g e 100000 0
XAUTOCLAIM s g e 0 (2-1
XAUTOCLAIM s g e 0 9-9
XPENDING s g
XAUTOCLAIM s g e 0 0 COUNT 0
XAUTOCLAIM s g e 0 0 COUNT abc
XAUTOCLAIM s g e 0 abc
XAUTOCLAIM s g e abc 0
XAUTOCLAIM s g e 0 0 FOO
XAUTOCLAIM s nogroup e 0 0
XAUTOCLAIM nokey g e 0 0
XAUTOCLAIM s g e 0

# XINFO
XADD s 1-1 a 1
XADD s 2-1 a 2 b 3
XADD s 3-1 a 4
XINFO STREAM s
XGROUP CREATE s g 0
XGROUP CREATE s h $
XREADGROUP GROUP g c COUNT 2 STREAMS s >
XGROUP CREATECONSUMER s g d
XINFO GROUPS s
XINFO CONSUMERS s g
7.4> *[*[$"name" $"c" $"pending" :2 $"idle" :n $"inactive" :n] *[$"name" $"d" $"pending" :0
...> $"idle" :n $"inactive" :-1]]
7.4 RESP3> *[%[$"name" $"c" $"pending" :2 $"idle" :n $"inactive" :n] %[$"name" $"d" $"pending"
...> :0 $"idle" :n $"inactive" :-1]]
XINFO CONSUMERS s h
XINFO STREAM s FULL
7.4> *[$"length" :3 $"radix-tree-keys" :1 $"radix-tree-nodes" :2 $"last-generated-id" $"3-1"
...> $"max-deleted-entry-id" $"0-0" $"entries-added" :3 $"recorded-first-entry-id" $"1-1"
...> $"entries" *[*[$"1-1" *[$"a" $"1"]] *[$"2-1" *[$"a" $"2" $"b" $"3"]] *[$"3-1" *[$"a"
...> $"4"]]] $"groups" *[*[$"name" $"g" $"last-delivered-id" $"2-1" $"entries-read" :2 $"lag" :1
...> $"pel-count" :2 $"pending" *[*[$"1-1" $"c" :n :1] *[$"2-1" $"c" :n :1]] $"consumers"
...> *[*[$"name" $"c" $"seen-time" :n $"active-time" :n $"pel-count" :2 $"pending" *[*[$"1-1" :n
...> :1] *[$"2-1" :n :1]]] *[$"name" $"d" $"seen-time" :n $"active-time" :-1 $"pel-count" :0
...> $"pending" *[]]]] *[$"name" $"h" $"last-delivered-id" $"3-1" $"entries-read" $nil $"lag" :0
...> $"pel-count" :0 $"pending" *[] $"consumers" *[]]]]
7.4 RESP3> %[$"length" :3 $"radix-tree-keys" :1 $"radix-tree-nodes" :2 $"last-generated-id"
...> $"3-1" $"max-deleted-entry-id" $"0-0" $"entries-added" :3 $"recorded-first-entry-id" $"1-1"
...> $"entries" *[*[$"1-1" *[$"a" $"1"]] *[$"2-1" *[$"a" $"2" $"b" $"3"]] *[$"3-1" *[$"a"
...> $"4"]]] $"groups" *[%[$"name" $"g" $"last-delivered-id" $"2-1" $"entries-read" :2 $"lag" :1
...> $"pel-count" :2 $"pending" *[*[$"1-1" $"c" :n :1] *[$"2-1" $"c" :n :1]] $"consumers"
...> *[%[$"name" $"c" $"seen-time" :n $"active-time" :n $"pel-count" :2 $"pending" *[*[$"1-1" :n
...> :1] *[$"2-1" :n :1]]] %[$"name" $"d" $"seen-time" :n $"active-time" :-1 $"pel-count" :0
...> $"pending" *[]]]] %[$"name" $"h" $"last-delivered-id" $"3-1" $"entries-read" _ $"lag" :0
...> $"pel-count" :0 $"pending" *[] $"consumers" *[]]]]
XINFO STREAM s FULL COUNT 1
7.4> *[$"length" :3 $"radix-tree-keys" :1 $"radix-tree-nodes" :2 $"last-generated-id" $"3-1"
...> $"max-deleted-entry-id" $"0-0" $"entries-added" :3 $"recorded-first-entry-id" $"1-1"
...> $"entries" *[*[$"1-1" *[$"a" $"1"]]] $"groups" *[*[$"name" $"g" $"last-delivered-id" $"2-1"
...> $"entries-read" :2 $"lag" :1 $"pel-count" :2 $"pending" *[*[$"1-1" $"c" :n :1]]
...> $"consumers" *[*[$"name" $"c" $"seen-time" :n $"active-time" :n $"pel-count" :2 $"pending"
...> *[*[$"1-1" :n :1]]] *[$"name" $"d" $"seen-time" :n $"active-time" :-1 $"pel-count" :0
...> $"pending" *[]]]] *[$"name" $"h" $"last-delivered-id" $"3-1" $"entries-read" $nil $"lag" :0
...> $"pel-count" :0 $"pending" *[] $"consumers" *[]]]]
7.4 RESP3> %[$"length" :3 $"radix-tree-keys" :1 $"radix-tree-nodes" :2 $"last-generated-id"
...> $"3-1" $"max-deleted-entry-id" $"0-0" $"entries-added" :3 $"recorded-first-entry-id" $"1-1"
...> $"entries" *[*[$"1-1" *[$"a" $"1"]]] $"groups" *[%[$"name" $"g" $"last-delivered-id" $"2-1"
...> $"entries-read" :2 $"lag" :1 $"pel-count" :2 $"pending" *[*[$"1-1" $"c" :n :1]]
...> $"consumers" *[%[$"name" $"c" $"seen-time" :n $"active-time" :n $"pel-count" :2 $"pending"
...> *[*[$"1-1" :n :1]]] %[$"name" $"d" $"seen-time" :n $"active-time" :-1 $"pel-count" :0
...> $"pending" *[]]]] %[$"name" $"h" $"last-delivered-id" $"3-1" $"entries-read" _ $"lag" :0
...> $"pel-count" :0 $"pending" *[] $"consumers" *[]]]]
XINFO STREAM s FULL COUNT 0
7.4> *[$"length" :3 $"radix-tree-keys" :1 $"radix-tree-nodes" :2 $"last-generated-id" $"3-1"
...> $"max-deleted-entry-id" $"0-0" $"entries-added" :3 $"recorded-first-entry-id" $"1-1"
...> $"entries" *[*[$"1-1" *[$"a" $"1"]] *[$"2-1" *[$"a" $"2" $"b" $"3"]] *[$"3-1" *[$"a"
...> $"4"]]] $"groups" *[*[$"name" $"g" $"last-delivered-id" $"2-1" $"entries-read" :2 $"lag" :1
...> $"pel-count" :2 $"pending" *[*[$"1-1" $"c" :n :1] *[$"2-1" $"c" :n :1]] $"consumers"
...> *[*[$"name" $"c" $"seen-time" :n $"active-time" :n $"pel-count" :2 $"pending" *[*[$"1-1" :n
...> :1] *[$"2-1" :n :1]]] *[$"name" $"d" $"seen-time" :n $"active-time" :-1 $"pel-count" :0
...> $"pending" *[]]]] *[$"name" $"h" $"last-delivered-id" $"3-1" $"entries-read" $nil $"lag" :0
...> $"pel-count" :0 $"pending" *[] $"consumers" *[]]]]
7.4 RESP3> %[$"length" :3 $"radix-tree-keys" :1 $"radix-tree-nodes" :2 $"last-generated-id"
...> $"3-1" $"max-deleted-entry-id" $"0-0" $"entries-added" :3 $"recorded-first-entry-id" $"1-1"
...> $"entries" *[*[$"1-1" *[$"a" $"1"]] *[$"2-1" *[$"a" $"2" $"b" $"3"]] *[$"3-1" *[$"a"
...> $"4"]]] $"groups" *[%[$"name" $"g" $"last-delivered-id" $"2-1" $"entries-read" :2 $"lag" :1
...> $"pel-count" :2 $"pending" *[*[$"1-1" $"c" :n :1] *[$"2-1" $"c" :n :1]] $"consumers"
...> *[%[$"name" $"c" $"seen-time" :n $"active-time" :n $"pel-count" :2 $"pending" *[*[$"1-1" :n
...> :1] *[$"2-1" :n :1]]] %[$"name" $"d" $"seen-time" :n $"active-time" :-1 $"pel-count" :0
...> $"pending" *[]]]] %[$"name" $"h" $"last-delivered-id" $"3-1" $"entries-read" _ $"lag" :0
...> $"pel-count" :0 $"pending" *[] $"consumers" *[]]]]
XDEL s 1-1
XINFO STREAM s
XINFO GROUPS s
XINFO STREAM s FOO
XINFO STREAM s FULL COUNT
XINFO STREAM s FULL COUNT abc
XINFO STREAM nokey
XINFO GROUPS nokey
XINFO CONSUMERS nokey g
XINFO CONSUMERS s nogroup
XINFO CONSUMERS s
XINFO FOO s
XINFO
XINFO HELP

# No more entries are read than were added, as in Redis 8
XGROUP CREATE s g 0 MKSTREAM ENTRIESREAD 9223372036854775807
XINFO GROUPS s
7.4> *[*[$"name" $"g" $"consumers" :0 $"pending" :0
...> $"last-delivered-id" $"0-0" $"entries-read" :0 $"lag" :0]]
7.4 RESP3> *[%[$"name" $"g" $"consumers" :0 $"pending" :0
...> $"last-delivered-id" $"0-0" $"entries-read" :0 $"lag" :0]]

# How far behind a group is
XADD s 1-1 a 1
XADD s 2-1 a 2
XADD s 3-1 a 3
XGROUP CREATE s g 0
XGROUP CREATE s h 2-1
XGROUP CREATE s i 2-1 ENTRIESREAD 2
XINFO GROUPS s
XREADGROUP GROUP g c COUNT 1 STREAMS s >
XREADGROUP GROUP h c COUNT 1 STREAMS s >
XINFO GROUPS s
XDEL s 2-1
XINFO GROUPS s
XTRIM s MAXLEN 0
XINFO GROUPS s
7.4> *[*[$"name" $"g" $"consumers" :1 $"pending" :1
...> $"last-delivered-id" $"1-1" $"entries-read" :1 $"lag" :0] *[$"name" $"h" $"consumers" :1 $"pending" :1
...> $"last-delivered-id" $"3-1" $"entries-read" :3 $"lag" :0] *[$"name" $"i" $"consumers" :0 $"pending" :0
...> $"last-delivered-id" $"2-1" $"entries-read" :2 $"lag" :0]]
7.4 RESP3> *[%[$"name" $"g" $"consumers" :1 $"pending" :1
...> $"last-delivered-id" $"1-1" $"entries-read" :1 $"lag" :0] %[$"name" $"h" $"consumers" :1 $"pending" :1
...> $"last-delivered-id" $"3-1" $"entries-read" :3 $"lag" :0] %[$"name" $"i" $"consumers" :0 $"pending" :0
...> $"last-delivered-id" $"2-1" $"entries-read" :2 $"lag" :0]]
XINFO STREAM s
`;

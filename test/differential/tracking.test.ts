/** Clients that keep values, and who changes these; see `scenes.ts`. */
import { type Scene, testScenes } from "./scenes.ts";

const SCENES: readonly Scene[] = [
  [
    "told once of each key that was read",
    `1> CLIENT TRACKING ON
     1> GET a
     1> MGET a b c
     1< 3
     2> SET a 1
     2< 1
     1< 1
     2> SET a 2
     2> DEL b
     2> MSET b 1 c 1
     2< 3
     1< 2
     1> CLIENT TRACKINGINFO
     1> CLIENT GETREDIR
     1< 2`,
  ],
  [
    "its own changes",
    `1> CLIENT TRACKING ON
     1> GET a
     1> SET a 1
     1< 4
     1> CLIENT TRACKING ON NOLOOP
     1> GET a
     1> SET a 1
     1> PING
     1< 4`,
  ],
  [
    "a read that refreshes a cached count",
    `2> PFADD a 1
     2> PFADD b 1
     2< 2
     1> CLIENT TRACKING ON NOLOOP
     1> PFCOUNT a
     1> MULTI
     1> PFCOUNT b
     1> EXEC
     1< 5
     2> PFADD a 2
     2< 1
     1< 1
     2> PFADD b 2
     2< 1
     1< 1`,
  ],
  [
    "only what it says",
    `1> CLIENT TRACKING ON OPTIN
     1> GET a
     1> CLIENT CACHING YES
     1> GET b
     1> GET c
     1> CLIENT CACHING NO
     1< 6
     2> MSET a 1 b 1 c 1
     2< 1
     1< 1
     1> CLIENT TRACKING ON OPTOUT
     1> CLIENT TRACKING ON BCAST
     1> CLIENT TRACKING OFF
     1> CLIENT TRACKING ON OPTOUT
     1> CLIENT CACHING NO
     1> GET a
     1> GET b
     1> CLIENT TRACKINGINFO
     1< 8
     2> MSET a 2 b 2
     2< 1
     1< 1`,
  ],
  [
    "any key with a prefix",
    `1> CLIENT TRACKING ON BCAST PREFIX user: PREFIX item:
     1> CLIENT TRACKING ON BCAST PREFIX user:1
     1> CLIENT TRACKING ON BCAST PREFIX x PREFIX xy
     1> CLIENT TRACKINGINFO
     1< 4
     2> SET user:1 x
     2< 1
     1< 1
     2> SET other x
     2> SET item:1 x
     2< 2
     1< 1`,
  ],
  [
    "all keys at once",
    `1> CLIENT TRACKING ON
     1> GET a
     1< 2
     2> FLUSHALL
     2< 1
     1< 1`,
  ],
  [
    "in a transaction and by a script",
    `1> CLIENT TRACKING ON
     1> MULTI
     1> GET a
     1> EXEC
     1> EVAL "return redis.call('GET', KEYS[1])" 1 b
     1< 5
     2> SET a 1
     2< 1
     1< 1
     2> SET b 1
     2< 1
     1< 1`,
  ],
];

testScenes("client-side caches", SCENES, [3]);

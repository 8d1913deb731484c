/** What each word of `target` refuses, and how we know. For docs/reference/options.md. */

export const TARGET_WORDS: readonly (readonly [word: string, refuses: string, source: string])[] = [
  [
    "`redis-6.2`, `-7.0`, `-7.2`, `-7.4`, `-8.8`; `valkey-9.1`",
    "commands, options and Lua functions that this version lacks",
    "compared with the real server",
  ],
  [
    "`redis-6.0`, `-8.0`, `-8.2`, `-8.4`, `-8.6`, `-8.10`; `valkey-7.2`, `-8.0`, `-8.1`, `-9.0`",
    "likewise",
    "mostly the command documentation of Redis 8.8 and Valkey 9.1",
  ],
  [
    "`redis-8.12`, `valkey-9.2`",
    "what `redis-8.10` and `valkey-9.1` refuse",
    "ZeroHop has no commands that are known to be newer",
  ],
  [
    "`cluster`",
    "keys of several slots in a command or transaction, or declared for a script; other databases. A script that touches another slot passes, with one warning",
    "compared with clusters of one primary, of Redis 7.2 and 8.8",
  ],
  [
    "`elasticache`",
    "`CONFIG`, `DEBUG` and other administration. Without a version, it is `valkey-9.0`; `redis-7.1` and `valkey-8.2` are known too",
    "AWS's list as of Valkey 8.2, read in December 2026",
  ],
  [
    "`elasticache-serverless`",
    "everything that `elasticache` and `cluster` refuse; also `KEYS`, `PSUBSCRIBE`, functions, scripts that have no keys or leave their slot, requests of over 3,999 arguments, and more. Cluster clients see one node",
    "likewise",
  ],
  [
    "`azure-cache`",
    "`CONFIG`, `ACL` and other administration. Without a version, it is `redis-6.0`",
    "Microsoft's list of September 2023",
  ],
  [
    "`memorystore`",
    "`CONFIG`, `OBJECT`, `CLIENT` except for names and `LIST`, and more. Without a version, it is `redis-7.2`",
    "Google's list of October 2026",
  ],
];

export const TARGET_MODULES: string =
  "Redis 8 has JSON, search and the probabilistic types. ElastiCache has JSON, Bloom filters from `valkey-8.1` and, unless serverless, search from `valkey-8.2`. The word `modules` gives all of them to any version.";

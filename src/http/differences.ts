/**
 * How the HTTP port differs from Upstash, and its status codes.
 * `npm run docs` prints this in the reference.
 */

export const HTTP_DIFFERENCES: readonly string[] = [
  "Commands that need a lasting connection are refused, such as `SELECT`, `AUTH`, `HELLO`, `MULTI`, `WATCH` and `CLIENT TRACKING`. Blocking commands work.",
  "`SCAN … WITHTYPE`, `FCALL_RO` of a function without `no-writes`, and the flag `allow-key-locking` are accepted over HTTP only. The flag changes nothing. Redis cannot load or replicate a library that has it.",
  "There is no `ACL RESTTOKEN`, since a user's token is `user:password`. The presets set no read-only token.",
  "Replies follow Redis 8.8. Upstash's client tests expect another order for the matches of a JSON wildcard, and other results in some cases of `XTRIM`, `XACKDEL`, `XINFO`, `ZRANGESTORE … LIMIT`, and `JSON.SET` on a missing path.",
  "A message with line breaks is one event of several `data` lines, of which Upstash's client reads only the first. Messages in JSON have no line breaks.",
  "Upstash's own search is missing.",
];

export const HTTP_STATUSES: readonly (readonly [string, string])[] = [
  [
    "400",
    "The request is malformed, or a single command or a transaction failed. If one command of a transaction cannot be queued, none runs.",
  ],
  ["401", "The token is missing or wrong."],
  [
    "403",
    "The request comes from a web page that is not allowed, or from another host while there is no password.",
  ],
  [
    "413",
    "The body is over 16 MiB or has over a million values. Or the request ran, and its replies are over 64 MiB.",
  ],
  [
    "503",
    "`maxclients` is reached, or memory is short. Or the server dropped the client before it replied, so the request may have run.",
  ],
];

/** How scripts and functions differ from Redis. `npm run docs` prints this in the reference. */

export const SCRIPT_LIMITS: readonly (readonly [string, string])[] = [
  ["a string", "24 bytes less than 512 MB, then `not enough memory`"],
  ["keys of a table outside its array part", "16,777,216, then `not enough memory`"],
  ["nested calls in a server", "24,000, then `stack overflow`"],
  [
    "nested calls in the store or the test kit",
    "2,000 on the main thread, 8,000 in a default worker: 2,000 per MB of stack",
  ],
  ["the `#!` line", "64 KiB"],
  ["arguments written out in one call", "about 65,000, then `function or expression too complex`"],
];

export const SCRIPT_DIFFERENCES: readonly string[] = [
  "A nested call counts once more for every 16 variables or arguments, and double in a script with coroutines. A script can yield only if its text contains the word `coroutine`.",
  "Each thread has its own `math.random` sequence. Weak tables keep their entries until the script ends. There is no debugger, so use `redis.log`.",
  "`TIME` advances, so a script that waits for it ends. In Redis it stands still. Expiry uses one time for the whole script.",
  "NaN prints as `-nan`, where in Redis the sign depends on the processor and on negations. Test for it with `x ~= x`.",
  "A constant zero keeps its sign. In Redis, all such zeros of a function take the sign of the first.",
  "The AOF and the replicas get the same writes, so `redis.set_repl` treats `REPL_AOF` and `REPL_REPLICA` as `REPL_ALL`.",
  "`redis_version` reads 8.8.0, and a stored library that rejects this version stops the load. Set `reported-redis-version`, or detect commands with `COMMAND INFO`. As in Valkey 9.1.0, only libraries see `SERVER_NAME`, `VALKEY_VERSION` and `VALKEY_VERSION_NUM`.",
  "Once a script is past `busy-reply-threshold`, the clients of its thread get `BUSY`, except for `SCRIPT KILL` and similar commands. Over TLS they get no reply until it ends. A new connection goes to another thread, if there is one.",
];

/** The codes of the errors that a store throws. `npm run docs` prints this in the reference. */

export const STORE_ERROR_CODES: readonly (readonly [string, string])[] = [
  ["`ERR`, `OOM`, `WRONGTYPE`, …", "A command failed, with Redis's message."],
  ["`OOM` from `open`", "No memory or address space is left."],
  [
    "`OPTION`",
    "`open` got an invalid option, or `openReplica` got a node of a cluster with several shards.",
  ],
  [
    "`DATA`",
    "`open` cannot read a file, or `close` cannot write one. Or another store has `dir` open, or the snapshot and the AOF conflict.",
  ],
  [
    "`MISCONF`",
    "The files cannot be written, or [the creating handle](../embed.md#the-creating-handle) is closed.",
  ],
  ["`PENDING`", "The command has to wait. Use `callAsync`."],
  ["`LISTEN`", "The address cannot be bound."],
  ["`TOOLONG`", "A value exceeds a JavaScript string, about 512 MB. Use a `…Buffer` method."],
  ["`CLOSED`", "The handle or its store is closed or closing."],
  ["`HANDLES`", "64 handles are open."],
  ["`TIMEOUT`", "Another thread did not answer, or `openReplica` reached no primary."],
  [
    "`BROKEN`",
    "A thread ended while it changed data, or ZeroHop hit a bug. The error is a `StoreBroken`, and the store keeps its memory until its handles are closed.",
  ],
];

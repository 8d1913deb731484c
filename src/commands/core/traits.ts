/** What the dispatcher must know of a few commands, beyond the flags that Redis gives them. */

export type Traits = {
  /** It runs at once after MULTI. */
  readonly isNeverQueued: boolean;
  /** A RESP2 client may send it while it is subscribed, as it may the SUBSCRIBE family. */
  readonly isForSubscribers: boolean;
  /** It sets the session's ASKING, or its CLIENT CACHING, for the next command. */
  readonly setsAsking: boolean;
  readonly setsCaching: boolean;
  /** Tools send it to watch a key, which must not make that key hot. */
  readonly onlyInspects: boolean;
  /** It fails like a write while the disk does, for health checks. */
  readonly reportsDiskErrors: boolean;
  /** It may read keys that the request does not name. */
  readonly readsByPattern: boolean;
  /** It changes its keys, although Redis marks them as read-only. */
  readonly changesReadKeys: boolean;
  /** Its reply is a number that INFO has too. */
  readonly onlyCounts: boolean;
  /** It uses no data, but every driver may ask for its long reply at once. */
  readonly hasLongReply: boolean;
  /** It hands out elements and removes them. A write that blocks needs no such mark. */
  readonly pops: boolean;
  /** An operator needs it to find the keys that take the memory. */
  readonly findsKeys: boolean;
  /** What it does with the libraries of functions. */
  readonly libraries: "changes" | "shows" | "calls" | null;
  /** It sets up state on the thread of its connection, as the SUBSCRIBE family does. */
  readonly tiesToThread: boolean;
  /** It reads or changes the cache of scripts, and runs none. */
  readonly usesScriptCache: boolean;
  /** The argument that is a script's text, or 0. */
  readonly scriptAt: number;
  /** It sends its keys to another node. */
  readonly migrates: boolean;
  /** It brings several keys from another node. */
  readonly imports: boolean;
  /** Only replicas, migrations and other nodes send it, so `target` does not apply. */
  readonly isBetweenNodes: boolean;
  /** For a protected command: the directive that enables it. */
  readonly enabledBy: "enable-debug-command" | "enable-module-command";
};

export const NO_TRAITS: Traits = {
  isNeverQueued: false,
  isForSubscribers: false,
  setsAsking: false,
  setsCaching: false,
  onlyInspects: false,
  reportsDiskErrors: false,
  readsByPattern: false,
  changesReadKeys: false,
  onlyCounts: false,
  hasLongReply: false,
  pops: false,
  findsKeys: false,
  libraries: null,
  tiesToThread: false,
  usesScriptCache: false,
  scriptAt: 0,
  migrates: false,
  imports: false,
  isBetweenNodes: false,
  enabledBy: "enable-debug-command",
};

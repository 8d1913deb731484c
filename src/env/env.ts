/**
 * The outside world as the core sees it. `env/system.ts` is the real one; tests and the simulator
 * bring their own. Nothing here is asynchronous.
 */

export type Clock = {
  /** Unix time in milliseconds, as read last. */
  unixMs: number;
  /** Reads the clock into `unixMs`. */
  refresh(): void;
  /** Milliseconds of a clock that never goes back, with a fraction; the same in all threads. */
  monotonicMs(): number;
  /** Unix time in microseconds, read now. */
  unixUsec(): number;
  /** A test may set the wall clock, so a jump of it does not mean that time has passed. */
  readonly hasFakeWallClock?: boolean;
};

/** What an event loop has done since it began. */
export type LoopUse = {
  readonly cycles: number;
  /** Milliseconds that it did not wait. */
  readonly activeMs: number;
};

/** How a thread reads and writes its clients' sockets. */
export type IoPath = {
  readonly name: "io_uring" | "aio" | "libuv" | "portable" | "host";
  readonly reason: string;
  /** The most that the buffers which its clients share can take. */
  readonly bufferBytes: number;
  /** The reason may not hold for the other threads of the process. */
  readonly mayDiffer?: boolean;
};

export type RandomSource = {
  /** 0 <= n < 2^32. */
  u32(): number;
  below(n: number): number;
};

export type Timers = {
  /**
   * Calls `run` every `ms` until the returned function is called. Does not keep a process alive.
   */
  every(ms: number, run: () => void): () => void;
  after(ms: number, run: () => void): () => void;
};

/** One byte stream with a peer. */
export type Link = {
  /**
   * Sends bytes `start..end`. True if the buffer may be reused at once; if not, it belongs to the
   * link until it is written.
   */
  write(source: Uint8Array, start: number, end: number): boolean;
  /** Sends a view of shared memory and calls `done` once it may change. */
  writeShared(chunk: Uint8Array, done: () => void): void;
  /** Bytes of writes that are not finished. */
  pending(): number;
  /** Bytes of them that the system has not taken yet: it falls while a long write goes on. */
  unsent(): number;
  /**
   * Pending bytes that are on their way to a socket with room, through TLS or another thread; 0 if
   * the socket is full. A link without this gives the kernel at once all that it takes.
   */
  inTransit?(): number;
  /** Bytes that it has received, and keeps until it is resumed. */
  keptInput?(): number;
  /** While memory is short: takes at most 16 KiB from the socket before the handler can pause. */
  limitReads?(isOn: boolean): void;
  /** Stops and resumes reading. */
  pause(): void;
  resume(): void;
  /** Sends what is pending, then closes. */
  end(): void;
  /** Closes at once. */
  destroy(): void;
  /**
   * Reads no more, and gives what is below it away: to be sent to another thread, after which this
   * link is to be destroyed. One that cannot move returns the name for a `RelayedLink`.
   */
  giveAway?(): { close(): void; unref(): void } | string;
  /**
   * Stops reading, and hands over the input that the handler has not seen. After that `giveAway`
   * loses no byte. Returns null and changes nothing if the link has unsent output. `resume` calls
   * the move off, also after `giveAway`: the other thread may refuse the handle.
   */
  detach?(): readonly Uint8Array[] | null;
  /** From now on each write goes to the kernel at once, and not at the end of the turn. */
  stopBatching?(): void;
  /** It will carry a replication stream, which is worth larger buffers than a client gets. */
  carryStream?(): void;
  readonly isSecure?: true;
  /** It carries the commands of HTTP requests. */
  readonly isHttp?: true;
  /** The common name of the certificate that the peer has proved, one character per byte. */
  peerName?(): string | undefined;
  /** Reads what has arrived without the event loop. Returns the number of bytes, -1 at the end. */
  readNow?(into: Uint8Array): number;
  /** Brings `pending` and `inTransit` up to date without the event loop. */
  takeReports?(): void;
  /** It is about to be closed because nobody can tell whether its last write will last. */
  unconfirmed?(): void;
  /** Gives the handler one chunk of what has arrived, as the event loop would. */
  deliverNow?(): void;
  /** Sends what the system takes at once, and returns how many bytes. Needs a `descriptor`. */
  writeNow?(source: Uint8Array, start: number, end: number): number;
  /** See `Lendable`. Only a link that sends its bytes unchanged has it. */
  lend?(recall: () => void): number;
  readonly remote: string;
  readonly local: string;
  /** The file descriptor, -1 if there is none. */
  readonly descriptor: number;
};

export const NO_PART = -1;

/** What a link calls; `onData`'s chunk is valid during the call only. */
export type LinkHandler = {
  onData(chunk: Uint8Array, length: number): void;
  /**
   * Shows input that stays in place until `onPart`, so that the handlers of a thread can prepare the
   * input of several links together. Returns a number for `onPart`, or NO_PART if the batch is full.
   * `isFirst` begins a batch, which ends the last one. All parts of a batch lie in one chunk.
   */
  preview?(chunk: Uint8Array, start: number, end: number, isFirst: boolean): number;
  /** Like `onData`, for previewed input. A link may use `onData` for it all the same. */
  onPart?(chunk: Uint8Array, start: number, end: number, part: number): void;
  onDrain(): void;
  /** The peer sends nothing more; it may still read. */
  onEnd(): void;
  /** The link's descriptor is about to be closed. `onClose` follows in a later turn. */
  onClosing?(): void;
  onClose(): void;
};

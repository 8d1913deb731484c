/**
 * Passes connections and listeners between threads of this process, over the kind of pipe that
 * connects processes. The receiver gets its own descriptor, so no two threads ever hold the same
 * one. Node offers this only between processes, but its internal pipe handles also work within a
 * process.
 *
 * Both ends send. A message is 7 bytes with one handle: its kind, and a tag (i48) such as the owner
 * of the port. The receiver answers with a receipt, which is a message of kind 0. The sender keeps
 * its handle until the receipt arrives, for two reasons: some versions of macOS would otherwise
 * close the connection, and the hub's end can recall the handle from a thread that has stopped
 * reading. A shared count of claimed messages decides which end owns the handle.
 */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getSystemErrorName } from "node:util";
import { randomHex } from "../../entropy.ts";
import { UNIX_PATH_BYTES_MAX } from "../../runtime.ts";
import { type ListeningHandle, listenPath } from "./listen.ts";
import { recalled } from "./recalled.ts";
import type { AcceptedHandle } from "./socket-link.ts";
import { binding, lastRead, lastWriteWasAsync, newWriteRequest } from "./stream-binding.ts";

const RECEIPT = 0;
export const PASS_CONNECTION = 1;
export const PASS_UNIX_CONNECTION = 2;
export const PASS_LISTENER = 3;
export const PASS_TLS_CONNECTION = 4;
export const PASS_HTTP_CONNECTION = 5;
export const PASS_HTTPS_CONNECTION = 6;
/** A session that moves to another thread. The tag is its ticket: see `observe/client-moves.ts`. */
export const PASS_SESSION = 7;
/** The receiver sends the handle back, which gives the sender a copy. */
export const PASS_ECHO = 8;
/** Added to the kind for a connection that was recalled earlier. */
const WAS_RECALLED = 64;

const TAG_BYTES = 6;
const MESSAGE_BYTES: number = 1 + TAG_BYTES;
const TOKEN_BYTES = 16;
const TOKEN_CHARS = 2 * TOKEN_BYTES;
const BACKLOG = 128;

type PipeHandle = AcceptedHandle & {
  open(fd: number): number;
  connect(request: object, path: string): number;
  useUserBuffer(buffer: Uint8Array): void;
  readStart(): number;
  readStop(): number;
  unref(): void;
  pendingHandle: AcceptedHandle | null;
  onread: () => void;
  writeLatin1String(request: object, text: string, handle?: AcceptedHandle): number;
};

type PipeBinding = {
  Pipe: new (type: number) => PipeHandle;
  PipeConnectWrap: new () => { oncomplete: (status: number) => void };
  constants: { IPC: number };
};

/**
 * The details that a thread needs to connect to a hub. `claims` may be omitted if no handle is ever
 * recalled.
 */
export type Ticket = {
  readonly token: string;
  readonly path: string;
  readonly claims?: Int32Array;
};

/** Called when a send is over. The sender must then close its handle, unless `wasRecalled`. */
export type Returned = (wasRecalled: boolean) => void;

/** Called for each received handle. `handle` is null if the process had no free descriptor. */
export type Received = (kind: number, tag: number, handle: AcceptedHandle | null) => void;

type Send = {
  readonly kind: number;
  readonly tag: number;
  readonly handle: AcceptedHandle;
  readonly returned: Returned;
};

function messageText(kind: number, tag: number): string {
  const bytes = Buffer.alloc(MESSAGE_BYTES, kind);
  bytes.writeIntLE(tag, 1, TAG_BYTES);
  return bytes.toString("latin1");
}

const RECEIPT_TEXT: string = messageText(RECEIPT, 0);

/** One end of a pipe between two threads. */
export class HandlePipe {
  /**
   * The most handles in the pipe at once. Each uses a descriptor at both ends until its receipt.
   */
  window: number = Number.POSITIVE_INFINITY;
  /** Called when a handle leaves the queue, before the other end can have it. */
  onDequeue: () => void = () => {};
  onHandle: Received = (_kind, _tag, handle) => handle?.close();
  /** Called when the other end has closed, which also closes this end. */
  onEnd: () => void = () => {};
  private queue: Send[] = [];
  private pipe: PipeHandle | null;
  /**
   * The counts of claimed messages, outgoing and incoming. The receiver claims a message to take
   * its handle, and the sender claims it to recall the handle. The first claim wins.
   */
  private readonly claims: Int32Array;
  private readonly peerClaims: Int32Array;
  /** Sends that wait for their receipts, oldest first; null for one that was recalled. */
  private readonly unconfirmed: (Returned | null)[] = [];
  /** Message counts. Like the claim counts, they wrap at 32 bits. */
  private confirmed = 0;
  private written = 0;
  private received = 0;

  /** `pipe` is connected. */
  constructor(pipe: PipeHandle, claims: Int32Array, peerClaims: Int32Array) {
    this.pipe = pipe;
    this.claims = claims;
    this.peerClaims = peerClaims;
    // libuv keeps reading only while each read fills the buffer. With a larger buffer, a busy
    // thread would take only one connection per turn of its event loop.
    const bytes = Buffer.alloc(MESSAGE_BYTES);
    pipe.useUserBuffer(bytes);
    pipe.onread = () => {
      const handle = pipe.pendingHandle ?? null;
      pipe.pendingHandle = null;
      const length = lastRead();
      if (handle !== null && (bytes[0]! & WAS_RECALLED) !== 0) recalled.add(handle);
      if (length < 0) this.close();
      else if (length > 0)
        this.take(bytes[0]! & ~WAS_RECALLED, bytes.readIntLE(1, TAG_BYTES), handle);
    };
    pipe.readStart();
    pipe.unref();
  }

  private take(kind: number, tag: number, handle: AcceptedHandle | null): void {
    if (kind === RECEIPT) {
      this.confirmed = (this.confirmed + 1) | 0;
      this.unconfirmed.shift()?.(false);
      this.fillWindow();
      return;
    }
    const before = this.received;
    this.received = (before + 1) | 0;
    const isClaimed = Atomics.compareExchange(this.peerClaims, 0, before, this.received) === before;
    writeText(this.pipe!, RECEIPT_TEXT);
    if (isClaimed || kind === PASS_LISTENER) this.onHandle(kind, tag, handle);
    else handle?.close();
  }

  /** Closes the pipe, and returns all handles that still wait for a receipt. */
  close(): void {
    if (this.pipe === null) return;
    this.pipe.close();
    this.pipe = null;
    for (const returned of this.unconfirmed.splice(0)) returned?.(false);
    this.fillWindow();
    this.onEnd();
  }

  /** True if a handle sent now would enter the pipe at once, without being queued. */
  get hasRoom(): boolean {
    return this.unconfirmed.length < this.window;
  }

  get isIdle(): boolean {
    return this.queue.length === 0 && this.unconfirmed.every((returned) => returned === null);
  }

  /** Handles that wait for room in the window. */
  get queued(): number {
    return this.queue.length;
  }

  send(kind: number, tag: number, handle: AcceptedHandle, returned: Returned): void {
    this.queue.push({ kind, tag, handle, returned });
    this.fillWindow();
  }

  private fillWindow(): void {
    while (this.queue.length > 0 && this.hasRoom) {
      const send = this.queue.shift()!;
      this.onDequeue();
      this.write(send);
    }
  }

  private write({ kind, tag, handle, returned }: Send): void {
    const request = newWriteRequest();
    request.oncomplete = () => {
      this.written = (this.written + 1) | 0;
    };
    request.handle = this.pipe;
    const text = messageText(recalled.has(handle) ? kind | WAS_RECALLED : kind, tag);
    if (this.pipe?.writeLatin1String(request, text, handle) !== 0) {
      returned(false);
      return;
    }
    this.unconfirmed.push((wasRecalled) => {
      if (wasRecalled) recalled.add(handle);
      returned(wasRecalled);
    });
    if (!lastWriteWasAsync()) this.written = (this.written + 1) | 0;
  }

  /** Takes back the connections that are in transit. Listeners are still delivered. */
  recall(): void {
    const queued = this.queue.filter(({ kind }) => kind !== PASS_LISTENER);
    this.queue = this.queue.filter(({ kind }) => kind === PASS_LISTENER);
    this.onDequeue();
    for (const returned of this.claimWritten()) returned?.(true);
    for (const { returned } of queued) returned(true);
  }

  private claimWritten(): (Returned | null)[] {
    const { claims, confirmed, unconfirmed, written } = this;
    let claimed: number;
    do {
      claimed = Atomics.load(claims, 0);
      if (((written - claimed) | 0) <= 0) return [];
    } while (Atomics.compareExchange(claims, 0, claimed, written) !== claimed);
    const [from, to] = [(claimed - confirmed) | 0, (written - confirmed) | 0];
    const taken = unconfirmed.slice(from, to);
    unconfirmed.fill(null, from, to);
    return taken;
  }
}

/**
 * The socket to which a thread connects its end of a pipe. On Linux the name is in the abstract
 * namespace, where any local user can connect, so a peer must first send a token that never leaves
 * the process.
 *
 * The hub's thread must last as long as the process. An accepted handle cannot pass other handles,
 * so the hub opens a second handle on the same descriptor. If the thread ended, it would close that
 * descriptor twice.
 */
export class HandleHub {
  readonly path: string;
  readonly ticket: Required<Ticket>;
  private readonly listener: ListeningHandle;
  /** Peers that have not sent a whole token yet. */
  private readonly strangers = new Set<PipeHandle>();

  /** Listens, or throws. Calls `connected` for the first peer that sends the token. */
  constructor(connected: (pipe: HandlePipe) => void) {
    const token = randomHex(TOKEN_BYTES);
    this.path = hubPath(`zerohop-${process.pid}-${randomHex(6)}`);
    this.ticket = { token, path: this.path, claims: new Int32Array(new SharedArrayBuffer(4)) };
    this.listener = listenPath(this.path, BACKLOG, (handle) =>
      this.authenticate(handle as PipeHandle, token, () => {
        this.close();
        connected(new HandlePipe(reopen(handle), this.ticket.claims, new Int32Array(1)));
      }),
    );
  }

  private authenticate(peer: PipeHandle, token: string, passed: () => void): void {
    let given = "";
    this.strangers.add(peer);
    // Read exactly the token: a message may follow it, and a read that included the message would
    // lose its handle.
    const bytes = Buffer.alloc(TOKEN_CHARS);
    peer.useUserBuffer(bytes);
    peer.onread = () => {
      const length = lastRead();
      given += bytes.toString("latin1", 0, Math.max(0, length));
      if (length >= 0 && given.length < TOKEN_CHARS) return;
      peer.readStop();
      this.strangers.delete(peer);
      if (given === token) passed();
      else peer.close();
    };
    peer.readStart();
  }

  close(): void {
    this.listener.close();
    for (const peer of this.strangers) peer.close();
    this.strangers.clear();
  }
}

function reopen(accepted: AcceptedHandle): PipeHandle {
  const { Pipe, constants } = binding("pipe_wrap") as PipeBinding;
  const pipe = new Pipe(constants.IPC);
  const status = pipe.open(accepted.fd ?? -1);
  if (status !== 0) throw new Error(`cannot open the pipe to a thread: ${status}`);
  return pipe;
}

function writeText(pipe: PipeHandle, text: string): void {
  const request = newWriteRequest();
  request.oncomplete = () => {};
  request.handle = pipe;
  pipe.writeLatin1String(request, text);
}

function hubPath(name: string): string {
  if (process.platform === "linux") return `\0${name}`;
  const path = join(tmpdir(), `${name}.sock`);
  // Use /tmp if the path is too long: truncation would remove the part that makes it unique.
  return Buffer.byteLength(path) <= UNIX_PATH_BYTES_MAX ? path : `/tmp/${name}.sock`;
}

/**
 * Connects to a hub, or calls `failed`. The hub is gone if the server's startup has failed
 * meanwhile.
 */
export function connectToHub(
  { claims = new Int32Array(1), path, token }: Ticket,
  connected: (pipe: HandlePipe) => void,
  failed: (reason: string) => void,
): void {
  const { Pipe, PipeConnectWrap, constants } = binding("pipe_wrap") as PipeBinding;
  const pipe = new Pipe(constants.IPC);
  const request = new PipeConnectWrap();
  request.oncomplete = (status) => {
    if (status !== 0) {
      pipe.close();
      failed(`cannot connect to the acceptor: ${getSystemErrorName(status)}`);
      return;
    }
    writeText(pipe, token);
    connected(new HandlePipe(pipe, new Int32Array(1), claims));
  };
  const status = pipe.connect(request, path);
  if (status !== 0) request.oncomplete(status);
}

/**
 * Creates a handle for a connection that another thread has accepted. For use by a thread that
 * cannot read its pipe. Both handles have the same descriptor, so the other thread must never use
 * or close its own again.
 */
export function adoptHandle(descriptor: number, isUnix: boolean): AcceptedHandle | null {
  type Opened = new (type: number) => PipeHandle;
  const wrap = binding(isUnix ? "pipe_wrap" : "tcp_wrap") as {
    Pipe: Opened;
    TCP: Opened;
    constants: { SOCKET: number };
  };
  const handle = new (isUnix ? wrap.Pipe : wrap.TCP)(wrap.constants.SOCKET);
  return handle.open(descriptor) === 0 ? handle : null;
}

/**
 * Passes connections and listeners between threads of this process, over a pipe as between
 * processes: the receiver gets a descriptor of its own, so no two threads ever hold the same one.
 * Node offers this only between processes; its internal pipe handles do it within one as well.
 *
 * A message is 3 bytes with one handle: kind, and owner + 1 (u16, 0 for the plain port). Its
 * receipt is one byte. Until then the sender keeps its handle: some versions of macOS close the
 * connection otherwise, and it can be recalled from a thread that has stopped reading. A shared
 * count of the messages that either end has claimed decides who has it.
 */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getSystemErrorName } from "node:util";
import { randomHex } from "../entropy.ts";
import { type ListeningHandle, listenPath } from "./listen.ts";
import type { AcceptedHandle } from "./socket-link.ts";
import { binding, lastRead, lastWriteWasAsync, newWriteRequest } from "./stream-binding.ts";

export const PASS_CONNECTION = 1;
export const PASS_UNIX_CONNECTION = 2;
export const PASS_LISTENER = 3;
export const PASS_TLS_CONNECTION = 4;
export const PASS_HTTP_CONNECTION = 5;
export const PASS_HTTPS_CONNECTION = 6;

const MESSAGE_BYTES = 3;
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
  onread: (this: PipeHandle, data: ArrayBuffer | undefined) => void;
  writeLatin1String(request: object, text: string, handle?: AcceptedHandle): number;
};

type PipeBinding = {
  Pipe: new (type: number) => PipeHandle;
  PipeConnectWrap: new () => { oncomplete: (status: number) => void };
  constants: { IPC: number };
};

/** What the receiving end needs. It can do without `claims` if nothing is ever recalled. */
export type Ticket = {
  readonly token: string;
  readonly path: string;
  readonly claims?: Int32Array;
};

/** Gets the sender's handle back: to be closed, unless it was recalled. */
export type Returned = (wasRecalled: boolean) => void;

type Send = {
  readonly kind: number;
  readonly owner: number;
  readonly handle: AcceptedHandle;
  readonly returned: Returned;
};

/** The sending end, one per receiving thread. */
export class HandleSender {
  /** Most handles in the pipe at once: each has a descriptor at both ends until its receipt. */
  window: number = Number.POSITIVE_INFINITY;
  /** Called when a handle leaves the queue, before the other end can have it. */
  onDequeue: () => void = () => {};
  private queue: Send[] = [];
  private readonly pipe: PipeHandle;
  /** Keeps the descriptor that the pipe was opened on. */
  private readonly accepted: AcceptedHandle;
  private readonly claims: Int32Array;
  /** Sends that wait for their receipts, oldest first; null for one that was recalled. */
  private readonly unconfirmed: (Returned | null)[] = [];
  /** Counts of messages, which wrap as `claims` does. */
  private confirmed = 0;
  private written = 0;

  constructor(accepted: AcceptedHandle, claims: Int32Array) {
    const { Pipe, constants } = binding("pipe_wrap") as PipeBinding;
    this.accepted = accepted;
    this.claims = claims;
    this.pipe = new Pipe(constants.IPC);
    const status = this.pipe.open(accepted.fd ?? -1);
    if (status !== 0) throw new Error(`cannot open the pipe to a thread: ${status}`);
    this.pipe.onread = (data) => {
      // After the end of the pipe no receipt will come.
      const received = this.unconfirmed.splice(0, data?.byteLength ?? Infinity);
      this.confirmed = (this.confirmed + received.length) | 0;
      for (const returned of received) returned?.(false);
      this.fillWindow();
    };
    this.pipe.readStart();
    this.pipe.unref();
  }

  get isIdle(): boolean {
    return this.queue.length === 0 && this.unconfirmed.every((returned) => returned === null);
  }

  /** Handles that wait for room in the window. */
  get queued(): number {
    return this.queue.length;
  }

  send(kind: number, owner: number, handle: AcceptedHandle, returned: Returned): void {
    this.queue.push({ kind, owner, handle, returned });
    this.fillWindow();
  }

  private fillWindow(): void {
    while (this.queue.length > 0 && this.unconfirmed.length < this.window) {
      const send = this.queue.shift()!;
      this.onDequeue();
      this.write(send);
    }
  }

  private write({ kind, owner, handle, returned }: Send): void {
    const request = newWriteRequest();
    request.oncomplete = () => {
      this.written = (this.written + 1) | 0;
    };
    request.handle = this.pipe;
    const text = String.fromCharCode(kind, (owner + 1) & 0xff, (owner + 1) >> 8);
    if (this.pipe.writeLatin1String(request, text, handle) !== 0) {
      returned(false);
      return;
    }
    this.unconfirmed.push(returned);
    if (!lastWriteWasAsync()) this.written = (this.written + 1) | 0;
  }

  /** Takes back the connections that are on their way. A listener arrives all the same. */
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
    const recalled = unconfirmed.slice(from, to);
    unconfirmed.fill(null, from, to);
    return recalled;
  }

  /** The descriptor of `accepted` ends with the process. */
  get descriptor(): number {
    return this.accepted.fd ?? -1;
  }
}

/**
 * Where one thread connects its receiving end. On Linux the name is in the abstract space, where
 * any local user can connect, so a peer must first send a token that never leaves the process.
 */
export class HandleHub {
  readonly path: string;
  readonly ticket: Required<Ticket>;
  private readonly listener: ListeningHandle;
  /** Peers that have not sent a whole token yet. */
  private readonly strangers = new Set<PipeHandle>();

  /** Calls `connected` once. Throws the system's error. */
  constructor(connected: (sender: HandleSender) => void) {
    const token = randomHex(TOKEN_BYTES);
    this.path = hubPath(`zerohop-${process.pid}-${randomHex(6)}`);
    this.ticket = { token, path: this.path, claims: new Int32Array(new SharedArrayBuffer(4)) };
    this.listener = listenPath(this.path, BACKLOG, (handle) =>
      this.authenticate(handle as PipeHandle, token, () => {
        this.close();
        connected(new HandleSender(handle, this.ticket.claims));
      }),
    );
  }

  private authenticate(peer: PipeHandle, token: string, passed: () => void): void {
    let given = "";
    this.strangers.add(peer);
    peer.onread = (data) => {
      if (data !== undefined) given += Buffer.from(data).toString("latin1");
      if (data !== undefined && given.length < TOKEN_CHARS) return;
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

function writeText(pipe: PipeHandle, text: string): void {
  const request = newWriteRequest();
  request.oncomplete = () => {};
  request.handle = pipe;
  pipe.writeLatin1String(request, text);
}

function hubPath(name: string): string {
  if (process.platform === "linux") return `\0${name}`;
  return join(tmpdir(), `${name}.sock`);
}

/**
 * The receiving end: connects to the hub and calls `received` with each handle, or with null for
 * one that the system had no descriptor for. Calls `failed` if it cannot connect: the hub is gone
 * where the start has failed meanwhile.
 */
export function receiveHandles(
  { claims = new Int32Array(1), path, token }: Ticket,
  received: (kind: number, owner: number, handle: AcceptedHandle | null) => void,
  failed: (reason: string) => void,
): void {
  const { Pipe, PipeConnectWrap, constants } = binding("pipe_wrap") as PipeBinding;
  const pipe = new Pipe(constants.IPC);
  const request = new PipeConnectWrap();
  // libuv goes on reading only while reads fill the buffer. With a larger one, a busy thread would
  // take one connection in each turn of its event loop.
  const bytes = new Uint8Array(MESSAGE_BYTES);
  pipe.useUserBuffer(bytes);
  let count = 0;
  pipe.onread = function () {
    const handle = this.pendingHandle;
    this.pendingHandle = null;
    if (lastRead() <= 0) return;
    const owner = ((bytes[1] ?? 0) | ((bytes[2] ?? 0) << 8)) - 1;
    const kind = bytes[0] ?? 0;
    const before = count;
    count = (count + 1) | 0;
    const isClaimed = Atomics.compareExchange(claims, 0, before, count) === before;
    writeText(pipe, "+");
    if (isClaimed || kind === PASS_LISTENER) received(kind, owner, handle);
    else handle?.close();
  };
  const connected = (status: number): void => {
    if (status !== 0) {
      failed(`cannot connect to the acceptor: ${getSystemErrorName(status)}`);
      return;
    }
    writeText(pipe, token);
    pipe.readStart();
    pipe.unref();
  };
  request.oncomplete = connected;
  const status = pipe.connect(request, path);
  if (status !== 0) connected(status);
}

/**
 * A handle for a connection that another thread has accepted, for a thread that cannot read its
 * pipe. The other thread must never use or close its own handle again: the descriptor is the same.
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

/**
 * Passes connections and listeners between threads of this process, over a pipe as between
 * processes: the receiver gets a descriptor of its own, so no two threads ever hold the same one.
 * Node offers this only between processes; its internal pipe handles do it within one as well.
 *
 * A message is 4 bytes with one handle: kind, owner + 1 (u16, 0 for the plain port), and 1 if
 * the sender waits for a receipt, which is one byte.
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

const MESSAGE_BYTES = 4;
const TOKEN_BYTES = 16;
const TOKEN_CHARS = 2 * TOKEN_BYTES;
const BACKLOG = 128;
/** Some versions of macOS close a connection that its sender closes before it is received. */
const NEEDS_RECEIPTS = process.platform !== "linux";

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

/** The sending end, one per receiving thread. */
export class HandleSender {
  private readonly pipe: PipeHandle;
  /** Keeps the descriptor that the pipe was opened on. */
  private readonly accepted: AcceptedHandle;
  /** Sends that wait for their receipts, oldest first; null if none are asked for. */
  private readonly unconfirmed: (() => void)[] | null;

  constructor(accepted: AcceptedHandle, needsReceipts: boolean) {
    const { Pipe, constants } = binding("pipe_wrap") as PipeBinding;
    this.accepted = accepted;
    this.pipe = new Pipe(constants.IPC);
    const status = this.pipe.open(accepted.fd ?? -1);
    if (status !== 0) throw new Error(`cannot open the pipe to a thread: ${status}`);
    this.unconfirmed = needsReceipts ? [] : null;
    if (!needsReceipts) return;
    this.pipe.onread = (data) => {
      // After the end of the pipe no receipt will come.
      for (const done of this.unconfirmed!.splice(0, data?.byteLength ?? Infinity)) done();
    };
    this.pipe.readStart();
    this.pipe.unref();
  }

  /** Sends a handle and then calls `done`, which must close it here. */
  send(kind: number, owner: number, handle: AcceptedHandle, done: () => void): void {
    const { unconfirmed } = this;
    const request = newWriteRequest();
    request.oncomplete = unconfirmed === null ? done : () => {};
    request.handle = this.pipe;
    const text = String.fromCharCode(
      kind,
      (owner + 1) & 0xff,
      (owner + 1) >> 8,
      unconfirmed === null ? 0 : 1,
    );
    const status = this.pipe.writeLatin1String(request, text, handle);
    if (status === 0 && unconfirmed !== null) unconfirmed.push(done);
    else if (status !== 0 || !lastWriteWasAsync()) done();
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
  /** What `receiveHandles` needs: the token, then the path. */
  readonly ticket: string;
  private readonly listener: ListeningHandle;
  /** Peers that have not sent a whole token yet. */
  private readonly strangers = new Set<PipeHandle>();

  /** Calls `connected` once. Throws the system's error. */
  constructor(connected: (sender: HandleSender) => void, needsReceipts: boolean = NEEDS_RECEIPTS) {
    const token = randomHex(TOKEN_BYTES);
    this.path = hubPath(`zerohop-${process.pid}-${randomHex(6)}`);
    this.ticket = token + this.path;
    this.listener = listenPath(this.path, BACKLOG, (handle) =>
      this.authenticate(handle as PipeHandle, token, () => {
        this.close();
        connected(new HandleSender(handle, needsReceipts));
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
  ticket: string,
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
  pipe.onread = function () {
    const handle = this.pendingHandle;
    this.pendingHandle = null;
    if (lastRead() <= 0) return;
    const owner = ((bytes[1] ?? 0) | ((bytes[2] ?? 0) << 8)) - 1;
    if (bytes[3] === 1) writeText(pipe, "+");
    received(bytes[0] ?? 0, owner, handle);
  };
  const connected = (status: number): void => {
    if (status !== 0) {
      failed(`cannot connect to the acceptor: ${getSystemErrorName(status)}`);
      return;
    }
    writeText(pipe, ticket.slice(0, TOKEN_CHARS));
    pipe.readStart();
    pipe.unref();
  };
  request.oncomplete = connected;
  const status = pipe.connect(request, ticket.slice(TOKEN_CHARS));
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

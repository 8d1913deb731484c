/**
 * Leads some connections of this thread to a local socket, for `zerohop run --redirect`. Every Node
 * process of a tree runs this, and `node:tls` takes 20 ms to load. So only the sockets' own method
 * is replaced, which `net.connect` and `tls.connect` both call.
 */
import { type EventEmitter, errorMonitor } from "node:events";
import { Socket } from "node:net";
import { isWindows } from "../../env/runtime.ts";
import { backSocket } from "./back-socket.ts";
import {
  type Dial,
  type DialHooks,
  dialOf,
  hookLookups,
  isForNetwork,
  replace,
} from "./dial-hooks.ts";
import { isOwnPath } from "./private-socket.ts";
import { installWriteGuards, setWriteGuard, type WriteGuard } from "./write-guard.ts";

export type Diversion = {
  /** Of the local socket. Null refuses the connection. */
  readonly path: string | null;
  /** Sent before the client's first byte. */
  readonly header: string;
  /** Makes the error for a connection that is refused. */
  readonly refusal: () => Error;
};

export type DivertHooks = Pick<DialHooks, "skipsLookup"> & {
  /** A guard lets the connection through, but watches it. Null leaves it alone. */
  divert(dial: Pick<Dial, "callers" | "options">): Diversion | WriteGuard | null;
  /** A native module is being loaded from this file. */
  loadsNative(file: string): void;
};

/** The parts of a `tls.TLSSocket` that Node does not document. */
type TlsInside = { _start: unknown; _unrefTimer(): void };

type Written = (error?: NodeJS.ErrnoException | null) => void;

/** No server can listen there. */
const NOWHERE = isWindows ? "NUL" : "/dev/null";

export function installDivertHooks(hooks: DivertHooks): void {
  const connect: (this: Socket, options: { path: string }) => Socket = Socket.prototype.connect;
  const open = (socket: Socket, { header, path, refusal }: Diversion): Socket => {
    connect.call(socket, { path: path !== null && isOwnPath(path) ? path : NOWHERE });
    socket.write(header);
    readAfterPeerCloses(socket);
    (socket as EventEmitter).once(errorMonitor, (error: NodeJS.ErrnoException) => {
      if (error.syscall !== "connect") return;
      const refused = refusal();
      Object.assign(error, refused, { message: refused.message });
    });
    return socket;
  };
  replace(Socket.prototype, "connect", (self, values, callers, real) => {
    const dial = isForNetwork() ? null : dialOf(values);
    const diversion = dial && hooks.divert({ ...dial, callers });
    const socket = self as Socket & TlsInside;
    const isDiverted = diversion !== null && "header" in diversion;
    setWriteGuard(socket, isDiverted ? null : diversion);
    if (!isDiverted) return real();
    const listener = values.flat().at(-1);
    if (typeof listener === "function" && listener !== socket._start)
      socket.once("connect", listener as () => void);
    if (!("encrypted" in socket)) return open(socket, diversion);
    return withoutTls(socket, open(new Socket(), diversion));
  });
  installWriteGuards();
  replace(process, "dlopen", (_process, [, file], _callers, real) => {
    hooks.loadsNative(String(file));
    return real();
  });
  hookLookups(hooks.skipsLookup);
}

/**
 * On a local socket the first write after the peer's close fails, and Node then drops the replies
 * that it has yet to read, such as that of QUIT. Over TCP that write succeeds, so here it does too.
 */
function readAfterPeerCloses(socket: Socket): void {
  const { _write: write, _writev: writev } = socket;
  const forgiving = (done: Written): Written => {
    return (error) => done(error?.code === "EPIPE" || error?.code === "ECONNRESET" ? null : error);
  };
  socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, forgiving(done));
  if (writev) socket._writev = (chunks, done) => writev.call(socket, chunks, forgiving(done));
  // A closed socket may connect again, to something else.
  socket.once("close", () => Object.assign(socket, { _write: write, _writev: writev }));
}

/** Makes a TLS socket pass its plain text to `plain`. Its own handle never connects. */
function withoutTls(socket: Socket & TlsInside, plain: Socket): Socket {
  backSocket(socket, plain);
  const { _write: write } = socket;
  plain.on("data", () => socket._unrefTimer());
  plain.once("connect", () => {
    // Without `_hadError`, the end of the stream would count as a failed handshake.
    Object.assign(socket, { _hadError: true, authorized: true, secureConnecting: false });
    socket.emit("secureConnect");
  });
  return Object.assign(socket, {
    _write(...values: Parameters<typeof write>): void {
      socket._unrefTimer();
      write.apply(socket, values);
    },
    ref: () => plain.ref() && socket,
    unref: () => plain.unref() && socket,
  });
}

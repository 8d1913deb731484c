/** The client's side of a connection. It uses only Node's public modules, unlike the server's. */
import type { Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { isNode } from "../runtime.ts";

export type TlsOptions = ConnectionOptions;
/** A host that contains "/" is the path of a unix socket. */
export type Endpoint = {
  readonly host: string;
  readonly port: number;
  readonly family?: number | undefined;
};

export type ClientSocket = {
  write(data: string | Uint8Array, encoding?: "latin1"): void;
  /** Holds writes back until `uncork`, which sends them with one system call. */
  cork(): void;
  uncork(): void;
  /** Resolves when there is room for more writes, or the connection has ended. */
  drained(): Promise<void>;
  /** The next read overwrites `chunk`. */
  listen(onData: (chunk: Buffer) => void, onClose: () => void): void;
  /** Closes only the sending half. */
  end(): void;
  destroy(): void;
  /** Lets the process end while the connection is open. */
  unref(): void;
};

const KEEP_ALIVE_MS = 15_000;
const INPUT_BYTES: number = 1 << 20;

/** All sockets of a thread read into this, so that a read allocates no buffer. */
let input: Buffer | undefined;

function dial({ family, host, port }: Endpoint, tls: TlsOptions | undefined): Socket {
  const { connect, isIP } = process.getBuiltinModule("node:net");
  const buffer = (input ??= Buffer.allocUnsafeSlow(INPUT_BYTES));
  const callback = (length: number): boolean => {
    const chunk = buffer.subarray(0, length);
    // The stream keeps what comes before anybody listens.
    if (!socket.emit("data", chunk)) socket.push(Buffer.from(chunk));
    return true;
  };
  const isLocal = host.includes("/");
  const place = isLocal ? { path: host } : { host, port, ...(family ? { family } : {}) };
  const options = { ...place, onread: { buffer, callback } };
  const name = isIP(host) === 0 ? { servername: host } : {};
  const socket: Socket =
    tls === undefined || isLocal
      ? connect(options)
      : process.getBuiltinModule("node:tls").connect({ ...name, ...tls, ...options });
  return socket;
}

/**
 * Node destroys a socket whose write finds it closed, and drops the server's last replies with it.
 * The read that follows those replies ends the connection anyway.
 */
function readToTheEnd(socket: Socket): void {
  const { _write: write, _writev: writeMany } = socket;
  const ignoringClose = (done: (error?: Error | null) => void) => (error?: Error | null) => {
    const code = (error as NodeJS.ErrnoException | undefined)?.code;
    done(code === "EPIPE" || code === "ECONNRESET" ? null : error);
  };
  socket._write = (data, encoding, done) => write.call(socket, data, encoding, ignoringClose(done));
  if (writeMany) socket._writev = (all, done) => writeMany.call(socket, all, ignoringClose(done));
}

function wrap(socket: Socket): ClientSocket {
  if (isNode) readToTheEnd(socket);
  // Deno's TLS sockets ignore the encoding of a text that waits behind another write.
  const needsBytes = !isNode && "encrypted" in socket;
  return {
    write(data, encoding) {
      if (needsBytes && typeof data === "string") socket.write(Buffer.from(data, encoding));
      else socket.write(data, encoding);
    },
    cork: () => socket.cork(),
    uncork: () => socket.uncork(),
    drained: () =>
      new Promise((resolve) => {
        const done = (): void => {
          socket.off("drain", done).off("close", done);
          resolve();
        };
        if (socket.writableNeedDrain) socket.on("drain", done).on("close", done);
        else resolve();
      }),
    listen: (onData, onClose) => void socket.on("data", onData).on("close", onClose),
    end: () => void socket.end(),
    destroy: () => void socket.destroy(),
    unref: () => void socket.unref(),
  };
}

/** Connects to a server. On failure, rejects with a short message such as "Connection refused". */
export function openSocket(
  endpoint: Endpoint,
  tls: TlsOptions | undefined,
  timeoutMs: number,
): Promise<ClientSocket> {
  return new Promise((resolve, reject) => {
    const socket = dial(endpoint, tls);
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error("Connection timed out")));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      const reason = error.code === "ECONNREFUSED" ? "Connection refused" : error.message;
      reject(new Error(reason || error.code));
    });
    socket.once("encrypted" in socket ? "secureConnect" : "connect", () => {
      socket.setTimeout(0).setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
      resolve(wrap(socket));
    });
  });
}

/** Resolves a host to a numeric address, preferring IPv4. */
export async function ipOf(host: string): Promise<string> {
  const found = await process.getBuiltinModule("node:dns").promises.lookup(host, { all: true });
  return (found.find(({ family }) => family === 4) ?? found[0]!).address;
}

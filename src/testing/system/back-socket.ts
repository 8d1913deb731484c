import type { Socket } from "node:net";
import { Duplex } from "node:stream";

/** Connects an unconnected `socket` to `stream`, which must not have emitted "connect" yet. */
export function backSocket(socket: Socket, stream: Duplex): Socket {
  // A closed socket may connect again.
  if (socket.destroyed) (socket as Socket & { _undestroy(): void })._undestroy();
  Object.assign(socket, {
    connecting: true,
    // With the option `onread`, a socket's own three would start its unconnected handle.
    pause: Duplex.prototype.pause,
    read: Duplex.prototype.read,
    resume: Duplex.prototype.resume,
    _read: () => stream.resume(),
    _write: (chunk: Buffer | string, encoding: BufferEncoding, done: () => void) =>
      stream.write(chunk, encoding, () => done()),
    _writev: null,
    _final: (done: () => void) => stream.end(() => done()),
  });
  stream
    .on("connect", () => Object.assign(socket, { connecting: false }).emit("connect"))
    .on("ready", () => socket.emit("ready"))
    .on("data", (chunk) => socket.push(chunk) || stream.pause())
    .on("end", () => socket.push(null) || socket.read(0))
    .on("error", (error) => socket.destroy(error));
  return socket.once("close", () => stream.destroy());
}

/** Shows the first bytes of chosen sockets to a guard before they are sent, or encrypted. */
import { Socket } from "node:net";

export type Verdict = "pass" | "refuse" | "undecided";

export type WriteGuard = {
  /** Gets all bytes so far, while it is undecided. `wasGreeted`: the server has spoken first. */
  judge(sent: string, wasGreeted: boolean): Verdict;
  /** What a refused socket fails with. */
  error(): Error;
};

type Chunk = { readonly chunk: string | Buffer; readonly encoding: BufferEncoding };
type Done = (error?: Error | null) => void;
/** `_parent` is the socket that a TLS socket was laid over. */
type Guarded = Socket & { _parent?: Socket | null };

const CHUNK_BYTES_MAX = 65_536;

const guards = new WeakMap<Socket, WriteGuard>();
/** Null once a socket has passed. */
const histories = new WeakMap<Socket, { sent: string; wasGreeted: boolean } | null>();

/** Call it each time that a socket connects. */
export function setWriteGuard(socket: Socket, guard: WriteGuard | null): void {
  histories.delete(socket);
  if (guard === null) guards.delete(socket);
  else guards.set(socket, guard);
}

function errorOf(socket: Guarded, chunks: readonly Chunk[]): Error | null {
  const guard = guards.get(socket) ?? (socket._parent && guards.get(socket._parent));
  if (!guard || histories.get(socket) === null) return null;
  const history = histories.get(socket) ?? { sent: "", wasGreeted: socket.bytesRead > 0 };
  for (const { chunk, encoding } of chunks) {
    const head = chunk.slice(0, CHUNK_BYTES_MAX);
    history.sent += (typeof head === "string" ? Buffer.from(head, encoding) : head).toString(
      "latin1",
    );
  }
  const verdict = guard.judge(history.sent, history.wasGreeted);
  histories.set(socket, verdict === "pass" ? null : history);
  return verdict === "refuse" ? guard.error() : null;
}

export function installWriteGuards(): void {
  const { _write: write, _writev: writev } = Socket.prototype;
  Socket.prototype._write = function (
    chunk: Chunk["chunk"],
    encoding: BufferEncoding,
    done: Done,
  ): void {
    const error = errorOf(this, [{ chunk, encoding }]);
    if (error === null) write.call(this, chunk, encoding, done);
    else done(error);
  };
  Socket.prototype._writev = function (chunks: Chunk[], done: Done): void {
    const error = errorOf(this, chunks);
    if (error === null) writev!.call(this, chunks, done);
    else done(error);
  };
}

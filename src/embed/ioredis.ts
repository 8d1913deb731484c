/** Gives ioredis connections without a socket, through its option `Connector`. */

import { realTime } from "../env/real-time.ts";
import type { Defer } from "../env/same-turn.ts";
import { MemorySocket } from "../env/sockets/in-process/memory-socket.ts";
import type { StartableLink } from "../env/sockets/portable/net-link.ts";
import type { IoredisOptions } from "./types.ts";

/** As in ioredis. */
const DISCONNECT_MS = 2000;

/**
 * `accept` starts the link, or returns false if the server is down: then ioredis tries again, as
 * after a refused connection. If `accept` throws, the client ends with that error. Without
 * `holds`, an open connection does not keep the process alive. `defer` schedules the replies.
 */
export function ioredisOptions(
  accept: (link: StartableLink) => boolean,
  holds = true,
  defer?: Defer,
): IoredisOptions {
  class Connector {
    private socket: MemorySocket | null = null;
    private readonly disconnectMs: number;
    private attempts = 0;

    constructor(options: { disconnectTimeout?: number }) {
      this.disconnectMs = options.disconnectTimeout ?? DISCONNECT_MS;
    }

    check(): boolean {
      return true;
    }

    async connect(): Promise<MemorySocket> {
      const attempt = ++this.attempts;
      await Promise.resolve();
      // ioredis treats this message as the result of a `disconnect`, and reports no error.
      if (attempt !== this.attempts) throw new Error("Connection is closed.");
      const socket = new MemorySocket({ defer });
      if (!holds) socket.unref();
      try {
        // ioredis listens for errors only once it has the stream.
        if (!accept(socket.link)) realTime.wake(0, () => socket.destroy(refused()));
      } catch (error) {
        socket.destroy();
        throw error;
      }
      this.socket = socket;
      return socket;
    }

    disconnect(): void {
      const { socket } = this;
      this.attempts++;
      if (socket === null || socket.destroyed) return;
      // A paused server never closes its side.
      socket.once(
        "close",
        realTime.wake(this.disconnectMs, () => socket.destroy()),
      );
      socket.end();
    }
  }
  return { Connector: Connector as unknown as IoredisOptions["Connector"] };
}

function refused(): Error {
  const error = new Error("connect ECONNREFUSED: the server is down");
  return Object.assign(error, { code: "ECONNREFUSED", syscall: "connect" });
}

/** A port that is bound before its server exists. It keeps no process alive. */
import type { AddressInfo, Socket } from "node:net";

export type ReservedPort = {
  readonly port: number;
  /** Gets each connection, which is paused. */
  accepted: (socket: Socket) => void;
  close(): void;
};

/**
 * Binds a free port. If a client connects before the caller has set the port's `accepted`, calls
 * `wanted`, which must set it.
 */
export function reservePort(host: string, wanted: () => void): Promise<ReservedPort> {
  const { createServer } = process.getBuiltinModule("node:net");
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }).unref();
  return new Promise((resolve, reject) => {
    // Errors after the port is bound are only failed accepts, and are ignored.
    server.on("error", reject);
    server.listen({ host, port: 0, exclusive: true }, () => {
      const reserved: ReservedPort = {
        port: (server.address() as AddressInfo).port,
        accepted(socket) {
          wanted();
          reserved.accepted(socket);
        },
        close: () => void server.close(),
      };
      server.on("connection", (socket) => reserved.accepted(socket.unref()));
      resolve(reserved);
    });
  });
}

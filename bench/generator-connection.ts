/** The connections of the own load generator. */
import { connect, type Socket } from "node:net";
import { clientLink, clientPath } from "../src/env/sockets/client-link.ts";

const READ_BUFFER_BYTES = 1 << 17;

export interface Connection {
  write(bytes: Buffer): void;
  destroy(): void;
}

export interface ConnectionEvents {
  opened(connection: Connection): void;
  read(count: number, chunk: Uint8Array): void;
  failed(why: string): void;
}

export type Open = (port: number, events: ConnectionEvents) => void;

function dial(port: number, events: ConnectionEvents): Socket {
  const callback = (count: number, chunk: Uint8Array): boolean => {
    events.read(count, chunk);
    return true;
  };
  const onread = { buffer: Buffer.alloc(READ_BUFFER_BYTES), callback };
  return connect({ port, host: "127.0.0.1", noDelay: true, onread })
    .on("error", (error) => events.failed(`connection to ${port}: ${error.message}`))
    .on("end", () => events.failed(`port ${port} closed a connection`));
}

export const openSocket: Open = (port, events) => {
  const socket = dial(port, events);
  socket.once("connect", () => events.opened(socket));
};

/**
 * Uses io_uring where it can run, and never sleeps while it is open. So the generator costs less
 * than any server, and no reply has to wake it.
 */
export const openSpinning: Open = (port, events) => {
  // The variable is meant for the server.
  delete process.env["ZEROHOP_IO"];
  clientPath();
  const socket = dial(port, events).pause();
  socket.once("connect", () => {
    const link = clientLink(Reflect.get(socket, "_handle"), null, 0);
    link.handler = {
      onData: (chunk, count) => events.read(count, chunk),
      onDrain() {},
      onEnd: () => events.failed(`port ${port} closed a connection`),
      onClose() {
        spinning--;
      },
    };
    link.start();
    if (spinning++ === 0) spin();
    events.opened({
      write: (bytes) => void link.write(bytes, 0, bytes.length),
      destroy: () => link.destroy(),
    });
  });
};

let spinning = 0;

function spin(): void {
  if (spinning > 0) setImmediate(spin);
}

/** A listener that reads the first bytes of each connection before passing it on as a link. */
import type { AddressInfo, ListenOptions } from "node:net";
import { linkOf, listenNet, type StartableLink } from "../../env/sockets/portable/net-link.ts";

const GREETING_BYTES_MAX = 65_536;
/**
 * The backlog is large, since a Unix socket refuses connections at once when its queue is full. The
 * system may cap it.
 */
const BACKLOG = 65_535;

export type Greeting = {
  /**
   * Called with all unconsumed input. Returns the number of bytes consumed, or null to drop the
   * connection.
   */
  read(input: Buffer, reply: (text: string) => void): number | null;
  /** Set by `read` once the connection is admitted. The function must start the link. */
  accept: ((link: StartableLink) => void) | null;
};

/** The returned `port` is 0 for a Unix socket. Connections last until the process ends. */
export async function listenForGreetings(
  options: ListenOptions,
  newGreeting: () => Greeting,
): Promise<{ readonly port: number; close(): void }> {
  const server = await listenNet({ ...options, backlog: BACKLOG }, (handle) => {
    const { socket } = handle;
    const greeting = newGreeting();
    const drop = (): void => void socket.destroy();
    let input: Buffer = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      input = Buffer.concat([input, chunk]);
      const used = greeting.read(input, (text) => socket.write(text));
      input = input.subarray(used ?? 0);
      if (greeting.accept === null) {
        const bytes = input.length + socket.writableLength;
        if (used === null || bytes > GREETING_BYTES_MAX) drop();
        return;
      }
      socket.off("data", onData).off("end", drop).pause().unshift(input);
      // A client on the unix socket counts as one from loopback.
      greeting.accept(linkOf(handle, options.path === undefined ? null : "127.0.0.1", 0));
    };
    socket.on("data", onData).on("end", drop).resume();
  });
  const port = (server.address() as AddressInfo).port ?? 0;
  return { port, close: () => void server.close() };
}

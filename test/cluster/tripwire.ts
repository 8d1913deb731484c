/** A proxy in front of a node that holds a connection up when certain bytes are about to pass. */
import net from "node:net";

const LIMIT_MS = 60_000;

export type Tripwire = {
  readonly port: number;
  /** Resolves at the next such bytes, either way, with a function that lets them pass. */
  at(pattern: RegExp): Promise<() => void>;
  /** Ends all connections. */
  cut(): void;
};

export async function startTripwire(port: number): Promise<Tripwire> {
  const sockets = new Set<net.Socket>();
  let wanted: { pattern: RegExp; found(pass: () => void): void } | null = null;
  const join = (from: net.Socket, to: net.Socket): void => {
    sockets.add(from.unref().setNoDelay());
    from.on("error", () => to.destroy());
    from.on("close", () => sockets.delete(from) && to.destroy());
    from.on("data", (bytes) => {
      if (!wanted?.pattern.test(bytes.toString("latin1"))) {
        to.write(bytes);
        return;
      }
      from.pause();
      wanted.found(() => to.write(bytes, () => from.resume()));
      wanted = null;
    });
  };
  const server = net.createServer((client) => {
    const node = net.connect(port, "127.0.0.1");
    join(client, node);
    join(node, client);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  server.unref();
  return {
    port: (server.address() as net.AddressInfo).port,
    at: (pattern) =>
      new Promise((found, reject) => {
        wanted = { pattern, found };
        setTimeout(() => reject(new Error(`${pattern} has not come`)), LIMIT_MS).unref();
      }),
    cut() {
      for (const socket of sockets) socket.destroy();
    },
  };
}

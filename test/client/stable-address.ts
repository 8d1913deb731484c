/** Like a DNS name or a Service: new connections go to the port `to`, and old ones stay. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";

export type StableAddress = { readonly port: number; to: number; readonly sockets: Set<Socket> };

/** A port that hangs up on every client, for a node to announce. */
export async function deadPort(t: TestContext): Promise<number> {
  const listener = createServer((socket) => socket.destroy());
  await once(listener.listen(0, "127.0.0.1"), "listening");
  t.after(() => listener.close());
  return (listener.address() as AddressInfo).port;
}

export async function stableAddress(t: TestContext, to: number): Promise<StableAddress> {
  const sockets = new Set<Socket>();
  const listener = createServer({ noDelay: true, allowHalfOpen: true }, (front) => {
    const back = connect({ host: "127.0.0.1", port: address.to, noDelay: true });
    sockets.add(front.on("close", () => sockets.delete(front)));
    front.on("error", () => {}).on("close", () => back.destroy());
    back.on("error", () => {}).on("close", () => front.end(() => front.destroy()));
    front.pipe(back).pipe(front);
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const address = { port: (listener.address() as AddressInfo).port, to, sockets };
  t.after(() => {
    listener.close();
    for (const socket of sockets) socket.destroy();
  });
  return address;
}

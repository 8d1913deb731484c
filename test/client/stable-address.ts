/** Like a DNS name or a Service: new connections go to the port `to`, and old ones stay. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";

export type StableAddress = {
  readonly port: number;
  to: number;
  readonly sockets: Set<Socket>;
  /** Requests still arrive, but their replies stay in the network until they are released. */
  holdReplies(): void;
  /** Begins to hold replies when that command passes, so that a handshake before it succeeds. */
  holdRepliesFrom(command: string): void;
  releaseReplies(): void;
};

/** A port that hangs up on every client, for a node to announce. */
export async function deadPort(t: TestContext): Promise<number> {
  const listener = createServer((socket) => socket.destroy());
  await once(listener.listen(0, "127.0.0.1"), "listening");
  t.after(() => listener.close());
  return (listener.address() as AddressInfo).port;
}

export async function stableAddress(t: TestContext, to: number): Promise<StableAddress> {
  const sockets = new Set<Socket>();
  let held: (() => void)[] | null = null;
  let awaited: string | null = null;
  const listener = createServer({ noDelay: true, allowHalfOpen: true }, (front) => {
    const back = connect({ host: "127.0.0.1", port: address.to, noDelay: true });
    sockets.add(front.on("close", () => sockets.delete(front)));
    front.on("error", () => {}).on("close", () => back.destroy());
    const toClient = (deliver: () => void) => (held === null ? deliver() : held.push(deliver));
    back.on("error", () => {}).on("data", (bytes) => toClient(() => front.write(bytes)));
    back.on("close", () => toClient(() => front.end(() => front.destroy())));
    front.on("end", () => sockets.delete(front)).pipe(back);
    front.on("data", (bytes) => {
      if (awaited === null || !bytes.includes(awaited)) return;
      awaited = null;
      address.holdReplies();
    });
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const address: StableAddress = {
    ...{ port: (listener.address() as AddressInfo).port, to, sockets },
    holdReplies: () => void (held = []),
    holdRepliesFrom: (command) => void (awaited = `\r\n${command}\r\n`),
    releaseReplies() {
      for (const deliver of held ?? []) deliver();
      held = null;
    },
  };
  t.after(() => {
    listener.close();
    address.releaseReplies();
    for (const socket of sockets) socket.destroy();
  });
  return address;
}

/** A TCP proxy that drops one packet, and closes its connection. It knows no protocol. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";

type Way = "request" | "reply";

export type LossyProxy = {
  readonly port: number;
  /** Loses the request or the reply of a coming round trip. The next one is 0. */
  lose(way: Way, trip: number): void;
};

export async function lossyProxy(t: TestContext, port: number): Promise<LossyProxy> {
  const sockets = new Set<Socket>();
  let lostWay: Way | null = null;
  let lastWay: Way = "reply";
  let tripsLeft = 0;
  const pass = (from: Socket, to: Socket, way: Way): void => {
    sockets.add(from.setNoDelay());
    from.on("error", () => {}).on("close", () => to.destroy());
    from.on("data", (bytes) => {
      if (way === "request" && lastWay === "reply") tripsLeft--;
      lastWay = way;
      if (way !== lostWay || tripsLeft >= 0) return void to.write(bytes);
      lostWay = null;
      from.destroy();
      to.destroy();
    });
  };
  const listener = createServer((front) => {
    const back = connect(port, "127.0.0.1");
    pass(front, back, "request");
    pass(back, front, "reply");
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    listener.close();
    for (const socket of sockets) socket.destroy();
  });
  return {
    port: (listener.address() as AddressInfo).port,
    lose(way, trip) {
      [lostWay, tripsLeft] = [way, trip];
    },
  };
}

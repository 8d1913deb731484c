/** A TCP proxy that does to one request what a fault of the kit does. It passes one at a time. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { Fault } from "../../src/testing/types.ts";
import { type Address, RespClient } from "../support/resp.ts";
import { FrameReader, textsOf } from "../support/resp-parser.ts";

/** The fault applies once, to the first request for its `command`. Returns the proxy's port. */
export async function faultyProxy(t: TestContext, to: Address, fault: Fault): Promise<number> {
  const sockets = new Set<Socket>();
  let isArmed = true;
  const serve = async (front: Socket, back: RespClient): Promise<void> => {
    const requests = new FrameReader();
    for await (const chunk of front.iterator({ destroyOnReturn: false })) {
      requests.push(chunk as Buffer);
      for (let frame = requests.next(); frame !== undefined; frame = requests.next()) {
        const isHit = isArmed && textsOf(frame.reply)[0]!.toLowerCase() === fault.command;
        const { close, delay: ms, error, silence } = isHit ? fault : ({} as Fault);
        if (isHit) isArmed = false;
        if (error !== undefined) {
          // Redis aborts a transaction in which it has refused a command.
          await back.call("NO-SUCH-COMMAND");
          front.write(`-${error}\r\n`);
          continue;
        }
        if ((close ?? silence) !== "before") back.sendRaw(frame.raw);
        const reply = (close ?? silence) === "before" ? null : await back.next();
        if (close !== undefined) front.end();
        if ((close ?? silence) !== undefined) return void front.resume();
        if (ms !== undefined) await delay(ms);
        front.write(reply!.raw);
      }
    }
  };
  const listener = createServer({ noDelay: true }, async (front) => {
    sockets.add(front.on("error", () => {}));
    const back = await RespClient.connect(to);
    sockets.add(back.socket);
    await serve(front, back).catch(() => {});
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    listener.close();
    for (const socket of sockets) socket.destroy();
  });
  return (listener.address() as AddressInfo).port;
}

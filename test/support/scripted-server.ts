/** A server that says what a test tells it to, for states that real ones are hard to hold in. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { ReplyReader } from "../../src/client/reply-reader.ts";
import { itemsOf, stringOf } from "../../src/client/reply-values.ts";

export const HANG_UP: unique symbol = Symbol("close the connection");
export const SILENCE: unique symbol = Symbol("no reply");

/** Text that begins with "+" or "-" is a status or an error. */
export type Said = string | number | null | readonly Said[];
/** Gets a request with blanks between its words. Undefined means an unknown command. */
export type Script = (line: string) => Said | undefined | typeof HANG_UP | typeof SILENCE;
export type Scripted = {
  readonly port: number;
  readonly address: string;
  script: Script;
  stop(): void;
};

function encode(said: Said): string {
  if (said === null) return "$-1\r\n";
  if (typeof said === "number") return `:${said}\r\n`;
  if (typeof said !== "string") return `*${said.length}\r\n${said.map(encode).join("")}`;
  return /^[+-]/.test(said) ? `${said}\r\n` : `$${Buffer.byteLength(said)}\r\n${said}\r\n`;
}

/** It stops with the test. */
export async function startScripted(
  t: TestContext,
  script: Script = () => undefined,
): Promise<Scripted> {
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    const reader = new ReplyReader();
    sockets.push(socket.on("error", () => {}));
    socket.on("data", (chunk: Buffer) => {
      reader.push(chunk);
      for (let request = reader.next(); request && !socket.destroyed; request = reader.next()) {
        const said = scripted.script(itemsOf(request).map(stringOf).join(" "));
        if (said === HANG_UP) socket.destroy();
        else if (said !== SILENCE)
          socket.write(encode(said === undefined ? "-ERR unknown command" : said));
      }
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const stop = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  const scripted = { port, address: `127.0.0.1:${port}`, script, stop };
  t.after(stop);
  return scripted;
}

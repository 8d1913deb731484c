/**
 * Stands between a client and each of its servers, through `addressMap`. It notes which server ran
 * or refused each numbered write, and can hand an address to another server.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ReplySplitter } from "../../src/base/reply-splitter.ts";

export type Attempt = {
  readonly call: number;
  readonly port: number;
  readonly connection: Socket;
  /** For a refusal: how many calls the program had made when the client could know of it. */
  refusedAt: number | null;
};

const LOADING = "-LOADING Redis is loading the dataset in memory\r\n";
const NUMBER = /\r\ncall:(\d+)\r\n/;
const COMMAND = /^\*\d+\r\n\$\d+\r\n(\w+)/;
const OF_DATA = /^(?:RPUSH|SET|GET|EVAL|EVALSHA|EXEC)$/;

export class Tap {
  /** Where new connections go. */
  to: number;
  /** Answers commands on data as a server does while it loads. */
  isLoading = false;
  port = 0;
  readonly #sockets = new Set<Socket>();
  readonly #wiretap: Wiretap;

  constructor(wiretap: Wiretap, to: number) {
    this.#wiretap = wiretap;
    this.to = to;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  accept(front: Socket): void {
    const port = this.to;
    const back = connect({ host: "127.0.0.1", port, noDelay: true });
    const [requests, replies] = [new ReplySplitter(), new ReplySplitter()];
    const due: { attempt: Attempt | null; isRefused: boolean }[] = [];
    this.#sockets.add(front);
    front.on("error", () => {}).on("close", () => this.#sockets.delete(front) && back.destroy());
    back.on("error", () => {}).on("close", () => front.end());
    let queued: Attempt | null | undefined;
    front.on("data", (chunk: Buffer) => {
      for (const request of requests.takeAll(chunk, chunk.length)!) {
        const text = request.toString("latin1");
        const name = COMMAND.exec(text)![1]!;
        const call = NUMBER.exec(text)?.[1];
        let attempt: Attempt | null = null;
        if (call !== undefined) {
          attempt = { call: Number(call), port, connection: front, refusedAt: null };
          this.#wiretap.attempts.push(attempt);
        }
        const isRefused =
          this.isLoading && OF_DATA.test(name) && (queued === undefined || name === "EXEC");
        if (name === "EXEC") [attempt, queued] = [queued ?? null, undefined];
        else if (name === "MULTI" || queued !== undefined) queued = attempt ?? queued ?? null;
        due.push({ attempt, isRefused });
        back.write(isRefused ? `${name === "EXEC" ? "DISCARD" : "PING"}\r\n` : request);
      }
    });
    back.on("data", (chunk: Buffer) => {
      for (const reply of replies.takeAll(chunk, chunk.length)!) {
        const { attempt, isRefused } = due.shift() ?? { attempt: null, isRefused: false };
        front.write(isRefused ? LOADING : reply);
        if (attempt !== null && (isRefused || reply.toString("latin1", 0, 1) === "-"))
          void this.#wiretap.noteRefusal(attempt);
      }
    });
  }
}

export class Wiretap {
  readonly attempts: Attempt[] = [];
  readonly #taps = new Map<number, Tap>();
  readonly #callsMade: () => number;

  constructor(callsMade: () => number) {
    this.#callsMade = callsMade;
  }

  async add(t: TestContext, port: number): Promise<void> {
    const tap = new Tap(this, port);
    const listener = createServer({ noDelay: true }, (socket) => tap.accept(socket));
    await once(listener.listen(0, "127.0.0.1"), "listening");
    tap.port = (listener.address() as AddressInfo).port;
    this.#taps.set(port, tap);
    t.after(() => {
      listener.close();
      tap.cut();
    });
  }

  at({ port }: { readonly port: number }): Tap {
    return this.#taps.get(port)!;
  }

  readonly addressMap = (address: string): string =>
    `127.0.0.1:${this.at({ port: Number(address.split(":")[1]) }).port}`;

  /** The client reads the refusal within two turns of the event loop. */
  async noteRefusal(attempt: Attempt): Promise<void> {
    await setImmediate();
    await setImmediate();
    attempt.refusedAt = this.#callsMade();
  }
}

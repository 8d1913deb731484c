/** A connection to a server: requests are pipelined, and replies come back in their order. */

import { nowMs, repeat } from "../env/client-time.ts";
import {
  type ClientSocket,
  type Endpoint,
  openSocket,
  type TlsOptions,
} from "../env/sockets/client-socket.ts";
import { ReplyReader, type ServerReply } from "./reply-reader.ts";
import { itemsOf, stringOf } from "./reply-values.ts";

export type Word = string | Uint8Array | number | bigint;

type Waiting = {
  resolve(reply: ServerReply): void;
  reject(error: Error): void;
  patienceMs: number;
  /** The client asks for itself, so the time that this has waited counts against no caller. */
  isProbe: boolean;
  readonly words: readonly Word[] | null;
  next: Waiting | null;
};

const CONNECT_MS = 10_000;
const TICK_MS = 100;

export class Connection {
  readonly place: Endpoint;
  /** Called with messages that answer no request. */
  onPush: (message: ServerReply) => void = () => {};
  /** Called as the connection closes, unless `end` or `dismiss` has closed it. */
  onLoss: (hadRequests: boolean) => void = () => {};
  /**
   * If set, a silent server does not close the connection. This is called instead, and the requests
   * then wait without a deadline and without keeping the process alive.
   */
  onSilence: ((error: Error) => void) | null = null;
  isOpen = true;
  /** False once the connection must get no further callers. */
  isTrusted = true;
  readonly openedMs: number = nowMs();
  /** When the server last sent anything. */
  heardMs: number = this.openedMs;
  /** As the server's HELLO has told it. */
  clientId = "";
  /** For subscribers: the push that confirms a request with one channel is its reply. */
  takesPushAsReply = false;
  /** Resolves when either side has ended the connection. */
  readonly ended: Promise<void>;
  private readonly socket: ClientSocket;
  private readonly reader: ReplyReader = new ReplyReader();
  private first: Waiting | null = null;
  private last: Waiting | null = null;
  /** Counted in ticks, so that a stall of this process does not count against the server. */
  silentMs = 0;
  private stopTicks: (() => void) | null = null;

  private constructor(place: Endpoint, socket: ClientSocket) {
    this.place = place;
    this.socket = socket;
    this.ended = new Promise((resolve) => {
      socket.listen(
        (chunk) => this.received(chunk),
        () => {
          this.close();
          resolve();
        },
      );
    });
  }

  /** Rejects when nobody listens there; the error's `cause` is the bare reason. */
  static async open(
    place: Endpoint,
    tls?: TlsOptions,
    timeoutMs: number = CONNECT_MS,
  ): Promise<Connection> {
    try {
      return new Connection(place, await openSocket(place, tls, timeoutMs));
    } catch (cause) {
      const reason = (cause as Error).message;
      const port = place.host.includes("/") ? "" : `:${place.port}`;
      throw new Error(`Could not connect to Redis at ${place.host}${port}: ${reason}`, {
        cause,
      });
    }
  }

  call(...words: Word[]): Promise<ServerReply> {
    return this.request(words, Infinity);
  }

  /** Like `call`, but closes the connection if the server stays silent for `patienceMs`. */
  request(words: readonly Word[], patienceMs: number, isProbe = false): Promise<ServerReply> {
    if (!this.isOpen) return Promise.reject(new Error("Server closed the connection"));
    if (!isProbe && this.first?.isProbe) [this.first.isProbe, this.silentMs] = [false, 0];
    this.send(words);
    this.stopTicks ??= repeat(TICK_MS, () => this.tick());
    return new Promise((resolve, reject) => {
      const kept = this.takesPushAsReply ? words : null;
      const waiting = { resolve, reject, patienceMs, isProbe, words: kept, next: null };
      if (this.last === null) this.first = waiting;
      else this.last.next = waiting;
      this.last = waiting;
    });
  }

  /** Makes the requests so far fail if the server stays silent for `ms` from now on. */
  limitPatience(ms: number): void {
    for (let each = this.first; each !== null; each = each.next)
      each.patienceMs = Math.min(each.patienceMs, this.silentMs + ms);
  }

  /** Resolves when all requests so far have got their replies, or have failed. */
  answered(): Promise<void> {
    const { last } = this;
    if (last === null) return Promise.resolve();
    const { reject, resolve } = last;
    return new Promise((done) => {
      last.resolve = (reply) => done(resolve(reply));
      last.reject = (error) => done(reject(error));
    });
  }

  /** Sends a request whose replies go to `onPush`. */
  send(words: readonly Word[]): void {
    let text = `*${words.length}\r\n`;
    for (const word of words) {
      if (typeof word === "object") {
        this.socket.write(`${text}$${word.length}\r\n`);
        this.socket.write(word);
        text = "\r\n";
      } else {
        text += `$${Buffer.byteLength(String(word))}\r\n${word}\r\n`;
      }
    }
    this.socket.write(text);
  }

  /** Like `send`, for requests that are encoded already. Resolves when there is room for more. */
  sendBytes(bytes: Uint8Array): Promise<void> {
    this.socket.write(bytes);
    return this.socket.drained();
  }

  private tick(): void {
    if (this.first === null) {
      this.stopTicks?.();
      this.stopTicks = null;
    } else if ((this.silentMs += TICK_MS) > this.first.patienceMs) {
      const error = new Error(`No reply within ${Math.round(this.first.patienceMs)} ms`);
      if (this.onSilence === null) {
        this.close(error);
        return;
      }
      this.stopTicks!();
      this.silentMs = 0;
      this.socket.unref();
      this.onSilence(error);
    }
  }

  private shift(): Waiting | null {
    const waiting = this.first;
    this.first = waiting?.next ?? null;
    if (this.first === null) this.last = null;
    return waiting;
  }

  private confirmsFirst(push: ServerReply): boolean {
    const words = this.first?.words;
    return words?.every((word, i) => stringOf(itemsOf(push)[i]) === word) ?? false;
  }

  private received(chunk: Buffer): void {
    this.silentMs = 0;
    this.heardMs = nowMs();
    this.reader.push(chunk);
    try {
      for (let reply = this.reader.next(); reply !== null; reply = this.reader.next()) {
        const waiting = reply.mark === ">" && !this.confirmsFirst(reply) ? null : this.shift();
        if (waiting === null) this.onPush(reply);
        else waiting.resolve(reply);
      }
    } catch (error) {
      this.close(error as Error);
    }
  }

  /** Makes the server close the connection, after the replies that it has sent already. */
  end(): void {
    this.isOpen = false;
    this.isTrusted = false;
    this.socket.end();
  }

  /** Like `close`, for a connection that has not failed. */
  dismiss(reason?: Error): void {
    this.isOpen = false;
    this.close(reason);
  }

  /** Unanswered requests reject with `reason`. */
  close(reason: Error = new Error("Server closed the connection")): void {
    const { isOpen } = this;
    this.isOpen = false;
    if (isOpen) this.onLoss(this.first !== null);
    this.isTrusted = false;
    this.stopTicks?.();
    this.socket.destroy();
    for (let each = this.shift(); each !== null; each = this.shift()) each.reject(reason);
  }
}

/** The text of an error reply, or null for any other. */
export function errorOf(reply: ServerReply): string | null {
  return reply.mark === "-" ? reply.bytes.toString("utf8") : null;
}

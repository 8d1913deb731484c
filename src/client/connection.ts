/** A connection to a server: requests are pipelined, and replies come back in their order. */

import { latin1 } from "../base/bytes.ts";
import { PUSH } from "../base/element-reader.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import { realTime, repeat } from "../env/real-time.ts";
import {
  type ClientSocket,
  type Endpoint,
  openSocket,
  type TlsOptions,
} from "../env/sockets/client-socket.ts";
import { FAREWELL } from "../protocol/farewell.ts";
import { type ServerReply, treeOf } from "./reply-reader.ts";
import { bytesOf, itemsOf } from "./reply-values.ts";
import { RequestOutput } from "./request-output.ts";

export type Word = string | Uint8Array | number | bigint;

/** The server has closed the connection, and has run no request that it has not answered. */
export class Farewell extends Error {
  constructor() {
    super("Server closed the connection");
  }
}

/** Requests that were sent together, in the queue of their connection. */
export abstract class Waiting {
  patienceMs: number;
  /** The client asks for itself, so the time that this has waited counts against no caller. */
  isProbe = false;
  /** The replies that are due. */
  left = 0;
  next: Waiting | null = null;
  /** Where the requests begin in the connection's output, until that leaves. */
  outputAt = 0;
  /** The callers of `answered` that wait for these requests. */
  watchers: (() => void)[] | null = null;

  constructor(patienceMs: number) {
    this.patienceMs = patienceMs;
  }

  /** Takes a reply, after which `left` more follow. The next read overwrites its bytes. */
  abstract take(bytes: Buffer, start: number, end: number, left: number): void;
  /** The connection has closed before the last reply. `isSent` is false if no byte has left. */
  abstract lose(reason: Error, isSent: boolean): void;
}

/** For a reply that must outlast the next read. */
export function ownCopy(bytes: Buffer, start: number, end: number): Buffer {
  return Buffer.from(bytes.subarray(start, end));
}

/** Makes a result of the reply between two places, whose bytes never change. */
export type Build<Result> = (bytes: Buffer, start: number, end: number) => Result;

/** One request, whose result is promised. */
class Promised<Result> extends Waiting {
  readonly words: readonly Word[];
  private readonly build: Build<Result>;
  private readonly resolve: (result: Result) => void;
  private readonly reject: (reason: unknown) => void;

  constructor(
    words: readonly Word[],
    patienceMs: number,
    build: Build<Result>,
    [resolve, reject]: [(result: Result) => void, (reason: unknown) => void],
  ) {
    super(patienceMs);
    this.words = words;
    this.build = build;
    this.resolve = resolve;
    this.reject = reject;
  }

  take(bytes: Buffer, start: number, end: number): void {
    try {
      this.resolve(this.build(ownCopy(bytes, start, end), 0, end - start));
    } catch (error) {
      this.reject(error);
    }
  }

  lose(reason: Error): void {
    this.reject(reason);
  }
}

/** More leaves at once. */
const OUTPUT_BYTES: number = 1 << 16;
/** A longer word is sent from where it is, so its bytes must not change. */
const LONG_BYTES: number = 1 << 14;
/** Long words leave together, up to this size. */
const BATCH_BYTES: number = 1 << 18;
const CONNECT_MS = 10_000;
const TICK_MS = 100;
const SPARE_OUTPUTS_MAX = 8;
const SETTLED = Promise.resolve();

/** A connection has a buffer only until its turn's requests have left. */
const spareOutputs: RequestOutput[] = [];

export class Connection {
  readonly place: Endpoint;
  /** Called with messages that answer no request. The next read overwrites their bytes. */
  onPush: (bytes: Buffer, start: number, end: number) => void = () => {};
  /** Called as the connection closes, unless `end` or `dismiss` has closed it. */
  onLoss: (hadRequests: boolean, reason: Error) => void = () => {};
  /**
   * If set, a silent server does not close the connection. This is called instead, and the requests
   * then wait without a deadline and without keeping the process alive.
   */
  onSilence: ((error: Error) => void) | null = null;
  isOpen = true;
  /** False once the connection must get no further callers. */
  isTrusted = true;
  readonly openedMs: number = realTime.nowMs();
  /** When the server last sent anything. */
  heardMs: number = this.openedMs;
  /** As the server's HELLO has told it. */
  clientId = "";
  /** As whom it has logged in. */
  user = "default";
  /** For subscribers: the push that confirms a request with one channel is its reply. */
  takesPushAsReply = false;
  /** Resolves when either side has ended the connection. */
  readonly ended: Promise<void>;
  private readonly socket: ClientSocket;
  private readonly replies: ReplySplitter = new ReplySplitter();
  private output: RequestOutput | null = null;
  private outputMs = 0;
  /** The long words that the socket holds back. */
  private batchBytes = 0;
  private first: Waiting | null = null;
  private last: Waiting | null = null;
  /** The first of those whose requests are all still in `output`. */
  private unsent: Waiting | null = null;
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
    return this.requestAs(treeOf, words, patienceMs, isProbe);
  }

  requestAs<Result>(
    build: Build<Result>,
    words: readonly Word[],
    patienceMs: number,
    isProbe = false,
  ): Promise<Result> {
    return new Promise((...settle) => {
      const waiting = new Promised(words, patienceMs, build, settle);
      waiting.isProbe = isProbe;
      this.submit([words], waiting);
    });
  }

  /** Sends requests with nothing between them. `waiting` gets their replies. */
  submit(requests: readonly (readonly Word[])[], waiting: Waiting): void {
    if (!this.isOpen) {
      waiting.lose(new Error("Server closed the connection"), false);
      return;
    }
    if (!waiting.isProbe && this.first?.isProbe) [this.first.isProbe, this.silentMs] = [false, 0];
    this.unsent ??= waiting;
    waiting.outputAt = this.output?.length ?? 0;
    for (let i = 0; i < requests.length; i++) this.send(requests[i]!);
    this.stopTicks ??= repeat(TICK_MS, () => this.tick());
    waiting.left = requests.length;
    if (this.last === null) this.first = waiting;
    else this.last.next = waiting;
    this.last = waiting;
  }

  /** Takes back requests of this turn, of which no byte has left. False if it is too late. */
  withdraw(waiting: Waiting): boolean {
    const { output } = this;
    let unsent = this.unsent;
    while (unsent !== null && unsent !== waiting) unsent = unsent.next;
    if (unsent === null || output === null || !this.isOpen) return false;
    const { next, outputAt, watchers } = waiting;
    const end = next?.outputAt ?? output.length;
    output.bytes.copyWithin(outputAt, end, output.length);
    output.length -= end - outputAt;
    for (let each = next; each !== null; each = each.next) each.outputAt -= end - outputAt;
    let before: Waiting | null = null;
    for (let each = this.first; each !== waiting; each = each!.next) before = each;
    if (before === null) this.first = next;
    else before.next = next;
    if (next === null) this.last = before;
    if (this.unsent === waiting) this.unsent = next;
    if (before === null) for (const done of watchers ?? []) done();
    else if (watchers !== null) before.watchers = [...(before.watchers ?? []), ...watchers];
    return true;
  }

  /** Makes the requests so far fail if the server stays silent for `ms` from now on. */
  limitPatience(ms: number): void {
    for (let each = this.first; each !== null; each = each.next)
      each.patienceMs = Math.min(each.patienceMs, this.silentMs + ms);
  }

  /** Whether no reply is due, and none has come for `ms`. */
  isIdleFor(ms: number): boolean {
    return this.first === null && realTime.nowMs() - this.heardMs >= ms;
  }

  /** Resolves when all requests so far have got their replies, or have failed. */
  answered(): Promise<void> {
    const { last } = this;
    if (last === null) return Promise.resolve();
    last.watchers ??= [];
    return new Promise((done) => last.watchers!.push(done));
  }

  /** Sends a request whose replies go to `onPush`. Those of one turn leave together. */
  send(words: readonly Word[]): void {
    const output = this.output ?? this.beginOutput();
    output.begin(words.length);
    for (let i = 0; (i = output.shortWords(words, i)) < words.length; i++) {
      const word = words[i]!;
      if (typeof word === "number" || typeof word === "bigint") output.text(`${word}`);
      else if (word.length > LONG_BYTES) this.sendLong(output, word);
      else if (typeof word === "string") output.utf8(word);
      else output.word(word, 0, word.length);
      if (output.length > OUTPUT_BYTES) this.pass(output);
    }
  }

  private beginOutput(): RequestOutput {
    void SETTLED.then(this.flush);
    this.outputMs = realTime.nowMs();
    return (this.output = spareOutputs.pop() ?? new RequestOutput());
  }

  /** The time, as read once for all requests of a turn. */
  get turnMs(): number {
    return this.output === null ? realTime.nowMs() : this.outputMs;
  }

  private sendLong(output: RequestOutput, word: string | Uint8Array): void {
    const length = Buffer.byteLength(word);
    if (this.batchBytes === 0) this.socket.cork();
    output.head(length);
    this.pass(output);
    // ASCII needs no encoding.
    this.socket.write(word, length === word.length ? "latin1" : undefined);
    output.endWord(0);
    if ((this.batchBytes += length) > BATCH_BYTES) this.endBatch();
  }

  private endBatch(): void {
    if (this.batchBytes > 0) this.socket.uncork();
    this.batchBytes = 0;
  }

  /** As text, since Node frees its copy of that at once, and a Buffer waits for the collector. */
  private pass(output: RequestOutput): void {
    this.unsent = null;
    this.socket.write(latin1(output.bytes, 0, output.length), "latin1");
    output.clear();
  }

  private readonly flush = (): void => {
    const { output } = this;
    if (output === null) return;
    this.output = null;
    this.pass(output);
    this.endBatch();
    if (spareOutputs.length < SPARE_OUTPUTS_MAX) spareOutputs.push(output);
  };

  /** Like `send`, for requests that are encoded already. Resolves when there is room for more. */
  sendBytes(bytes: Uint8Array): Promise<void> {
    this.flush();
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

  /** Takes the first requests off the queue. Their watchers resume after their own caller. */
  private shift(waiting: Waiting): (() => void)[] | null {
    const { watchers } = waiting;
    this.first = waiting.next;
    if (this.first === null) this.last = null;
    waiting.next = null;
    waiting.watchers = null;
    return watchers;
  }

  private confirmsFirst(bytes: Buffer, start: number): boolean {
    if (!this.takesPushAsReply || !(this.first instanceof Promised)) return false;
    const items = itemsOf(treeOf(bytes, start));
    return this.first.words.every((word, i) =>
      bytesOf(items[i]).equals(Buffer.from(word as string)),
    );
  }

  private received(chunk: Buffer): void {
    const { replies } = this;
    this.silentMs = 0;
    this.heardMs = realTime.nowMs();
    replies.push(chunk);
    try {
      while (replies.next()) {
        const { bytes, end, start } = replies;
        const { first } = this;
        if (first === null || (bytes[start] === PUSH && !this.confirmsFirst(bytes, start))) {
          if (end - start === FAREWELL.length && bytes.subarray(start, end).equals(FAREWELL))
            throw new Farewell();
          this.onPush(bytes, start, end);
          continue;
        }
        const watchers = --first.left === 0 ? this.shift(first) : null;
        first.take(bytes, start, end, first.left);
        if (watchers !== null) for (const done of watchers) done();
      }
      replies.release(chunk);
    } catch (error) {
      this.close(error as Error);
    }
  }

  /** Makes the server close the connection, after the replies that it has sent already. */
  end(): void {
    this.isOpen = false;
    this.isTrusted = false;
    this.flush();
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
    if (isOpen) this.onLoss(this.first !== null, reason);
    this.isTrusted = false;
    this.stopTicks?.();
    this.socket.destroy();
    for (let each = this.first, isSent = true; each !== null; each = this.first) {
      const watchers = this.shift(each);
      each.lose(reason, (isSent &&= each !== this.unsent));
      for (const done of watchers ?? []) done();
    }
  }
}

/** The text of an error reply, or null for any other. */
export function errorOf(reply: ServerReply): string | null {
  return reply.mark === "-" ? reply.bytes.toString("utf8") : null;
}

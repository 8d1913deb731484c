/**
 * The client that an HTTP connection is to the server: an ordinary session, on a link that ends
 * here. A session writes in the middle of the server's work, so its replies are passed on later.
 */

import { latin1Bytes, lowerText } from "../base/bytes.ts";
import { ReplySplitter } from "../base/reply-splitter.ts";
import type { Link } from "../env/env.ts";
import { soon } from "../env/system.ts";
import { REST_REPLY_BYTES_MAX } from "../limits.ts";
import { RequestText } from "../protocol/request-text.ts";
import type { ClientSession } from "../server/session/client-session.ts";
import { LIMITS, SMALL_BYTES } from "../server/session/memory-pressure.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import { NOT_LOOPBACK } from "./access.ts";
import { Refusal } from "./refusal.ts";
import { textOf } from "./replies.ts";
import type { Words } from "./request.ts";

export type SessionEvents = {
  reply(reply: Buffer): void;
  /** No reply will follow. */
  ended(why: Refusal): void;
  /** Bytes of the response that the peer has not taken yet. */
  unsent(): number;
};

const CLOSED = new Refusal(
  503,
  "ERR The server closed the connection before it replied; the request may have run",
);
const TOO_LONG = new Refusal(
  413,
  `ERR The request ran, but its replies are longer than ${REST_REPLY_BYTES_MAX} bytes`,
);

/** Writing all responses after all reads of a turn wakes their clients less often. */
const due: RestSession[] = [];

function deliverDue(): void {
  for (const session of due.splice(0)) session.deliver();
}

/** The buffer for requests; null while a session reads it. */
let spare: RequestText | null = null;

export class RestSession implements Link {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  readonly isHttp: true = true;
  declare readonly isSecure?: true;
  /** Null if the server has refused the connection. */
  readonly client: ClientSession | null;
  /** Why it takes no more requests; null while it does. */
  ending: Refusal | null = null;
  /** Returns a function that cancels the call. */
  readonly after: (ms: number, run: () => void) => () => void;
  private readonly events: SessionEvents;
  /** The HTTP connection. */
  readonly wire: Link;
  private readonly replies: ReplySplitter = new ReplySplitter();
  /** Bytes that the replies to the current request may still have. */
  private room: number = REST_REPLY_BYTES_MAX;
  /** The current request has no last reply. */
  isStreaming = false;
  private isDeliveryDue = true;
  private isInputHeld = false;

  constructor(server: ServerThread, link: Link, events: SessionEvents) {
    this.remote = link.remote;
    this.local = link.local;
    this.descriptor = link.descriptor;
    if (link.isSecure) this.isSecure = true;
    this.events = events;
    this.wire = link;
    this.after = (ms, run) => server.host.after(ms, run);
    this.client = server.connect(this, -1, false);
    this.isDeliveryDue = false;
    if (this.client === null) {
      this.ending = refusalOf(this.replies.take());
    } else if (server.context.cluster === null) {
      // A replica then serves reads, and names its primary for a write.
      this.client.takesRedirects = true;
      this.client.readonlyMode = true;
    }
  }

  /** The name of the command that these words call, as its spec has it; empty if there is none. */
  commandName([name = "", second = ""]: Words): string {
    const command = this.client!.server.commands.lookup(latin1Bytes(name), 0, name.length);
    if (command === null || command.subcommands.size === 0) return command?.name ?? "";
    return command.subcommands.get(lowerText(second))?.name ?? "";
  }

  send(commands: readonly Words[], isStreaming = false): void {
    this.room = REST_REPLY_BYTES_MAX;
    this.isStreaming = isStreaming;
    if (this.ending !== null) return;
    const text = spare ?? new RequestText();
    spare = null;
    for (const words of commands) text.request(words);
    this.client!.onData(text.bytes, text.length);
    text.clear();
    spare = text;
  }

  get isShortOfMemory(): boolean {
    return this.client !== null && this.client.bufferLimits !== LIMITS.none;
  }

  /** Node would buffer much of a request that has to wait, where nothing counts it. */
  holdInput(isOn: boolean): void {
    if (isOn) this.wire.pause();
    else if (this.isInputHeld) this.wire.resume();
    this.isInputHeld = isOn;
  }

  /** Counts the bytes that the current request holds outside of its session. */
  holds(bytes: number): void {
    const { input, shown } = this.client!;
    const isShown = Math.max(bytes, input.httpBytes) > SMALL_BYTES;
    input.httpBytes = bytes;
    if (isShown) shown.publishUse();
  }

  private deliverSoon(): void {
    if (this.isDeliveryDue) return;
    this.isDeliveryDue = true;
    if (due.push(this) === 1) soon(deliverDue);
  }

  deliver(): void {
    const { events, replies } = this;
    // A stream has no end to count to, so each of its turns has the whole room.
    if (this.isStreaming) this.room = REST_REPLY_BYTES_MAX;
    for (let reply = replies.take(); reply !== null; reply = replies.take()) events.reply(reply);
    this.isDeliveryDue = false;
    if (this.client !== null && events.unsent() > 0) {
      // The replies are output now.
      this.client.input.httpBytes = 0;
      this.client.shown.publishUse();
    }
    if (this.ending !== null) events.ended(this.ending);
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    this.room -= end - start;
    if (this.room < 0) this.ending ??= TOO_LONG;
    if (this.ending === null) this.replies.push(Buffer.from(source.subarray(start, end)));
    // The constructor has no client yet when the server refuses the connection.
    if (this.client && !this.isStreaming) this.holds(this.client.input.httpBytes + end - start);
    this.deliverSoon();
    return true;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.write(chunk, 0, chunk.length);
    done();
  }

  pending(): number {
    return this.events.unsent();
  }

  unsent(): number {
    return this.events.unsent();
  }

  limitReads(isOn: boolean): void {
    this.wire.limitReads?.(isOn);
  }

  pause(): void {
    this.wire.pause();
  }

  resume(): void {
    if (!this.isInputHeld) this.wire.resume();
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    this.ending ??= CLOSED;
    this.deliverSoon();
  }
}

function refusalOf(reply: Buffer | null): Refusal {
  if (reply === null) return CLOSED;
  const text = textOf(reply);
  return text.startsWith("DENIED") ? NOT_LOOPBACK : new Refusal(503, text);
}

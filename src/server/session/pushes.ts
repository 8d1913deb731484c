/** Output that reaches a session outside its own turn, and is sent between turns. */
import { latin1 } from "../../base/bytes.ts";
import type { Reply } from "../../protocol/reply.ts";

const MINUS = 45;
const JOINED_BYTES = 1 << 16;

/** A buffer, shared by all sessions, for joining messages into one write. */
let joined: Uint8Array | null = null;

export type PushTarget = {
  readonly outputBytes: number;
  /** True if the bytes may be used again at once. */
  send(bytes: Uint8Array, start: number, end: number): boolean;
  readonly waits: {
    /** Ends the block with the reply that `write` writes. */
    endBlock(write: (reply: Reply) => void): void;
  };
  /** The reply that is being written has messages in it. */
  carriesMessages(): void;
  closeOverLimit(): void;
};

export class Pushes {
  /** Push messages. All recipients share a message's bytes, which never change. */
  readonly messages: Uint8Array[] = [];
  /** The finished reply to the command that waited, and the messages that came before it. */
  served: { readonly reply: Uint8Array; readonly earlier: readonly Uint8Array[] } | null = null;
  /** Messages are missing, so the client gets no later ones and is closed. */
  isLost = false;

  get isEmpty(): boolean {
    return this.messages.length === 0 && this.served === null && !this.isLost;
  }

  serve(reply: Uint8Array): void {
    this.served = { reply, earlier: this.messages.splice(0) };
  }

  /** Within the session's turn. */
  writeTo(reply: Reply, target: PushTarget): void {
    if (this.messages.length === 0 || this.isLost) return;
    target.carriesMessages();
    for (const message of this.messages) reply.raw(message);
    this.messages.length = 0;
  }

  sendTo(target: PushTarget): void {
    const { served } = this;
    this.served = null;
    if (this.isLost) {
      target.closeOverLimit();
    } else if (served !== null) {
      sendAll(served.earlier, target);
      const bytes = served.reply;
      target.waits.endBlock((reply) => {
        if (bytes[0] === MINUS) reply.error(latin1(bytes, 1, bytes.length - 2));
        else reply.raw(bytes);
      });
    }
    if (this.messages.length > 0) sendAll(this.messages.splice(0), target);
  }
}

function sendAll(messages: readonly Uint8Array[], target: PushTarget): void {
  let length = 0;
  for (const message of messages) {
    if (length + message.length > JOINED_BYTES) {
      sendJoined(length, target);
      length = 0;
    }
    if (message.length > JOINED_BYTES) {
      target.send(message, 0, message.length);
      continue;
    }
    joined ??= new Uint8Array(JOINED_BYTES);
    joined.set(message, length);
    length += message.length;
  }
  sendJoined(length, target);
}

function sendJoined(length: number, target: PushTarget): void {
  if (length === 0) return;
  // A backed-up link keeps its input, so give it a copy rather than the whole buffer.
  if (target.outputBytes > 0) target.send(joined!.slice(0, length), 0, length);
  else if (!target.send(joined!, 0, length)) joined = null;
}

/** What comes for a session from outside of its own turn, and is sent when no turn is under way. */
import { latin1 } from "../../base/bytes.ts";
import type { Reply } from "../../protocol/reply.ts";

const MINUS = 45;
const JOINED_BYTES = 1 << 16;

/** Where the messages of one session after another are joined for a write. */
let joined: Uint8Array | null = null;

export type PushTarget = {
  readonly outputBytes: number;
  /** True if the bytes may be used again at once. */
  send(bytes: Uint8Array, start: number, end: number): boolean;
  unblock(write: (reply: Reply) => void): void;
  /** The reply that is being written has messages in it. */
  carriesMessages(): void;
};

export class Pushes {
  /** They answer no request. All who get a message share its bytes, which never change. */
  messages: Uint8Array[] = [];
  /** The finished reply to the command that waited. It goes before the messages that it caused. */
  served: Uint8Array | null = null;

  sendTo(target: PushTarget): void {
    const { messages, served } = this;
    const hasMessages = messages.length > 0;
    if (hasMessages) this.messages = [];
    if (served === null) {
      if (hasMessages) sendAll(messages, target);
      return;
    }
    this.served = null;
    target.unblock((reply) => {
      if (served[0] === MINUS) reply.error(latin1(served, 1, served.length - 2));
      else reply.raw(served);
      if (!hasMessages) return;
      target.carriesMessages();
      for (const message of messages) reply.raw(message);
    });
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
  // A link that is behind keeps what it is given, which must not be a whole buffer for a few bytes.
  if (target.outputBytes > 0) target.send(joined!.slice(0, length), 0, length);
  else if (!target.send(joined!, 0, length)) joined = null;
}

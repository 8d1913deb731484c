/** What comes for a session from outside of its own turn, and is sent when no turn is under way. */
import { latin1 } from "../../base/bytes.ts";
import type { Reply } from "../../protocol/reply.ts";
import { Backlog } from "./backlog.ts";

const MINUS = 45;
const FIRST_BUFFER_BYTES = 1024;

export type PushTarget = {
  /** True if the bytes may be used again at once. */
  send(bytes: Uint8Array, start: number, end: number): boolean;
  unblock(write: (reply: Reply) => void): void;
};

export class Pushes {
  /** Bytes that answer no request. */
  readonly messages: Backlog = new Backlog(FIRST_BUFFER_BYTES);
  /** The finished reply to the command that waited. It goes before the messages that it caused. */
  served: Uint8Array | null = null;

  sendTo(target: PushTarget): void {
    const { messages, served } = this;
    const { length } = messages;
    const bytes = messages.take();
    if (served === null) {
      if (length > 0 && target.send(bytes, 0, length)) messages.reuse(bytes);
      return;
    }
    this.served = null;
    target.unblock((reply) => {
      if (served[0] === MINUS) reply.error(latin1(served, 1, served.length - 2));
      else reply.raw(served);
      reply.raw(bytes.subarray(0, length));
    });
  }
}

/** Output that reaches a session outside its own turn, and is sent between turns. */
import { latin1 } from "../../base/bytes.ts";
import type { Reply } from "../../protocol/reply.ts";

const MINUS = 45;
const JOINED_BYTES = 1 << 16;
/** A longer reply to a blocked command is not copied, since many clients may share it. */
const COPIED_BYTES = 1 << 14;

/** A buffer, shared by all sessions, for joining messages into one write. */
let joined: Uint8Array | null = null;
/** The last messages given to `piecesOf`, and its result, cached for their other recipients. */
let last: { readonly messages: readonly Uint8Array[]; readonly pieces: Uint8Array[] } | null = null;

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
  /** The finished reply to the blocked command, and the messages that came before it. */
  served: { readonly reply: Uint8Array; readonly earlier: readonly Uint8Array[] } | null = null;
  /** Messages are missing, so the client gets no later ones and is closed. */
  isLost = false;

  /** The messages that must follow the reply to a forwarded call. Null unless they wait. */
  later: Uint8Array[] | null = null;
  private laterBytes = 0;

  holdLater(): void {
    this.later ??= [];
  }

  /** Returns the bytes of all messages that wait. */
  addLater(message: Uint8Array): number {
    if (this.isLost) return 0;
    this.later!.push(message);
    this.laterBytes += message.length;
    return this.laterBytes;
  }

  takeLater(): Uint8Array[] {
    const later = this.later ?? [];
    this.later = null;
    this.laterBytes = 0;
    return later;
  }

  get isEmpty(): boolean {
    return this.messages.length === 0 && this.served === null && !this.isLost;
  }

  serve(reply: Uint8Array): void {
    this.served = { reply, earlier: this.messages.splice(0) };
  }

  /** Writes the queued messages into the reply. Call within the session's turn. */
  writeTo(reply: Reply, target: PushTarget): void {
    if (this.messages.length === 0 || this.isLost) return;
    target.carriesMessages();
    for (const message of this.messages) reply.raw(message);
    this.messages.length = 0;
  }

  sendTo(target: PushTarget): void {
    const { served } = this;
    this.served = null;
    if (this.isLost || served?.reply.length === 0) {
      target.closeOverLimit();
    } else if (served !== null) {
      sendAll(served.earlier, target);
      const bytes = served.reply;
      target.waits.endBlock((reply) => {
        if (bytes[0] === MINUS) reply.error(latin1(bytes, 1, bytes.length - 2));
        else if (bytes.length > COPIED_BYTES) reply.rawShared(bytes);
        else reply.raw(bytes);
      });
    }
    if (this.messages.length > 0) sendAll(this.messages.splice(0), target);
  }
}

function sendAll(messages: readonly Uint8Array[], target: PushTarget): void {
  let length = 0;
  for (const message of messages) length += message.length;
  if (length === 0) return;
  if (length <= JOINED_BYTES && target.outputBytes === 0) {
    joined ??= new Uint8Array(JOINED_BYTES);
    if (!target.send(join(messages, joined), 0, length)) joined = null;
    return;
  }
  // A link with pending output retains the buffers it is given, so `joined` cannot be used. Make
  // one copy for all recipients of the same messages.
  const isSame =
    last?.messages.length === messages.length &&
    last.messages.every((one, i) => one === messages[i]);
  if (!isSame) last = { messages, pieces: piecesOf(messages) };
  for (const piece of last!.pieces) target.send(piece, 0, piece.length);
}

/** Call once all sessions have sent their messages. */
export function forgetJoined(): void {
  last = null;
}

/** Leaves long messages as they are, and joins the others. */
function piecesOf(messages: readonly Uint8Array[]): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let from = 0, to = 0; from < messages.length; from = to) {
    let length = messages[to++]!.length;
    while (to < messages.length && length + messages[to]!.length <= JOINED_BYTES)
      length += messages[to++]!.length;
    const isAlone = to === from + 1;
    pieces.push(isAlone ? messages[from]! : join(messages.slice(from, to), new Uint8Array(length)));
  }
  return pieces;
}

function join(messages: readonly Uint8Array[], into: Uint8Array): Uint8Array {
  let at = 0;
  for (const message of messages) {
    into.set(message, at);
    at += message.length;
  }
  return into;
}

/**
 * Decodes the reply of a call, which is in RESP3, and whose long strings may still be in the heap.
 * The locks are released by then: nothing is made on the JavaScript heap while one is held.
 * An error reply is thrown as a StoreError; within an array, it is the StoreError itself.
 */

import { StoreError } from "../api/errors.ts";
import type { AnyCodec } from "../api/methods.ts";
import { AS_BUFFERS, AS_TEXT, integerOf, ReplyDecoder, stringOf } from "../api/reply-decoder.ts";
import { textOf } from "../api/text.ts";
import { BULK, ERROR, INTEGER, NO_REPLY, STATUS } from "../base/element-reader.ts";
import { BIG_ARGUMENT_BYTES } from "../limits.ts";
import type { Reply, SharedPiece } from "../protocol/reply.ts";
import type { HeapWork } from "./request.ts";

const CR = 13;

const NO_ARGUMENTS: readonly unknown[] = [];

class HeapDecoder extends ReplyDecoder {
  /** The pieces of the reply that are stored in the heap, and the index of the next one. */
  pieces: readonly SharedPiece[] = [];
  piece = 0;

  protected override bulk(skipped: number, asBuffers: boolean): string | Buffer | null {
    const { at, bytes, count, pieces } = this;
    if (this.piece === pieces.length) return super.bulk(skipped, asBuffers);
    const { before, end, source, start } = pieces[this.piece]!;
    const head = before - at;
    const tail = count - head - (end - start);
    // A piece further on than that belongs to a later string.
    if (tail < 0) return super.bulk(skipped, asBuffers);
    this.piece++;
    this.at = before + tail + 2;
    if (head + tail === 0) return stringOf(source, start + skipped, end, asBuffers);
    const whole = new Uint8Array(count);
    whole.set(bytes.subarray(at, before));
    whole.set(source.subarray(start, end), head);
    whole.set(bytes.subarray(before, before + tail), count - tail);
    return stringOf(whole, skipped, count, asBuffers);
  }
}

export class CallReader {
  private readonly reply: Reply;
  private readonly work: HeapWork;
  private readonly decoder = new HeapDecoder((text) => new StoreError(text));

  constructor(reply: Reply, work: HeapWork) {
    this.reply = reply;
    this.work = work;
  }

  /** Text, or null. */
  text(): string | null {
    const { reply } = this;
    const b = reply.buffer;
    if (b[0] !== BULK || reply.shared.length > 0) return this.value(false) as string | null;
    let at = 1;
    while (b[at] !== CR) at++;
    const text = textOf(b, at + 2, reply.length - 2);
    reply.length = 0;
    return text;
  }

  /** A copy of the bytes, or null. */
  buffer(): Buffer | null {
    return this.value(true) as Buffer | null;
  }

  integer(): number | bigint {
    const { reply } = this;
    if (reply.buffer[0] !== INTEGER) return this.value(false) as number | bigint;
    const end = reply.length - 2;
    reply.length = 0;
    return integerOf(reply.buffer, 1, end);
  }

  /** True for +OK, false for null. */
  isOk(): boolean {
    const { reply } = this;
    if (reply.buffer[0] !== STATUS) return this.value(false) !== null;
    reply.length = 0;
    return true;
  }

  /** The whole reply, with bytes for strings if `asBuffers`. */
  value(asBuffers: boolean): unknown {
    if (this.reply.buffer[0] === INTEGER) return this.integer();
    return this.read(asBuffers ? AS_BUFFERS : AS_TEXT, NO_ARGUMENTS);
  }

  /** The result of a typed method with these arguments. */
  read(read: AnyCodec["read"], args: readonly unknown[]): unknown {
    const { decoder, reply } = this;
    let value: unknown;
    try {
      value = (reply.buffer[0] === ERROR ? AS_TEXT : read)(this.opened(), args);
    } finally {
      decoder.open(NO_REPLY);
      // Releases the pinned blocks.
      if (reply.shared.length > 0) this.work(() => reply.truncate(-1));
      reply.length = 0;
    }
    if (value instanceof StoreError) throw value;
    return value;
  }

  /** Several replies, none with a piece in the heap. Strings are Buffers, errors are not thrown. */
  all(): unknown[] {
    const { reply } = this;
    const decoder = this.opened();
    const values: unknown[] = [];
    while (decoder.at < reply.length) values.push(decoder.value(true));
    decoder.open(NO_REPLY);
    if (reply.length > BIG_ARGUMENT_BYTES) reply.renew();
    reply.length = 0;
    return values;
  }

  private opened(): HeapDecoder {
    const { decoder, reply } = this;
    decoder.pieces = reply.shared;
    decoder.piece = 0;
    return decoder.open(reply.buffer);
  }
}

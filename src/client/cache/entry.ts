/** One read's request, which all callers that miss together share, and then its result. */
import { type Reading, type ReplyDecoder, stringOf } from "../../api/reply-decoder.ts";
import { latin1 } from "../../base/bytes.ts";
import { valueOf } from "../reply-values.ts";
import type { Oversight } from "../routing/oversight.ts";
import type { Expiry, Lease } from "./lease.ts";
import type { Moment } from "./moment.ts";

/** A shorter reply is kept as a binary string, which takes far less memory than a Buffer. */
const SHORT_BYTES = 4096;
const scratch: Buffer = Buffer.allocUnsafeSlow(SHORT_BYTES);

export type Named = { readonly name: string };

export class Entry {
  /** With `reading`, it tells the entries of one key apart. */
  readonly id: string;
  readonly reading: Reading;
  /** No later than its request was sent. */
  readonly sent: Moment;
  /** The table's rows of its further keys. It ends with any of those. */
  rows: readonly Named[] | null = null;
  /** That of the connection that has read it. */
  lease: Lease | null = null;
  /** "unknown" from the question on, and for good if the answer does not tell. */
  expiry: Expiry | "unasked" | "unknown" = "unasked";
  /** What its result takes. */
  bytes = 0;
  /** Null once it has ended. */
  request: Promise<unknown> | null = null;
  /** A result that no caller can change. For any other, each caller decodes `#reply`. */
  #value: unknown = undefined;
  #reply: string | Buffer | null = null;
  /** Null if the first caller has no signal, and so stays. */
  #controller: AbortController | null = null;
  #callers = 0;

  constructor(id: string, reading: Reading, sent: Moment) {
    this.id = id;
    this.reading = reading;
    this.sent = sent;
  }

  get hasResult(): boolean {
    return this.#value !== undefined || this.#reply !== null;
  }

  /** Sends the request. It is aborted only once all of its callers have. */
  start(
    first: Oversight | undefined,
    send: (own?: Oversight) => Promise<unknown>,
  ): Promise<unknown> {
    if (first?.signal !== undefined) this.#controller = new AbortController();
    this.#count(first);
    const own = first?.withSignal(this.#controller?.signal);
    // The error of an abort names only a write.
    return (this.request = own?.run("", () => send(own)) ?? send());
  }

  join(caller: Oversight | undefined): Promise<unknown> {
    this.#count(caller);
    return this.request!.then(() => this.result());
  }

  #count(caller: Oversight | undefined): void {
    this.#callers++;
    caller?.add({
      abort: (reason) => {
        if (--this.#callers === 0) this.#controller?.abort(reason);
        return false;
      },
    });
  }

  /** Keeps the reply, and returns the first caller's result. */
  take(decoder: ReplyDecoder): unknown {
    const { at, bytes } = decoder;
    const value = this.reading(decoder);
    if (value === null || (typeof value !== "object" && value !== undefined)) {
      this.#value = value;
      // One character beyond Latin-1 makes V8 take two bytes for each.
      this.bytes = typeof value === "string" ? 2 * value.length : 0;
    } else {
      const end = decoder.at;
      this.bytes = end - at;
      this.#reply =
        this.bytes > SHORT_BYTES ? stringOf(bytes, at, end, true) : latin1(bytes, at, end);
    }
    this.request = this.#controller = null;
    return value;
  }

  result(): unknown {
    return this.#reply === null ? this.#value : this.decode(this.reading);
  }

  /** Only for a result that is an object. */
  decode(reading: Reading): unknown {
    const reply = this.#reply!;
    if (typeof reply !== "string") return valueOf(reply, 0, reading, reply.length);
    return valueOf(scratch, 0, reading, scratch.write(reply, "latin1"));
  }
}

/** What a session has received and not run yet. */
import { Args } from "../../base/args.ts";
import { BIG_ARGUMENT_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { Parser } from "../../protocol/parser.ts";
import { Backlog } from "./backlog.ts";

export class SessionInput {
  readonly parser: Parser;
  /** Bytes that were read while nothing could be run. */
  readonly backlog: Backlog = new Backlog(BIG_ARGUMENT_BYTES);
  /** The parser holds a whole request, which could not be run. */
  hasRequest = false;

  constructor(heap: Heap) {
    this.parser = new Parser(heap, new Args());
  }

  get isEmpty(): boolean {
    return !this.hasRequest && this.backlog.length === 0;
  }

  /** Bytes allocated for input. */
  get capacity(): number {
    return this.parser.capacity + this.backlog.capacity;
  }

  /** Bytes not yet parsed into arguments. */
  get unparsed(): number {
    return this.backlog.length + this.parser.unparsed;
  }

  release(): void {
    this.hasRequest = false;
    this.parser.release();
    this.backlog.take();
  }
}

/** The input that a session has received and not run yet. */
import { Args } from "../../base/args.ts";
import type { Heap } from "../../memory/heap.ts";
import { Parser } from "../../protocol/parser.ts";
import { Backlog } from "./backlog.ts";

export class SessionInput {
  readonly parser: Parser;
  /** Bytes that were read while nothing could be run. */
  readonly backlog: Backlog = new Backlog();
  /** The parser holds a whole request, which could not be run. */
  hasRequest = false;
  /**
   * The bytes that HTTP holds for the current request: its body, and the replies that wait for the
   * rest.
   */
  httpBytes = 0;

  constructor(heap: Heap) {
    this.parser = new Parser(heap, new Args());
  }

  get isEmpty(): boolean {
    return !this.hasRequest && this.backlog.length === 0;
  }

  /** Bytes allocated for input. */
  get capacity(): number {
    return this.parser.capacity + this.backlog.capacity + this.httpBytes;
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

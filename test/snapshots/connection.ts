/** A connection to a simulated server that carries any bytes, as one character each. */
import type { SimServer } from "../../sim/nodes/server.ts";
import type { LinkHandler } from "../../src/env/env.ts";
import { TakingLink } from "../../src/env/test-link.ts";
import { requestText } from "../../src/protocol/test-request.ts";
import { FrameReader, type Reply } from "../support/resp-parser.ts";

export type Words = readonly (string | number)[];

export class Connection extends TakingLink {
  readonly replies: Reply[] = [];
  private readonly reader = new FrameReader();
  private readonly session: LinkHandler;

  constructor(server: SimServer, thread: number) {
    super();
    this.session = server.node!.servers[thread]!.connect(this, -1, false)!;
  }

  send(words: Words): void {
    const bytes = new Uint8Array(Buffer.from(requestText(words.map(String)), "latin1"));
    this.session.onData(bytes, bytes.length);
  }

  override write(source: Uint8Array, start: number, end: number): boolean {
    this.reader.push(Buffer.from(source.subarray(start, end)));
    for (let frame = this.reader.next(); frame !== undefined; frame = this.reader.next())
      this.replies.push(frame.reply);
    return true;
  }

  close(): void {
    this.session.onClose();
  }
}

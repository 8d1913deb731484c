/**
 * Writes by a writable replica's own clients. Its log must match the primary's stream byte for
 * byte, so these ring entries go only to the append-only file, between the stream's commands.
 */
import { requestBytes } from "../../protocol/request.ts";
import { RequestText } from "../../protocol/request-text.ts";
import { MORE, type RingReader } from "./ring.ts";

export class OwnWrites {
  private readonly file: (commands: Uint8Array) => void;
  private readonly text: RequestText = new RequestText();
  private readonly selects: Uint8Array[] = [];
  /** Bytes of `text` up to the end of the last whole entry. */
  private wholeBytes = 0;

  /** `file` receives the commands, which may leave any database selected. */
  constructor(file: (commands: Uint8Array) => void) {
    this.file = file;
  }

  /** Takes the piece that was read last. */
  add({ database, end, flags, source, start }: RingReader): void {
    const { selects, text } = this;
    selects[database] ??= requestBytes(["SELECT", String(database)]);
    if (text.length === this.wholeBytes) text.raw(selects[database]);
    text.raw(source.subarray(start, end));
    if ((flags & MORE) === 0) this.wholeBytes = text.length;
  }

  /** Gives the file all whole entries. */
  flush(): void {
    const { text, wholeBytes } = this;
    if (wholeBytes === 0) return;
    const commands = text.bytes.slice(0, wholeBytes);
    text.dropFirst(wholeBytes);
    this.wholeBytes = 0;
    this.file(commands);
  }
}

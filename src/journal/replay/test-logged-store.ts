/** For tests: a store that keeps its log, and the replay of such a log. */
import { assert } from "../../base/assert.ts";
import { latin1 } from "../../base/bytes.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { JournalWriter } from "../log/journal-writer.ts";
import { Merge } from "../log/merge.ts";
import { OwnWrites } from "../log/own-writes.ts";
import { makeRing, RingReader, RingWriter } from "../log/ring.ts";
import { StreamLog } from "../log/stream-log.ts";

/** A store with a journal, and all that it has told so far. */
export class LoggedStore extends TestStore {
  readonly log: StreamLog = new StreamLog(0);
  private readonly merge: Merge;
  private readonly reader: RingReader;
  private readonly writer: RingWriter;

  constructor() {
    super({ commands: COMMANDS, shards: 4 });
    // A small one, so that entries often wait for room.
    const ring = makeRing(1 << 14);
    const writer = new RingWriter(ring, 0);
    this.writer = writer;
    this.reader = new RingReader(ring);
    this.merge = new Merge(this.reader, this.log, new OwnWrites(() => {}));
    const host = {
      guard: { isOn: false, dropsMessages: false },
      wake: () => {},
      isFull: () => this.drain(),
      holds: () => true,
      applied: () => {},
      flushed: () => {},
    };
    this.store.effects = new JournalWriter(this.store, writer, this.commands, host);
    this.log.backlogBytes = Number.POSITIVE_INFINITY;
  }

  private drain(): void {
    do {
      this.merge.take(Number.POSITIVE_INFINITY, true);
      this.reader.release();
    } while (!this.writer.flush());
  }

  /** The requests after an offset of the log. */
  takeLog(from: number): string[][] {
    this.drain();
    this.drain();
    const chunks: string[] = [];
    const reader = {
      offset: from,
      mustHaveAll: false,
      take(source: Uint8Array, start: number, end: number): number {
        chunks.push(latin1(source, start, end));
        return end - start;
      },
      lost: () => assert(false, "the log is gone"),
    };
    this.log.feed(reader);
    return requestsOf(chunks.join(""));
  }
}

function requestsOf(text: string): string[][] {
  const requests: string[][] = [];
  let at = 0;
  const line = (): string => {
    const end = text.indexOf("\r\n", at);
    const found = text.slice(at + 1, end);
    at = end + 2;
    return found;
  };
  while (at < text.length) {
    assert(text[at] === "*", "the log has no request here");
    const words = Array.from({ length: Number(line()) }, () => {
      const length = Number(line());
      at += length + 2;
      return text.slice(at - length - 2, at - 2);
    });
    requests.push(words);
  }
  return requests;
}

/** Runs the log of one store on another, where nothing is past its time meanwhile. */
export function replay(requests: readonly string[][], to: TestStore): void {
  to.store.setApplying(true);
  for (const words of requests) {
    const [name = ""] = words;
    if (name === "MULTI" || name === "EXEC") continue;
    if (name === "SELECT") {
      to.select(Number(words[1]));
      continue;
    }
    const reply = to.call(...words);
    assert(!reply.startsWith("-"), `${JSON.stringify(words)}: ${reply}`);
  }
  to.store.setApplying(false);
}

/** The keys of a slot migration, on the thread that keeps the journal. The main thread leads it. */
import type { Place } from "../../env/network.ts";
import type { FileParts } from "../../journal/file-parts.ts";
import { H_FLUSHES } from "../../memory/layout.ts";
import type { Answerer, Topic } from "../../server/threads/asks.ts";
import type { SlotRange } from "../../topology/slot-ranges.ts";
import type { Copies } from "./copies.ts";
import type { Position } from "./filter.ts";
import type { FilteredReplica } from "./filtered-replica.ts";

export type ImportOrder =
  /** Answered when the copy is whole. */
  | {
      readonly kind: "copy";
      readonly place: Place;
      readonly ranges: readonly SlotRange[];
      readonly name: string;
    }
  /** Answered when this server, its file and its replicas have the source's log up to here. */
  | {
      readonly kind: "reach";
      readonly id: string;
      readonly offset: number;
      readonly isLast: boolean;
    }
  | { readonly kind: "stop" };

/** One order at a time, except "stop". The answer is what went wrong, or null. */
export const IMPORT: Topic<ImportOrder, string | null> = { name: "import" };
/** To the source: see `Copies.here`. */
export const HERE: Topic<null, Position> = { name: "here" };

export class SlotImport {
  private readonly parts: FileParts;
  private readonly copies: Copies;
  private readonly secure: (done: () => void) => void;
  private replica: FilteredReplica | null = null;
  private answer: ((problem: string | null) => void) | null = null;
  private flushes = 0;

  /** `secure` calls back when the file and the replicas have all that was changed here. */
  constructor(parts: FileParts, copies: Copies, secure: (done: () => void) => void) {
    this.parts = parts;
    this.copies = copies;
    this.secure = secure;
  }

  serve(answerer: Answerer): void {
    answerer.on(HERE, (_, answer) => this.copies.here(answer));
    answerer.on(IMPORT, (order, answer) => {
      this.parts.context.controlLog.take();
      this.end("the import was stopped");
      if (order.kind === "stop") {
        if (this.replica === null) answer(null);
        else this.replica.stop(() => answer(null));
        return;
      }
      this.answer = answer;
      if (order.kind === "copy") this.copy(order);
      else this.reach(this.replica!, order);
    });
  }

  private end(problem: string | null): void {
    const { answer } = this;
    this.answer = null;
    answer?.(problem);
  }

  private copy({ name, place, ranges }: ImportOrder & { kind: "copy" }): void {
    this.flushes = Atomics.load(this.parts.context.store.control, H_FLUSHES);
    // With a whole copy, a lost link goes on by itself.
    const changed = (): void => {
      if (replica.position === null && replica.problem !== "") this.end(replica.problem);
    };
    const filter = { kind: "slots", ranges } as const;
    const replica = this.copies.follow({ place, filter, name, from: null, changed });
    this.replica = replica;
    replica.whenAt(0, () => this.end(null));
  }

  private reach(replica: FilteredReplica, order: ImportOrder & { kind: "reach" }): void {
    const { afterInFlightWrites, context } = this.parts;
    const { answer } = this;
    const check = (): void => {
      if (this.answer !== answer) return;
      const isFlushed = Atomics.load(context.store.control, H_FLUSHES) !== this.flushes;
      if (isFlushed) this.end("this node was flushed");
      // The last snapshot has begun without the keys.
      else if (context.isFrozen) this.end("this node is shutting down");
      else this.end(replica.position?.id === order.id ? null : "the source's data was replaced");
    };
    replica.whenAt(order.offset, () => {
      // The barrier waits for a FLUSHALL that began before the hand-over.
      if (order.isLast) replica.stop(() => this.secure(() => afterInFlightWrites(check)));
      else this.secure(check);
    });
  }
}

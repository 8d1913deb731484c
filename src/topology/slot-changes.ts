/**
 * The SETSLOT commands that serving threads run without the main thread. During a reshard, main
 * lends them the log of nodes.conf between its steps. A thread appends a line there, keeps a copy
 * here, and sets the slot's row. Main recalls the loan before its next step, and adopts the copies.
 *
 *   1. While the loan lasts, main changes nothing, and the threads have its rows.
 *   2. So the log has the changes in their order, and main's next record includes them all.
 *
 * A line is `<tag> <slot> <verb> <node ID>`. The tag ties it to the record before it.
 */
import { assert } from "../base/assert.ts";
import { latin1, writeLatin1 } from "../base/bytes.ts";
import type { Descriptors } from "../env/files/descriptors.ts";
import { SLOTS } from "../limits.ts";
import type { Waiting } from "../memory/lock.ts";

export type SlotChange = {
  readonly slot: number;
  readonly verb: "migrating" | "importing" | "node";
  readonly id: string;
};

export type Loan = {
  readonly descriptor: number;
  readonly tag: number;
  /** How many of its slots this node may give away. */
  readonly givable: number;
  /** An imported slot needs no new epoch. */
  readonly mayClaim: boolean;
};

const [STATE, SERIAL, DESCRIPTOR, TAG, GIVABLE, MAY_CLAIM, END] = [0, 1, 2, 3, 4, 5, 6];
/** Of STATE. FAILED: a write has failed, and may have left part of a line in the log. */
const [RECALLED, LENT, IN_USE, FAILED] = [0, 1, 2, 3];
const HEAD_BYTES = 32;
const LINE_BYTES_MAX = 80;
/** Room for more lines than a reshard writes between two ticks. */
export const SLOT_CHANGES_BYTES: number = 1 << 15;

const LINE = /(\d+) (\d+) (migrating|importing|node) ([a-z0-9]{40})\n/g;

/** The whole lines with this tag. */
export function parseSlotChanges(text: string, tag: number): SlotChange[] {
  return [...text.matchAll(LINE)]
    .filter((found) => Number(found[1]) === tag && Number(found[2]) < SLOTS)
    .map(([, , slot, verb, id]) => ({ slot: Number(slot), verb, id }) as SlotChange);
}

export class SlotChanges {
  private readonly words: Int32Array;
  private readonly lines: Uint8Array;

  constructor(buffer: SharedArrayBuffer) {
    this.words = new Int32Array(buffer, 0, HEAD_BYTES / 4);
    this.lines = new Uint8Array(buffer, HEAD_BYTES);
  }

  get isRecalled(): boolean {
    return Atomics.load(this.words, STATE) === RECALLED;
  }

  /** On the main thread. */
  lend({ descriptor, givable, mayClaim, tag }: Loan): void {
    const { words } = this;
    assert(this.isRecalled, "the log is lent twice");
    words[SERIAL]!++;
    words.set([descriptor, tag, givable, Number(mayClaim), 0], DESCRIPTOR);
    Atomics.store(words, STATE, LENT);
  }

  /** On the main thread, which may have to wait for one write to the log. */
  recall(waiting: Waiting): { readonly changes: SlotChange[]; readonly hasFailed: boolean } {
    const { lines, words } = this;
    while (Atomics.compareExchange(words, STATE, LENT, RECALLED) === IN_USE)
      waiting.wait(words, STATE, IN_USE, Number.POSITIVE_INFINITY);
    const hasFailed = Atomics.exchange(words, STATE, RECALLED) === FAILED;
    const changes = parseSlotChanges(latin1(lines, 0, words[END]!), words[TAG]!);
    words[END] = 0;
    return { changes, hasFailed };
  }

  /** Calls `run` if the log is lent and no other thread uses it. Only `run` may use what follows. */
  use(run: () => void): void {
    const { words } = this;
    if (Atomics.compareExchange(words, STATE, LENT, IN_USE) !== LENT) return;
    run();
    Atomics.compareExchange(words, STATE, IN_USE, LENT);
    Atomics.notify(words, STATE);
  }

  /** Differs from one loan to the next. */
  get serial(): number {
    return this.words[SERIAL]!;
  }

  get descriptor(): number {
    return this.words[DESCRIPTOR]!;
  }

  get mayClaim(): boolean {
    return this.words[MAY_CLAIM] !== 0;
  }

  /** Counts a slot that is given away. False if the loan allows no more. */
  takeGivable(): boolean {
    return this.words[GIVABLE]!-- > 0;
  }

  /** True once the change would survive a crash of the process. */
  append({ id, slot, verb }: SlotChange, descriptors: Descriptors): boolean {
    const { lines, words } = this;
    const start = words[END]!;
    if (start + LINE_BYTES_MAX > lines.length) return false;
    const end = writeLatin1(lines, start, `${words[TAG]} ${slot} ${verb} ${id}\n`);
    if (descriptors.append(this.descriptor, lines, start, end) !== null) {
      Atomics.store(words, STATE, FAILED);
      return false;
    }
    words[END] = end;
    return true;
  }
}

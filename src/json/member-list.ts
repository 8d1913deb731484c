import type { ByteRange } from "../base/byte-range.ts";
import { OPEN_OBJECT } from "./characters.ts";
import { countAt, membersAt, valueAt } from "./read.ts";
import { TextBuffer } from "./text-buffer.ts";
import { ITEM_COST, type WorkBudget } from "./work-budget.ts";

type Member = { readonly name: string; value: ByteRange };

/** An object that is being changed. Names are JSON text. */
export class MemberList {
  readonly members: Member[] = [];
  readonly #places = new Map<string, number>();

  /** Anything but an object gives an empty list. */
  constructor(value: ByteRange | undefined, budget: WorkBudget) {
    if (value === undefined || value.source[value.start] !== OPEN_OBJECT) return;
    budget.spend(value.end - value.start + 2 * ITEM_COST * countAt(value, value.start));
    for (const [name, at] of membersAt(value, value.start)) this.set(name, valueAt(value, at));
  }

  get(name: string): ByteRange | undefined {
    const place = this.#places.get(name);
    return place === undefined ? undefined : this.members[place]!.value;
  }

  set(name: string, value: ByteRange): void {
    const place = this.#places.get(name) ?? this.members.length;
    this.members[place] = { name, value };
    this.#places.set(name, place);
  }

  /** Redis: the last member takes the place of the removed one. */
  remove(name: string): void {
    const place = this.#places.get(name);
    if (place === undefined) return;
    const last = this.members.at(-1)!;
    this.members[place] = last;
    this.#places.set(last.name, place);
    this.members.pop();
    this.#places.delete(name);
  }

  text(): ByteRange {
    const output = new TextBuffer(16 * this.members.length);
    output.add("{");
    for (const { name, value } of this.members) {
      output.add(`${output.end > 1 ? "," : ""}${name}:`);
      output.copy(value.source, value.start, value.end);
    }
    output.add("}");
    return output;
  }
}

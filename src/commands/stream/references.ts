/**
 * Policies for consumer groups' references to an entry that is deleted. KEEPREF leaves it in their
 * pending lists, DELREF removes it from them, and ACKED deletes only what no group needs.
 *
 * Changes propagate as XACK and XDEL, which every replica and every version of Redis knows.
 */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { ID_CHARS_MAX, StreamId } from "../../structures/stream-id.ts";
import { type Argument, available, oneOf, opt, token } from "../core/grammar.ts";
import { deleteEntry, StreamEntries } from "./entries.ts";
import { eachNamed, V_DELIVERED } from "./groups.ts";
import { findPending, removePending } from "./pending-entries.ts";
import { readId, V_MAX_DELETED, writeId } from "./value.ts";

const POLICIES = ["KEEPREF", "DELREF", "ACKED"] as const;
export type Policy = (typeof POLICIES)[number];

export const POLICY: Argument = opt(
  available({ redis: "8.2" }, oneOf("condition", ...POLICIES.map((name) => token(name)))),
);

const known = new StreamId();
const entries = new StreamEntries();
const idText = new Uint8Array(ID_CHARS_MAX);

export function policyAt(args: Args, i: number): Policy | undefined {
  for (const name of POLICIES) if (args.is(i, name)) return name;
  return undefined;
}

/** The stream of the key in argument 1, with its groups. */
export class References {
  readonly #db: Database;
  readonly #args: Args;
  readonly #head: number;
  readonly #shard: number;
  #listed: number[] | null = null;
  /** Entries that were acknowledged. */
  acknowledged = 0;

  constructor(db: Database, args: Args, head: number) {
    this.#db = db;
    this.#args = args;
    this.#head = head;
    this.#shard = db.store.shardOf(args.slot[1]!);
  }

  /** The groups' elements, listed lazily so that KEEPREF's cost does not grow with their number. */
  get #groups(): readonly number[] {
    if (this.#listed !== null) return this.#listed;
    const listed: number[] = [];
    eachNamed(this.#db, this.#head, (element) => listed.push(element));
    this.#listed = listed;
    return listed;
  }

  /** Lowers `id` to the last entry that all groups have read. */
  limitToRead(id: StreamId): void {
    const { elements, heap } = this.#db.store;
    for (const element of this.#groups) {
      readId(heap, elements.pointerOf(element), V_DELIVERED, known);
      if (known.compare(id) < 0) id.copy(known);
    }
  }

  /** Applies a policy to an entry. False if the entry must stay. */
  release(policy: Policy, id: StreamId): boolean {
    if (policy === "ACKED") return !this.#groups.some((element) => this.#needs(element, id));
    if (policy === "DELREF") for (const element of this.#groups) this.acknowledge(element, id);
    return true;
  }

  /** The group has not read the entry yet, or has not acknowledged it. */
  #needs(element: number, id: StreamId): boolean {
    const { elements, heap } = this.#db.store;
    const group = elements.pointerOf(element);
    readId(heap, group, V_DELIVERED, known);
    return id.compare(known) > 0 || findPending(this.#db, group, id) !== 0;
  }

  /** False if the entry was not pending in the group. */
  acknowledge(element: number, id: StreamId): boolean {
    const db = this.#db;
    const { effects, elements } = db.store;
    const group = elements.pointerOf(element);
    const pending = findPending(db, group, id);
    if (pending === 0) return false;
    removePending(db, this.#shard, this.#head, group, pending);
    this.acknowledged++;
    if (effects === null) return true;
    const words = effects.command("XACK", 4);
    const name = elements.nameAt(element);
    words.word(this.#args.source(1), this.#args.start[1]!, this.#args.end[1]!);
    words.word(elements.bytesOf(element), name, name + elements.nameLength(element));
    words.word(idText, 0, id.format(idText, 0));
    return true;
  }

  has(id: StreamId): boolean {
    entries.begin(this.#db, this.#head, id, id);
    return entries.next();
  }

  /** Like XDEL of one ID, but the caller updates the first ID. False if there is no such entry. */
  delete(id: StreamId): boolean {
    if (!deleteById(this.#db, this.#shard, this.#head, id)) return false;
    const words = this.#db.store.effects?.command("XDEL", 3);
    words?.word(this.#args.source(1), this.#args.start[1]!, this.#args.end[1]!);
    words?.word(idText, 0, id.format(idText, 0));
    return true;
  }
}

/** Deletes an entry and records the gap. False if there is no such entry. */
export function deleteById(db: Database, shard: number, head: number, id: StreamId): boolean {
  const { heap } = db.store;
  entries.begin(db, head, id, id);
  if (!entries.next()) return false;
  deleteEntry(db, shard, head, entries);
  readId(heap, head, V_MAX_DELETED, known);
  if (id.compare(known) > 0) writeId(heap, head, V_MAX_DELETED, id);
  return true;
}

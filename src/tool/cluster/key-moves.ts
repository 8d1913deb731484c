/** Moves slots key by key, with SETSLOT and MIGRATE. Every server can do that. */
import { parseAddress } from "../../client/addresses.ts";
import type { Member } from "../../client/cluster-view.ts";
import type { Request } from "../../client/peers.ts";
import { bytesOf, itemsOf, numberOf } from "../../client/reply-values.ts";
import { realTime, unixMs } from "../../env/real-time.ts";
import { type Context, ORDER_PATIENCE_MS, order } from "./job.ts";
import { countKeys } from "./slot-loads.ts";

/** Called after each MIGRATE. It may wait, to keep to a rate. */
export type Copied = (slot: number, keys: number, pauseMs: number) => Promise<void>;

/** MIGRATE holds up the source's clients, so batches grow and shrink towards this time. */
const PAUSE_AIM_MS = 5;
const BATCH_MIN = 4;
const BATCH_MAX = 1024;
/** A primary that has lost its last slot may turn into a replica before it is told. */
export const TURNED_REPLICA: RegExp = /only with (masters|primaries)|^LOADING|^UNBLOCKED/;

export function setSlots(slots: readonly number[], ...words: string[]): Request[] {
  return slots.map((slot) => ["CLUSTER", "SETSLOT", slot, ...words]);
}

export class KeyMover {
  readonly #context: Context;
  readonly #from: Member;
  readonly #to: Member;
  readonly #copied: Copied | undefined;
  #batch = BATCH_MIN;

  constructor(context: Context, from: Member, to: Member, copied?: Copied) {
    this.#context = context;
    this.#from = from;
    this.#to = to;
    this.#copied = copied;
  }

  /** Moves slots that the source owns. It also finishes a move that was cut off. */
  async move(slots: readonly number[]): Promise<void> {
    const [context, from, to] = [this.#context, this.#from, this.#to];
    context.openSlots = slots;
    await order(context, to, setSlots(slots, "IMPORTING", from.id));
    await order(context, from, setSlots(slots, "MIGRATING", to.id));
    await this.#drain(slots, to);
    // The target goes first: its new epoch settles the matter even if nothing else is sent.
    await order(context, to, setSlots(slots, "NODE", to.id));
    await order(context, from, setSlots(slots, "NODE", to.id), TURNED_REPLICA);
    context.openSlots = [];
  }

  /** Brings stray keys to the target, which owns their slots. */
  async gather(slots: readonly number[]): Promise<void> {
    // A node lets clients reach the keys of a foreign slot only while it imports that slot.
    await order(this.#context, this.#from, setSlots(slots, "IMPORTING", this.#to.id));
    await this.#drain(slots, this.#from);
    await order(this.#context, this.#from, setSlots(slots, "STABLE"));
  }

  /** Saves stray keys and deletes them. The target, which owns their slots, stays as it is. */
  async setAside(slots: readonly number[]): Promise<void> {
    const [context, from] = [this.#context, this.#from];
    await order(context, from, setSlots(slots, "IMPORTING", this.#to.id));
    for (const slot of slots) {
      for (let keys = await this.#list(slot); keys.length > 0; keys = await this.#list(slot)) {
        for (const key of keys) {
          await this.#rescue(key, from);
          await order(context, from, [["ASKING"], ["UNLINK", key]]);
        }
      }
    }
    await order(context, from, setSlots(slots, "STABLE"));
  }

  /** The next batch of the source's keys. */
  async #list(slot: number): Promise<Buffer[]> {
    const listing = ["CLUSTER", "GETKEYSINSLOT", slot, this.#batch];
    return itemsOf((await order(this.#context, this.#from, [listing]))[0]).map(bytesOf);
  }

  /** `loser` is the end that does not own the slots: where both have a key, its copy goes. */
  async #drain(slots: readonly number[], loser: Member): Promise<void> {
    const counts = await countKeys(this.#context.peers, this.#from, slots);
    for (const slot of slots.filter((_, i) => counts[i]! > 0)) {
      for (;;) {
        const keys = await this.#list(slot);
        if (keys.length === 0) break;
        const beganMs = realTime.nowMs();
        const isClean = await this.#migrate(keys);
        const pauseMs = realTime.nowMs() - beganMs;
        if (!isClean) for (const key of keys) await this.#settleTwin(key, loser);
        if (pauseMs > PAUSE_AIM_MS) this.#batch = Math.max(BATCH_MIN, this.#batch / 2);
        else if (keys.length === this.#batch) this.#batch = Math.min(BATCH_MAX, this.#batch * 2);
        await this.#copied?.(slot, keys.length, pauseMs);
      }
    }
  }

  /** Returns false if the target has one of the keys already. */
  async #migrate(keys: readonly Buffer[], ...options: string[]): Promise<boolean> {
    const { username, password = "" } = this.#context.peers.access;
    if (username) options.push("AUTH2", username, password);
    else if (password) options.push("AUTH", password);
    const { host, port } = parseAddress(this.#to.address);
    const request = [
      "MIGRATE",
      host,
      port,
      "",
      0,
      ORDER_PATIENCE_MS / 2,
      ...options,
      "KEYS",
      ...keys,
    ];
    return (await order(this.#context, this.#from, [request], /BUSYKEY/))[0]!.mark !== "-";
  }

  async #settleTwin(key: Buffer, loser: Member): Promise<void> {
    if (await this.#migrate([key])) return;
    await this.#rescue(key, loser);
    if (loser === this.#to) await this.#migrate([key], "REPLACE");
    else await order(this.#context, loser, [["ASKING"], ["UNLINK", key]]);
  }

  async #rescue(key: Buffer, node: Member): Promise<void> {
    const reads = [["ASKING"], ["DUMP", key], ["ASKING"], ["PTTL", key]];
    const [, dump, , ttl] = await order(this.#context, node, reads);
    const expiryMs = numberOf(ttl) >= 0 ? unixMs() + numberOf(ttl) : 0;
    if (dump!.mark !== "nil") this.#context.rescue({ key, dump: bytesOf(dump), expiryMs });
  }
}

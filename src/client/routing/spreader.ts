/** Sends a command that concerns several slots or nodes to each, and merges the replies. */
import type { PreparedCall } from "../../api/methods.ts";
import { AS_BUFFERS, AS_TEXT, type Reading } from "../../api/reply-decoder.ts";
import { upperText } from "../../base/bytes.ts";
import { ReplyError } from "../client-errors.ts";
import type { Word } from "../connection.ts";
import type { Request } from "../peers.ts";
import { slotOf } from "./directory.ts";
import type { Oversight } from "./oversight.ts";
import type { Router } from "./router.ts";
import type { SendHost, Sending } from "./sending.ts";
import type { Traits } from "./server-traits.ts";

/** Primaries, each with one of its slots. */
type Holders = [address: string, slot: number][];

type Merge = (values: unknown[]) => unknown;

const total: Merge = (values) => (values as number[]).reduce((a, b) => a + b, 0);
const SPLIT = new Set(["del", "unlink", "exists", "touch", "mget"]);
/** A member reads any key from its own copy, but deletes only those that it writes. */
const SPLIT_BY_WRITER = new Set(["del", "unlink"]);
const EVERYWHERE = new Map<string, Merge>([
  ["dbsize", total],
  ["keys", (values) => values.flat()],
  ["flushall", ([ok]) => ok],
  ["flushdb", ([ok]) => ok],
  [
    "randomkey",
    (values) => {
      const keys = values.filter((key) => key !== null) as Buffer[];
      // The keys are random, and so is the sum of their slots.
      return keys[(total(keys.map(slotOf)) as number) % keys.length] ?? null;
    },
  ],
]);

/** The commands that may go to several nodes, as typed methods spell them. */
const SPREAD = new Set<Word>([...SPLIT, ...EVERYWHERE.keys(), "scan"].map(upperText));

export class Spreader {
  readonly #sender: SendHost;
  readonly #router: Router;
  readonly #traits: Traits;

  constructor(sender: SendHost, traits: Traits) {
    this.#sender = sender;
    this.#router = sender.router;
    this.#traits = traits;
  }

  /** Sends a typed method's command wherever it must go. */
  spread(call: PreparedCall, oversight?: Oversight): Promise<unknown> {
    const { words } = call;
    if (SPREAD.has(words[0]!)) return this.#spread(call, { oversight });
    return this.#sender.sendTyped(words, call.read, oversight && { oversight });
  }

  #spread(call: PreparedCall, how: Sending): Promise<unknown> {
    const { words } = call;
    const { name } = this.#traits.commands.of(words);
    if (!SPLIT.has(name)) return this.#gather(call, () => this.#askAll(words, name, how));
    const byWriter = SPLIT_BY_WRITER.has(name) && this.#router.directory.scopes.length > 0;
    if (!byWriter && !this.#router.directory.isCluster)
      return this.#sender.sendTyped(words, call.read, how);
    const slot = slotOf(words[1] ?? "");
    const isWhole = (): boolean =>
      !byWriter &&
      (this.#traits.takesCrossSlot || words.every((key, i) => i < 2 || slotOf(key) === slot));
    if (
      words.length <= 2 ||
      (isWhole() && !(this.#traits.hasOwners && this.#traits.takesCrossSlot))
    )
      return this.#sender.sendTyped(words, call.read, { isWhole: true, oversight: how.oversight });
    const reading = call.asBuffers ? AS_BUFFERS : AS_TEXT;
    const send = (): Promise<unknown> =>
      isWhole()
        ? this.#sender.sendTyped(words, reading, how)
        : this.#split(words, name, byWriter, reading, how);
    return this.#gather(call, () => this.#sender.despiteChange(send));
  }

  /** Decodes a reply that is put together from several. */
  #gather(call: PreparedCall, send: () => Promise<unknown>): Promise<unknown> {
    return this.#router.admit(call.words, send).then((reply) => call.decode(reply));
  }

  async #askAll(words: Request, name: string, how: Sending): Promise<unknown> {
    if (name === "scan") return this.#scan(words, how);
    const replies = await this.#sendToEach(words, how, () => this.#keyHolders());
    return EVERYWHERE.get(name)!([...replies.values()]);
  }

  /** Sends any command to every primary, and returns their replies by address. */
  async sendToAll(words: Request, how: Sending): Promise<Map<string, unknown>> {
    const { directory, peers } = this.#router;
    // If two shards have become one, a command for both would run twice.
    if (directory.isCluster) await directory.confirm(peers);
    return this.#sendToEach(words, how, () => [...directory.primaries()], directory.isCluster);
  }

  /**
   * Sends to the known primaries at once, which keeps the order of calls. Primaries that the
   * directory learns of meanwhile get the command afterwards.
   */
  async #sendToEach(
    words: Request,
    how: Sending,
    holders: () => Holders,
    isConfirmed = false,
  ): Promise<Map<string, unknown>> {
    const { directory, peers } = this.#router;
    const replies = new Map<string, unknown>();
    const sendTo = async ([address, slot]: Holders[number]): Promise<[string, unknown]> => {
      if (replies.has(address)) return [address, replies.get(address)];
      let actual = address;
      const reply = await this.#sender.send([words], AS_BUFFERS, {
        ...how,
        slot,
        answeredBy: (by) => (actual = by),
      });
      replies.set(actual, reply);
      return [actual, reply];
    };
    if (!isConfirmed) {
      const known = directory.primaries().size > 0 ? holders() : [];
      await Promise.all([
        ...known.map(sendTo),
        directory.confirm(peers),
        this.#traits.reread(this.#router),
      ]);
      // Outside a cluster, a new primary has the write already, or has lost it like any other.
      if (!directory.isCluster && replies.size > 0 && this.#traits.commands.of(words).mayWrite)
        return replies;
    }
    return new Map(await Promise.all(holders().map(sendTo)));
  }

  #keyHolders(): Holders {
    const all = [...this.#router.directory.primaries()];
    if (all.length === 0) throw new ReplyError("CLUSTERDOWN Hash slot not served");
    return this.#traits.sharesKeyspace ? all.slice(0, 1) : all;
  }

  async #split(
    [command, ...keys]: Request,
    name: string,
    byWriter: boolean,
    reading: Reading,
    how: Sending,
  ): Promise<unknown> {
    const groups = new Map<string | number, number[]>();
    keys.forEach((key, i) => {
      const slot = this.#traits.takesCrossSlot ? "" : slotOf(key);
      const group = byWriter ? `${slot} ${this.#router.directory.writerOf(key)}` : slot;
      if (groups.get(group)?.push(i) === undefined) groups.set(group, [i]);
    });
    const places = [...groups.values()];
    const values = await Promise.all(
      places.map((group) =>
        this.#sender.sendTyped([command!, ...group.map((i) => keys[i]!)], reading, how),
      ),
    );
    if (name !== "mget") return total(values);
    const found = values.flat();
    const ordered = new Array<unknown>(keys.length);
    places.flat().forEach((place, i) => (ordered[place] = found[i]));
    return ordered;
  }

  /** The cursor is `slot/cursor/address`. A shard whose primary has changed starts over. */
  async #scan([command, given, ...options]: Request, how: Sending): Promise<unknown> {
    const { directory, peers } = this.#router;
    if (String(given) === "0" && directory.isCluster)
      await Promise.all([directory.confirm(peers), this.#traits.reread(this.#router)]);
    const [from, cursor, ...place] = String(given).split("/");
    const scanned = place.join("/");
    const [here, following] = this.#keyHolders().filter(
      ([address, slot]) => slot >= Number(from) || address === scanned,
    );
    if (here === undefined) return [Buffer.from("0"), []];
    const [address, slot] = here;
    const [page] = await Promise.all([
      this.#sender.send([[command!, address === scanned ? cursor! : 0, ...options]], AS_BUFFERS, {
        ...how,
        slot,
      }),
      String(given) === "0" && !directory.isCluster && directory.confirm(peers),
    ]);
    const [next, keys] = page as Buffer[];
    const isSameNode = directory.shards[slot]?.primary === address;
    const isOver = isSameNode && String(next) === "0";
    return [Buffer.from(isOver ? String(following?.[1] ?? 0) : `${slot}/${next}/${address}`), keys];
  }
}

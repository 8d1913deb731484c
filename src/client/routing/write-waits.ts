/**
 * WAIT and WAITAOF. In Redis they count only the writes of their own connection, so a wait asks
 * every witness (`witnesses.ts`), and the lowest count is its answer.
 *
 * Waits for the same counts at one server share their requests, which go in rounds. A round blocks
 * on one witness for a slice of time, and then asks the others for their counts. If it takes the
 * shared connection, later calls move to another. An answer holds for every wait that was made
 * before the question left. So the requests grow with the time, not with the number of waits.
 *
 * For a witness that cannot be asked, the replicas' offsets in ROLE stand in.
 */
import { realTime } from "../../env/real-time.ts";
import { ConnectionError, ReplyError } from "../client-errors.ts";
import { lowerWord } from "../command-info.ts";
import { type Connection, errorOf } from "../connection.ts";
import { exchange, type Peers, type Request } from "../peers.ts";
import type { ServerReply } from "../reply-reader.ts";
import { itemsOf, numberOf, stringOf } from "../reply-values.ts";
import type { Directory } from "./directory.ts";

/** Slices double while no wait is met. The longest bounds how late a new wait's first round is. */
const SLICE_MS_MIN = 20;
const SLICE_MS_MAX = 400;
/** The server's clock may end a slice this much before ours would. */
const SKEW_MS = 2;
/** No server has this many replicas, so it asks them all for their offsets and blocks. */
const ALL_REPLICAS = 1_000_000;

/** One count for WAIT, and two for WAITAOF. */
type Counts = readonly number[];
type Answer = number | number[];
type Demand = { readonly address: string; readonly name: string; readonly wanted: Counts };

type Wait = {
  readonly startMs: number;
  readonly endMs: number;
  readonly signal: AbortSignal | undefined;
  resolve(answer: Answer): void;
  reject(error: unknown): void;
};

/** The waits that were made between two rounds. */
type Batch = {
  waits: Wait[];
  /** The witnesses that have yet to confirm, each with its last counts. */
  readonly lagging: Map<Connection, Counts>;
  /** The lowest counts of the others. */
  confirmed: Counts;
  /** The offset that stands for unavailable witnesses, or null if there are none. */
  offset: number | null;
};

type Offsets = { readonly own: number; readonly replicas: readonly number[] };

function answerOf(counts: Counts): Answer {
  return counts.length === 1 ? counts[0]! : [...counts];
}

function countsOf(reply: ServerReply): Counts {
  return ("items" in reply ? itemsOf(reply) : [reply]).map(numberOf);
}

function lowest(a: Counts, b: Counts): Counts {
  return a.map((count, i) => Math.min(count, b[i]!));
}

/** Null if ROLE is denied, or the server is no primary. */
async function offsetsAt(peers: Peers, address: string): Promise<Offsets | null> {
  const [role, own, replicas] = itemsOf(await peers.ask(address, "ROLE"));
  if (stringOf(role) !== "master") return null;
  return { own: numberOf(own), replicas: itemsOf(replicas).map((r) => numberOf(itemsOf(r)[2])) };
}

/** The waits with one demand. */
class Rounds {
  readonly #peers: Peers;
  readonly #demand: Demand;
  readonly #timeoutMs: number;
  readonly #batches = new Set<Batch>();
  /** The batch that no round has seen yet. */
  #next: Batch | null = null;
  /** The connection that this round blocks on, or that the last one did. */
  #target: Connection | null = null;
  /** When the target's turn began; null once it has confirmed. */
  #turnMs: number | null = null;
  #isBlocked = false;

  constructor(peers: Peers, demand: Demand, timeoutMs: number) {
    this.#peers = peers;
    this.#demand = demand;
    this.#timeoutMs = timeoutMs;
  }

  add(witnesses: readonly Connection[], offset: number | null, wait: Wait): void {
    const { wanted } = this.#demand;
    const confirmed = wanted.map(() => Infinity);
    const batch: Batch = this.#next ?? { waits: [], lagging: new Map(), confirmed, offset };
    this.#next = batch;
    const zeros = wanted.map(() => 0);
    this.#batches.add(batch);
    batch.waits.push(wait);
    if (offset !== null) batch.offset = Math.max(offset, batch.offset ?? 0);
    for (const witness of witnesses) {
      if (!batch.lagging.has(witness)) this.#peers.hold(witness);
      batch.lagging.set(witness, zeros);
    }
    if (this.#isBlocked) this.#target!.limitPatience(this.#patienceUntil(wait.endMs));
  }

  /** Calls `ended` as soon as no wait is left. */
  async run(ended: () => void): Promise<void> {
    for (let sliceMs = SLICE_MS_MIN; this.#batches.size > 0;) {
      const batches = [...this.#batches];
      this.#next = null;
      const isMet = await this.#round(batches, sliceMs).catch((error: unknown) => {
        for (const batch of batches) this.#end(batch, (wait) => wait.reject(error));
        return true;
      });
      sliceMs = isMet ? SLICE_MS_MIN : Math.min(2 * sliceMs, SLICE_MS_MAX);
    }
    ended();
  }

  #patienceUntil(endMs: number): number {
    return Math.max(0, endMs - realTime.nowMs()) + this.#timeoutMs;
  }

  #isEnough(counts: Counts): boolean {
    return this.#demand.wanted.every((wanted, i) => counts[i]! >= wanted);
  }

  /**
   * The witnesses take turns, since only the target gets no newer writes. A turn must outlast the
   * replicas' lag, so it goes on until the target confirms, or for half of the shortest timeout.
   */
  #choose(free: readonly Connection[], waits: readonly Wait[]): Connection | undefined {
    const last = free.find((each) => each === this.#target);
    const heldMs = this.#turnMs === null ? Infinity : realTime.nowMs() - this.#turnMs;
    if (last && waits.every(({ startMs, endMs }) => heldMs < (endMs - startMs) / 2)) return last;
    this.#turnMs = realTime.nowMs();
    return free.find((each) => each !== last) ?? last;
  }

  /** Returns whether any witness has confirmed. */
  async #round(batches: readonly Batch[], longestMs: number): Promise<boolean> {
    const peers = this.#peers;
    const lagging = (): Connection[] => [...new Set(batches.flatMap((b) => [...b.lagging.keys()]))];
    const waits = batches.flatMap((batch) => batch.waits);
    const endMs = waits.reduce((first, wait) => Math.min(first, wait.endMs), Infinity);
    const leastMs = waits.length > 1 ? SLICE_MS_MIN : 1;
    const sliceMs = Math.min(longestMs, Math.max(leastMs, Math.ceil(endMs - realTime.nowMs())));
    const free = lagging().filter((each) => peers.isIdle(each) || peers.isShared(each));
    const target = this.#choose(free, waits);
    const startMs = realTime.nowMs();
    const isMet = target !== undefined && (await this.#block(batches, target, sliceMs, endMs));
    if (isMet) this.#turnMs = null;
    // The server has given up early, as after CLIENT UNBLOCK.
    const isCut = target !== undefined && !isMet && realTime.nowMs() - startMs < sliceMs / 2;
    const others = lagging().filter((each) => each !== target);
    const mayBlock = target === undefined || isMet;
    const results = await Promise.all(others.map((each) => this.#poll(batches, each, mayBlock)));
    const isAnyMet = isMet || results.includes(true);
    const offsets = batches.some(({ offset }) => offset !== null)
      ? await this.#offsets(isAnyMet || target === undefined)
      : null;
    for (const batch of batches) this.#settle(batch, offsets, isCut ? Infinity : realTime.nowMs());
    const leftMs = startMs + sliceMs - realTime.nowMs();
    if (target === undefined && !isAnyMet && leftMs > 0 && this.#batches.size > 0)
      await realTime.sleep(leftMs);
    return isAnyMet;
  }

  async #block(
    batches: readonly Batch[],
    target: Connection,
    sliceMs: number,
    endMs: number,
  ): Promise<boolean> {
    const peers = this.#peers;
    const { address, name, wanted } = this.#demand;
    const shared = peers.takeIdle(target) ? null : peers.takeShared(address);
    await shared?.connection;
    // A wait may have been added meanwhile.
    const ends = this.#next?.waits.reduce((first, wait) => Math.min(first, wait.endMs), endMs);
    const patienceMs = this.#patienceUntil(ends ?? endMs);
    this.#target = target;
    this.#isBlocked = true;
    const isMet = await this.#ask(batches, target, [name, ...wanted, sliceMs], patienceMs);
    this.#isBlocked = false;
    if (shared === null) peers.giveBack(target);
    else shared.release();
    return isMet;
  }

  /** Asks a witness that others may be using. A wait for 0 replicas answers at once. */
  #poll(batches: readonly Batch[], witness: Connection, mayBlock: boolean): Promise<boolean> {
    const { name, wanted } = this.#demand;
    const isShared = this.#peers.isShared(witness);
    // A round with another demand may be blocked on it, without a deadline.
    if (!isShared) witness.limitPatience(SLICE_MS_MAX + this.#timeoutMs);
    const numbers = mayBlock && !isShared ? [...wanted, SLICE_MS_MIN] : [...wanted.map(() => 0), 0];
    return this.#ask(batches, witness, [name, ...numbers], this.#timeoutMs);
  }

  /** Replicas tell their offsets once a second, or when a WAIT blocks. */
  async #offsets(mustAsk: boolean): Promise<Offsets | null> {
    const { address } = this.#demand;
    if (mustAsk) {
      const { connection, release } = this.#peers.takeShared(address);
      const words = ["WAIT", ALL_REPLICAS, SLICE_MS_MIN];
      await connection.then((c) => exchange(c, address, [words], this.#timeoutMs)).finally(release);
    }
    return offsetsAt(this.#peers, address);
  }

  /** Gives a witness's answer to the batches that lack it. Returns whether it is enough. */
  async #ask(
    batches: readonly Batch[],
    witness: Connection,
    words: Request,
    patienceMs: number,
  ): Promise<boolean> {
    const { address } = this.#demand;
    const asking = (): Batch[] => batches.filter(({ lagging }) => lagging.has(witness));
    const fail = (end: (wait: Wait) => void): false => {
      for (const batch of asking()) this.#end(batch, end);
      return false;
    };
    const reply = await exchange(witness, address, [words], patienceMs).then(
      ([first]) => first!,
      (error: Error) => error,
    );
    if (reply instanceof Error) return fail((wait) => wait.reject(reply));
    // A retry would count the replicas of the new primary, which may lack the writes.
    if (errorOf(reply)?.startsWith("UNBLOCKED "))
      return fail((wait) => wait.reject(lost(address, stringOf(reply))));
    if (reply.mark === "-") return fail((wait) => wait.reject(new ReplyError(stringOf(reply))));
    const counts = countsOf(reply);
    const isEnough = this.#isEnough(counts);
    for (const batch of asking()) {
      const before = batch.lagging.get(witness)!;
      batch.lagging.set(
        witness,
        counts.map((count, i) => Math.max(count, before[i]!)),
      );
      if (!isEnough) continue;
      batch.confirmed = lowest(batch.confirmed, counts);
      batch.lagging.delete(witness);
      this.#peers.unhold(witness);
    }
    return isEnough;
  }

  /** Answers the waits that are met or aborted, or whose time is up at `atMs`. */
  #settle(batch: Batch, offsets: Offsets | null, atMs: number): void {
    const { offset } = batch;
    let counts = [...batch.lagging.values()].reduce(lowest, batch.confirmed);
    if (offset !== null)
      counts = lowest(counts, [offsets?.replicas.filter((each) => each >= offset).length ?? 0]);
    const isMet = batch.lagging.size === 0 && this.#isEnough(counts);
    const isOver = (wait: Wait): boolean =>
      isMet || wait.signal?.aborted || wait.endMs - SKEW_MS <= atMs;
    for (const wait of batch.waits) if (isOver(wait)) wait.resolve(answerOf(counts));
    batch.waits = batch.waits.filter((wait) => !isOver(wait));
    if (batch.waits.length === 0) this.#end(batch, () => {});
  }

  #end(batch: Batch, end: (wait: Wait) => void): void {
    batch.waits.splice(0).forEach(end);
    for (const witness of batch.lagging.keys()) this.#peers.unhold(witness);
    batch.lagging.clear();
    this.#batches.delete(batch);
  }
}

function lost(address: string, reason: string): ConnectionError {
  return new ConnectionError("LOST", `${address}: ${reason}`);
}

export class WriteWaits {
  readonly #peers: Peers;
  readonly #directory: Directory;
  readonly #timeoutMs: number;
  /** By demand. */
  readonly #rounds = new Map<string, Rounds>();

  constructor(peers: Peers, directory: Directory, timeoutMs: number) {
    this.#directory = directory;
    this.#peers = peers;
    this.#timeoutMs = timeoutMs;
  }

  /** Earlier calls have been answered. The words end in the wanted counts and the timeout. */
  async send(address: string, words: Request, signal?: AbortSignal): Promise<Answer> {
    const peers = this.#peers;
    const [name = "", ...texts] = words.map(lowerWord);
    const isValid =
      texts.length === (name === "wait" ? 2 : 3) &&
      /^(?:(?:0|-?[1-9]\d{0,14}) )+(?:0|[1-9]\d*)$/.test(texts.join(" "));
    // The server refuses it at once, in its own words.
    if (!isValid) return answerOf(countsOf(await peers.call(address, ...words)));
    const wanted = texts.map(Number);
    const startMs = realTime.nowMs();
    const endMs = startMs + (wanted.pop() || Infinity);
    if (this.#mayLackLastWrite(address)) return this.#unconfirmed(address, wanted, endMs);
    const witnesses = peers.witnessesAt(address);
    const all = witnesses.all();
    const free = all.filter((each) => !peers.isBlocked(each));
    const held = [...free];
    for (const witness of held) peers.hold(witness);
    try {
      const isAnyBlocked = free.length < all.length;
      const offset =
        isAnyBlocked || witnesses.hasLost ? await this.#standIn(address, name, isAnyBlocked) : null;
      if (offset === "none") return await this.#unconfirmed(address, wanted, endMs);
      if (free.length === 0) free.push(await peers.withShared(address, async (shared) => shared));
      const { promise, reject, resolve } = Promise.withResolvers<Answer>();
      const wait = { startMs, endMs, signal, resolve, reject };
      this.#add({ address, name, wanted }, free, offset, wait);
      return promise;
    } finally {
      for (const witness of held) peers.unhold(witness);
    }
  }

  #add(demand: Demand, witnesses: Connection[], offset: number | null, wait: Wait): void {
    const key = JSON.stringify(demand);
    const running = this.#rounds.get(key);
    const rounds = running ?? new Rounds(this.#peers, demand, this.#timeoutMs);
    rounds.add(witnesses, offset, wait);
    if (running !== undefined) return;
    this.#rounds.set(key, rounds);
    void rounds.run(() => this.#rounds.delete(key));
  }

  /**
   * After a write's connection is lost, this server may be a successor that lacks the write:
   * behind the same address, or in the place of another primary.
   */
  #mayLackLastWrite(address: string): boolean {
    const { writtenMs } = this.#peers.witnessesAt(address);
    return this.#peers
      .lostWriters(Math.max(writtenMs, realTime.nowMs() - this.#timeoutMs))
      .some((writer) => writer === address || !this.#directory.primaries().has(writer));
  }

  /** The offset that stands for witnesses which cannot be asked; null if none is needed. */
  async #standIn(
    address: string,
    name: string,
    isAnyBlocked: boolean,
  ): Promise<number | null | "none"> {
    const witnesses = this.#peers.witnessesAt(address);
    const { lastLostMs, now } = witnesses;
    const offsets = name === "wait" ? await offsetsAt(this.#peers, address) : null;
    // Otherwise a program that writes only by scripts would get 0 for ever after one loss.
    if (offsets === null) return isAnyBlocked || lastLostMs !== null ? "none" : null;
    const { own, replicas } = offsets;
    if (replicas.length === 0 || replicas.some((each) => each < own)) return own;
    witnesses.confirm(now);
    return null;
  }

  /** The pause keeps a caller from spinning, if it repeats the wait until it is met. */
  async #unconfirmed(address: string, wanted: Counts, endMs: number): Promise<Answer> {
    if (wanted.some((count) => count > 0)) {
      if (endMs === Infinity)
        throw lost(address, "The connection of an earlier write cannot confirm it");
      await realTime.sleep(Math.min(Math.max(0, endMs - realTime.nowMs()), SLICE_MS_MAX));
    }
    return answerOf(wanted.map(() => 0));
  }
}

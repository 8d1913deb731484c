/**
 * Judges the reads of clients with caches, while a writer numbers its values.
 *
 * A hit is stale if an uncached read would not have returned its value within `maxStaleMs` before.
 * A failover may lose writes, and a primary that is cut off may serve old ones. So the writer's
 * ledger does not decide alone: a witness reads every key from every node, without a cache. It
 * leaves keys with a time to live alone, since its read would make the server remove them.
 */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { Connection } from "../../src/client/connection.ts";
import { stringOf } from "../../src/client/reply-values.ts";
import { ClusterClient } from "../../src/entries/client.ts";
import type { Random } from "../support/random.ts";

export const MAX_STALE_MS = 300;
const TTL_MS = 500;
const POLL_MS = 30;
const FIELD = "field";
/** Each key has a slot of its own. The first of each kind changes often, the others seldom. */
export const KEYS: readonly string[] = ["string", "hash", "expiring"].flatMap((kind) =>
  [0, 1, 2, 3].map((n) => `${n % 2 === 0 ? "even" : "odd"}:{${kind}${n}}`),
);

type Value = string | null;
/** `next` is what the witness saw instead, for the report of a stale read. */
type Span = { readonly fromMs: number; untilMs: number; next?: Value };
type Hit = { readonly key: string; readonly value: Value; readonly atMs: number };

const isHash = (key: string): boolean => key.includes("hash");
const isExpiring = (key: string): boolean => key.includes("expiring");
const now = (): number => performance.now();

export class Oracle {
  readonly #random: Random;
  /** By key and value: when an uncached read returned it, or would have. */
  readonly #served = new Map<string, Span[]>();
  /** By key and value: when its time to live has ended, or else the next write was acknowledged. */
  readonly #endMs = new Map<string, number>();
  /** By port and key: what the witness saw last. A frozen node serves nothing. */
  readonly #seen = new Map<number, Map<string, { value: Value; span: Span }> | "frozen">();
  /** By port: when the last round of the witness began, or the node was thawed. */
  readonly #lookedMs = new Map<number, number>();
  readonly #witnessed = new Set<string>();
  readonly #hits: Hit[] = [];
  readonly #missedWrites: string[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #clients: ClusterClient[] = [];
  #isOver = false;
  #count = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Starts the load. Returns a client without a cache. */
  async start(ports: readonly number[]): Promise<ClusterClient> {
    const seeds = ports.map((port) => `127.0.0.1:${port}`);
    const connect = async (options: object): Promise<ClusterClient> => {
      this.#clients.push(await ClusterClient.connect(seeds[0]!, { seeds, ...options }));
      return this.#clients.at(-1)!;
    };
    const writer = await connect({});
    const cache = { maxStaleMs: MAX_STALE_MS };
    const plain = await connect({ clientSideCache: cache });
    const hasty = await connect({ clientSideCache: { ...cache, prefixes: ["even:", "odd:"] } });
    for (const port of ports) this.#loops.push(this.#witness(port));
    for (const key of KEYS) {
      this.#loops.push(this.#write(writer, key));
      this.#repeat(20, () => this.#read(plain, key));
      this.#repeat(50, () => this.#read(hasty, key, AbortSignal.timeout(100)));
    }
    this.#repeat(300, () => this.#writeAndRead(hasty, "even:{own}"));
    return writer;
  }

  #repeat(meanGapMs: number, step: () => Promise<unknown>): void {
    const loop = async (): Promise<void> => {
      for (; !this.#isOver; await delay(this.#random.below(2 * meanGapMs)))
        await step().catch(() => {});
    };
    this.#loops.push(loop());
  }

  async #write(writer: ClusterClient, key: string): Promise<void> {
    const share = key.endsWith("0}") ? 0.5 : 0.04;
    const earlier: string[] = [];
    for (let isFirst = true; !this.#isOver; isFirst = false, await delay(50)) {
      if (!isFirst && this.#random.below(100) >= 100 * share) continue;
      const value = String(++this.#count);
      const write = (): Promise<unknown> => {
        if (isExpiring(key)) return writer.set(key, value, { PX: TTL_MS });
        if (!isFirst && this.#random.below(8) === 0) return writer.del(key);
        return isHash(key) ? writer.hset(key, { [FIELD]: value }) : writer.set(key, value);
      };
      if ((await write().catch(() => null)) !== null) {
        if (isExpiring(key)) this.#endMs.set(`${key} ${value}`, now() + TTL_MS);
        else for (const old of earlier.splice(0)) this.#endMs.set(`${key} ${old}`, now());
      }
      earlier.push(value);
    }
  }

  async #read(client: ClusterClient, key: string, signal?: AbortSignal): Promise<Value> {
    const { hits } = client.cacheStats();
    const atMs = now();
    const read = isHash(key)
      ? client.hgetall(key, { signal }).then((hash) => hash[FIELD] ?? null)
      : client.get(key, { signal });
    const isHit = client.cacheStats().hits > hits;
    const value = await read;
    if (isHit) this.#hits.push({ key, value, atMs });
    else this.#note(key, value, { fromMs: atMs, untilMs: now() });
    return value;
  }

  /** Only a server may return an earlier value, once a failover has lost the write. */
  async #writeAndRead(client: ClusterClient, key: string): Promise<void> {
    const value = String(++this.#count);
    const ways = [
      () => client.set(key, value),
      () => client.multi().set(key, value).exec(),
      () => client.session().set(key, value),
      async () => (await client.watch(key)).multi().set(key, value).exec(),
      () => client.runScript("redis.call('SET', KEYS[1], ARGV[1])", [key], [value]),
    ];
    for (let i = 0; i < 2; i++) await client.get(key);
    const way = this.#random.below(ways.length);
    if ((await ways[way]!()) === null) return;
    const { hits } = client.cacheStats();
    const read = client.get(key);
    const isHit = client.cacheStats().hits > hits;
    if ((await read) !== value && isHit) this.#missedWrites.push(`own write ${value}, way ${way}`);
  }

  #note(key: string, value: Value, span: Span): Span {
    this.#served.getOrInsert(`${key} ${value}`, []).push(span);
    return span;
  }

  async #witness(port: number): Promise<void> {
    const keys = KEYS.filter((key) => !isExpiring(key));
    let connection = null as Connection | null;
    for (; !this.#isOver; await delay(POLL_MS)) {
      const beganMs = now();
      if (!connection?.isOpen)
        connection = await Connection.open({ host: "127.0.0.1", port }).catch(() => null);
      const look = async (key: string): Promise<void> => {
        const words = isHash(key) ? ["HGET", key, FIELD] : ["GET", key];
        const reply = await connection?.call(...words).catch(() => undefined);
        if (reply === undefined || reply.mark === "-") this.#saw(port, key, undefined);
        else this.#saw(port, key, reply.mark === "nil" ? null : stringOf(reply));
      };
      await Promise.all(keys.map(look));
      this.#lookedMs.set(port, Math.max(beganMs, this.#lookedMs.get(port) ?? 0));
    }
    connection?.close();
  }

  /** A number counts as served between the two rounds in which the node answers otherwise. */
  #saw(port: number, key: string, value: Value | undefined): void {
    const seen = this.#seen.getOrInsert(port, new Map());
    if (seen === "frozen") return;
    const last = seen.get(key);
    if (last?.value === value) return;
    if (last !== undefined)
      Object.assign(last.span, { untilMs: now(), next: value === undefined ? "no answer" : value });
    seen.delete(key);
    if (value === undefined) return;
    this.#witnessed.add(`${key} ${value}`);
    // A number is written once, but a key may go missing again.
    const fromMs = value === null ? now() : (this.#lookedMs.get(port) ?? 0);
    seen.set(key, { value, span: this.#note(key, value, { fromMs, untilMs: Infinity }) });
  }

  /** The node must be frozen already, and stay so until `work` ends. */
  async whileFrozen(port: number, work: () => Promise<unknown>): Promise<void> {
    for (const key of KEYS) this.#saw(port, key, undefined);
    this.#seen.set(port, "frozen");
    await work().finally(() => this.#seen.delete(port));
    this.#lookedMs.set(port, now());
  }

  #staleMsOf({ atMs, key, value }: Hit): number {
    const name = `${key} ${value}`;
    const spans = (this.#served.get(name) ?? []).filter(({ fromMs }) => fromMs <= atMs);
    const isByLedger = value !== null && !this.#witnessed.has(name);
    const ledgerMs = isByLedger ? (this.#endMs.get(name) ?? Infinity) : -Infinity;
    return atMs - spans.reduce((last, { untilMs }) => Math.max(last, untilMs), ledgerMs);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    for (const client of this.#clients) client.close();
    await Promise.all(this.#loops);
  }

  /** Returns a summary. */
  assertFresh(story: string): string {
    const judged = this.#hits.map((hit) => ({ ...hit, staleMs: this.#staleMsOf(hit) }));
    const stale = judged.filter(({ staleMs }) => staleMs > MAX_STALE_MS);
    const describe = (hit: Hit): string =>
      JSON.stringify({ ...hit, served: this.#served.get(`${hit.key} ${hit.value}`)?.slice(-6) });
    const faults = [...this.#missedWrites, ...stale.map(describe)];
    assert.ok(faults.length === 0, `${faults.length} stale reads: ${faults.slice(0, 5)}; ${story}`);
    assert.ok(judged.length > 100, `only ${judged.length} hits; ${story}`);
    const worstMs = judged.reduce((worst, { staleMs }) => Math.max(worst, staleMs), 0);
    return `${judged.length} hits, the stalest by ${Math.round(worstMs)} ms; ${story}`;
  }
}

/**
 * A sample of one shard's keys that a slow SCAN keeps fresh, and the lists made from all samples.
 */
import type { Peers } from "../../client/peers.ts";
import { bytesOf, itemsOf, mapOf, numberOf, stringOf } from "../../client/reply-values.ts";
import { tagOf } from "../../tool/cluster/slot-loads.ts";
import { amount, duration, size, sum } from "../../tool/wording.ts";
import { describeKey, keyFacts, literal, shown } from "../key-browser.ts";
import type { KeyFacts, KeyLine, Picture } from "../picture.ts";

const KEYS_PER_STEP = 200;
const SAMPLE_MAX = 4000;
const LINES = 6;
const PREFIXES = 30;

export class KeySample {
  /** The most recently scanned keys, oldest first, each with the number of its pass. */
  readonly recent: Map<string, KeyFacts & { pass: number }> = new Map();
  biggest: (KeyFacts & { what: string })[] = [];
  #scanned = 0;
  #lastPassKeys = 0;
  #address = "";
  #cursor = "0";
  #pass = 0;

  /** `suspects` are keys that may be big. They are measured, but would bias the sample. */
  async step(peers: Peers, address: string, suspects: readonly Buffer[]): Promise<void> {
    if (address !== this.#address) this.#cursor = "0";
    this.#address = address;
    const [next, names] = itemsOf(
      await peers.call(address, "SCAN", this.#cursor, "COUNT", KEYS_PER_STEP),
    );
    const found = await keyFacts(peers, address, itemsOf(names).map(bytesOf));
    for (const facts of found) {
      this.recent.delete(facts.id);
      this.recent.set(facts.id, { ...facts, pass: this.#pass });
    }
    this.#cursor = stringOf(next);
    this.#scanned += found.length;
    for (const [id, { pass }] of this.recent) {
      if (this.recent.size > SAMPLE_MAX || (this.#cursor === "0" && pass < this.#pass))
        this.recent.delete(id);
    }
    if (this.#cursor === "0") {
      this.#pass++;
      this.#lastPassKeys = this.#scanned;
      this.#scanned = 0;
    }
    const again = await keyFacts(peers, address, [
      ...this.biggest.map(({ id }) => Buffer.from(id, "base64")),
      ...suspects,
    ]);
    const top = [...new Map([...again, ...found].map((facts) => [facts.id, facts])).values()]
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, LINES);
    this.biggest = await Promise.all(
      top.map(async (facts) => {
        const known = this.biggest.find(
          ({ id, bytes }) => id === facts.id && bytes === facts.bytes,
        );
        return (
          known ?? {
            ...facts,
            what: await describeKey(peers, address, Buffer.from(facts.id, "base64"), facts.type),
          }
        );
      }),
    );
  }

  /** How many keys the search for the biggest has seen. */
  get seen(): number {
    return Math.max(this.#scanned, this.#lastPassKeys);
  }
}

export type SampledShard = {
  readonly hue: number;
  readonly keys: number;
  readonly sample: KeySample;
};
/** `rate` is per second: calls, or else microseconds. */
export type HotKey = {
  readonly key: Buffer;
  readonly rate: number;
  readonly isCalls: boolean;
  readonly spanMs: number;
};

/** Returns null if the server has HOTKEYS but tracks nothing. */
export async function readHotKeys(peers: Peers, address: string): Promise<HotKey[] | null> {
  const fields = mapOf(itemsOf(await peers.call(address, "HOTKEYS", "GET"))[0]);
  if (fields.size === 0) return null;
  const isCalls = fields.has("by-calls");
  const items = itemsOf(fields.get(isCalls ? "by-calls" : "by-cpu-time-us"));
  const spanMs = Math.max(1000, numberOf(fields.get("collection-duration-ms")));
  const scale = (1000 * numberOf(fields.get("sample-ratio"))) / spanMs;
  // One or two samples are chance.
  return items.flatMap((key, i) =>
    i % 2 === 0 && numberOf(items[i + 1]) > 2
      ? { key: bytesOf(key), rate: numberOf(items[i + 1]) * scale, isCalls, spanMs }
      : [],
  );
}

export function hotLines(keys: readonly (HotKey & { hue: number; node: string })[]): KeyLine[] {
  return keys
    .toSorted((a, b) => b.rate - a.rate)
    .slice(0, LINES)
    .map(({ key, hue, node, rate, isCalls, spanMs }) => ({
      name: shown(key),
      hue,
      what: `${node}, last ${duration(spanMs)}`,
      figure: `${isCalls ? amount(rate) : duration(rate / 1000)}/s`,
      pattern: literal(key.toString()),
    }));
}

function prefixOf({ name }: KeyFacts): string | null {
  return /^[^:]*:/.exec(name)?.[0] ?? null;
}

/** Groups the sampled keys, and scales each group up to its whole shard. */
function groupLines(
  shards: readonly SampledShard[],
  nameOf: (key: KeyFacts) => string | null,
  before = "",
): KeyLine[] {
  const groups = new Map<string, { hue: number | null; keys: number; bytes: number }>();
  for (const { hue, keys, sample } of shards) {
    const scale = keys / sample.recent.size;
    const biggest = new Set(sample.biggest.map(({ id }) => id));
    for (const facts of sample.recent.values()) {
      const name = nameOf(facts);
      if (name === null) continue;
      const group = groups.get(name) ?? { hue, keys: 0, bytes: 0 };
      groups.set(name, group);
      if (group.hue !== hue) group.hue = null;
      // The biggest keys stand only for themselves.
      const weight = biggest.has(facts.id) ? 1 : scale;
      group.keys += weight;
      group.bytes += weight * facts.bytes;
    }
  }
  return [...groups]
    .sort((a, b) => b[1].keys - a[1].keys)
    .slice(0, PREFIXES)
    .map(([name, { hue, keys, bytes }]) => ({
      name,
      hue,
      what: `about ${size(bytes)}`,
      figure: amount(keys),
      pattern: `${before}${literal(name)}*`,
    }));
}

export function keyLists(
  shards: readonly SampledShard[],
  hottest: readonly KeyLine[],
): Pick<Picture, "keys" | "sampled"> {
  const all = shards.flatMap(({ hue, sample }) =>
    sample.biggest.map((facts) => ({ ...facts, hue })),
  );
  const biggest = all
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, LINES)
    .map(({ name, hue, what, bytes }) => ({
      name,
      hue,
      what,
      figure: size(bytes),
      pattern: literal(name),
    }));
  const total = sum(shards, ({ keys }) => keys);
  return {
    sampled:
      total === 0 ? 1 : sum(shards, ({ keys, sample }) => Math.min(keys, sample.seen)) / total,
    keys: {
      biggest,
      hottest,
      tags: groupLines(shards, ({ name }) => tagOf(name), "*").slice(0, LINES),
      lasting: groupLines(shards, (key) => (key.ttlMs < 0 ? prefixOf(key) : null)).slice(0, LINES),
      prefixes: groupLines(shards, prefixOf),
    },
  };
}

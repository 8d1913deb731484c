/**
 * What a slow, endless SCAN finds in one shard, and the lists made from all shards. SCAN goes slot
 * by slot, so a part of a pass is no fair sample: its counts are shown as they are, never scaled
 * up.
 */
import type { Peers } from "../../client/peers.ts";
import { bytesOf, itemsOf, mapOf, numberOf, stringOf } from "../../client/reply-values.ts";
import { tagOf } from "../../tool/cluster/slot-loads.ts";
import { amount, counted, duration, grouped, size, sum } from "../../tool/wording.ts";
import { describeKey, keyInfo } from "../key-browser.ts";
import { PREFIXES, prefixOf } from "../key-list.ts";
import type { OwnClients } from "../own-clients.ts";
import type { KeyInfo, KeyLine, Picture } from "../picture.ts";
import { literal, shownLine } from "../shown-text.ts";

const KEYS_PER_STEP = 200;
const GROUPS_MAX = 2000;
const LINES = 6;

type Grouping = "tags" | "lasting" | "prefixes";
type Group = { keys: number; bytes: number };

/** The counts of one pass over a shard. */
class Tally {
  /** All that the node has shown, also the copies that another member lists. */
  keys = 0;
  readonly groups: Record<Grouping, Map<string, Group>> = {
    tags: new Map(),
    lasting: new Map(),
    prefixes: new Map(),
  };

  add({ name, bytes, ttlMs }: KeyInfo): void {
    const prefix = prefixOf(name);
    count(this.groups.tags, tagOf(name), bytes);
    count(this.groups.prefixes, prefix, bytes);
    if (ttlMs < 0) count(this.groups.lasting, prefix, bytes);
  }
}

function largestFirst<Each extends Group>(groups: ReadonlyMap<string, Each>): [string, Each][] {
  return [...groups].sort((a, b) => b[1].keys - a[1].keys);
}

function count(groups: Map<string, Group>, name: string | null, bytes: number): void {
  if (name === null) return;
  if (groups.size === GROUPS_MAX)
    for (const [small] of largestFirst(groups).slice(GROUPS_MAX / 2)) groups.delete(small);
  const old = groups.get(name) ?? { keys: 0, bytes: 0 };
  groups.set(name, { keys: old.keys + 1, bytes: old.bytes + bytes });
}

export class KeySample {
  biggest: (KeyInfo & { what: string })[] = [];
  /** The last whole pass, until the running one has seen more. */
  tally: Tally = new Tally();
  #running = new Tally();
  #address = "";
  #cursor = "0";
  #share = "";

  /** `share` names the node's slots or scopes. Counts of earlier ones would count a key twice. */
  follow(share: string): void {
    if (share === this.#share) return;
    this.#share = share;
    this.#cursor = "0";
    this.tally = new Tally();
  }

  /** `suspects` are keys that may be big. They are measured out of turn. */
  async step(
    peers: Peers,
    address: string,
    suspects: readonly Buffer[],
    lists: (key: Buffer) => boolean,
  ): Promise<void> {
    if (address !== this.#address) this.#cursor = "0";
    if (this.#cursor === "0") this.#running = new Tally();
    this.#address = address;
    const [next, names] = itemsOf(
      await peers.call(address, "SCAN", this.#cursor, "COUNT", KEYS_PER_STEP),
    );
    const keys = itemsOf(names).map(bytesOf);
    const listed = keys.filter(lists);
    const found = (await keyInfo(peers, address, listed)).infos;
    this.#running.keys += found.length + keys.length - listed.length;
    for (const info of found) this.#running.add(info);
    this.#cursor = stringOf(next);
    if (this.#cursor === "0" || this.#running.keys > this.tally.keys) this.tally = this.#running;
    const earlier = this.biggest.map(({ id }) => Buffer.from(id, "base64"));
    const again = (await keyInfo(peers, address, [...earlier, ...suspects].filter(lists))).infos;
    const top = [...new Map([...again, ...found].map((info) => [info.id, info])).values()]
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, LINES);
    this.biggest = await Promise.all(
      top.map(async (info) => {
        const known = this.biggest.find(({ id, bytes }) => id === info.id && bytes === info.bytes);
        return (
          known ?? {
            ...info,
            what: await describeKey(peers, address, Buffer.from(info.id, "base64"), info.type),
          }
        );
      }),
    );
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
export async function readHotKeys(
  peers: Peers,
  address: string,
  own: OwnClients,
): Promise<HotKey[] | null> {
  const fields = mapOf(itemsOf(await peers.call(address, "HOTKEYS", "GET"))[0]);
  if (fields.size === 0) return null;
  const isCalls = fields.has("by-calls");
  const items = itemsOf(fields.get(isCalls ? "by-calls" : "by-cpu-time-us"));
  const spanMs = Math.max(1000, numberOf(fields.get("collection-duration-ms")));
  const scale = (1000 * numberOf(fields.get("sample-ratio"))) / spanMs;
  // One or two samples are chance.
  return items.flatMap((key, i) =>
    i % 2 === 0 && numberOf(items[i + 1]) > 2 + own.samplesOf(bytesOf(key))
      ? { key: bytesOf(key), rate: numberOf(items[i + 1]) * scale, isCalls, spanMs }
      : [],
  );
}

/** A long name is cut, so its pattern matches any end. */
function keyLine(id: string, name: string): Pick<KeyLine, "id" | "name" | "pattern"> {
  return { id, name, pattern: literal(name).replace(/…$/, "*") };
}

export function hotLines(keys: readonly (HotKey & { hue: number; node: string })[]): KeyLine[] {
  const byKey = Map.groupBy(keys, ({ isCalls, key }) => `${isCalls} ${key.toString("base64")}`);
  return [...byKey.values()]
    .map((parts) => ({
      ...parts[0]!,
      node: parts.map(({ node }) => node).join(" and "),
      rate: sum(parts, ({ rate }) => rate),
    }))
    .sort((a, b) => b.rate - a.rate)
    .slice(0, LINES)
    .map(({ key, hue, node, rate, isCalls, spanMs }) => ({
      ...keyLine(key.toString("base64"), shownLine(key)),
      hue,
      what: `${node}, last ${duration(spanMs)}`,
      figure: `${isCalls ? amount(rate) : duration(rate / 1000)}/s`,
      exact: `about ${counted(Math.round(rate), isCalls ? "call" : "microsecond")} a second`,
    }));
}

function groupLines(shards: readonly SampledShard[], by: Grouping, limit: number): KeyLine[] {
  const all = new Map<string, Group & { hue: number | null }>();
  for (const { hue, sample } of shards) {
    for (const [name, { keys, bytes }] of sample.tally.groups[by]) {
      const old = all.get(name);
      all.set(
        name,
        old ? { hue: null, keys: old.keys + keys, bytes: old.bytes + bytes } : { hue, keys, bytes },
      );
    }
  }
  return largestFirst(all)
    .slice(0, limit)
    .map(([name, { hue, keys, bytes }]) => ({
      name,
      hue,
      what: size(bytes),
      figure: amount(keys),
      exact: grouped(keys),
      pattern: `${by === "tags" ? "*" : ""}${literal(name)}*`,
    }));
}

export function keyLists(
  shards: readonly SampledShard[],
  hottest: readonly KeyLine[],
): Pick<Picture, "keys" | "sampled"> {
  const all = shards.flatMap(({ hue, sample }) => sample.biggest.map((info) => ({ ...info, hue })));
  const biggest = all
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, LINES)
    .map(({ id, name, hue, what, bytes }) => ({
      ...keyLine(id, name),
      hue,
      what,
      figure: size(bytes),
      exact: counted(bytes, "byte"),
    }));
  const total = sum(shards, ({ keys }) => keys);
  return {
    sampled:
      total === 0
        ? 1
        : sum(shards, ({ keys, sample }) => Math.min(keys, sample.tally.keys)) / total,
    keys: {
      biggest,
      hottest,
      tags: groupLines(shards, "tags", LINES),
      lasting: groupLines(shards, "lasting", LINES),
      prefixes: groupLines(shards, "prefixes", PREFIXES),
    },
  };
}

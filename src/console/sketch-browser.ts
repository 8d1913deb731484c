/** Filters and sketches: their figures, and what they say about an item. */
import type { Word } from "../client/connection.ts";
import type { Peers } from "../client/peers.ts";
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, itemsOf, mapOf, numberOf, stringOf } from "../client/reply-values.ts";
import { counted, grouped } from "../tool/wording.ts";
import { Denial, FETCHED_BYTES_MAX, STATUS, type ValuePage } from "./picture.ts";
import { shown } from "./shown-text.ts";

type Ask = (command: string, ...words: Word[]) => Promise<ServerReply>;
type Rows = string[][];

type Kind = {
  readonly info: string;
  /** Rows that follow those of `info`. */
  more?(ask: Ask, info: ReadonlyMap<string, ServerReply>): Promise<Rows>;
  readonly label: string;
  test(ask: Ask, item: Buffer): Promise<string>;
};

/** TOPK.LIST has no pages. */
const LISTED_MAX = 1000;
const PERCENTILES = [50, 90, 99];

const first = async (reply: Promise<ServerReply>): Promise<number> =>
  numberOf(itemsOf(await reply)[0]);

function filter(prefix: string): Kind {
  return {
    info: `${prefix}.INFO`,
    label: "Item",
    test: async (ask, item) =>
      numberOf(await ask(`${prefix}.EXISTS`, item)) === 1
        ? "It is probably in the filter."
        : "It is not in the filter.",
  };
}

const COUNT_MIN: Kind = {
  info: "CMS.INFO",
  label: "Item",
  test: async (ask, item) =>
    `It was counted at most ${counted(await first(ask("CMS.QUERY", item)), "time")}.`,
};

const TOP_K: Kind = {
  info: "TOPK.INFO",
  async more(ask, info) {
    if (numberOf(info.get("k")) > LISTED_MAX) return [["items", "too many to list: use TOPK.LIST"]];
    const items = itemsOf(await ask("TOPK.LIST", "WITHCOUNT"));
    return items.flatMap((item, n) =>
      n % 2 === 0
        ? [
            [
              `${1 + n / 2}. ${shown(bytesOf(item), FETCHED_BYTES_MAX)}`,
              grouped(numberOf(items[n + 1])),
            ],
          ]
        : [],
    );
  },
  label: "Item",
  test: async (ask, item) =>
    `It is ${(await first(ask("TOPK.QUERY", item))) === 1 ? "" : "not "}among the top items.`,
};

const T_DIGEST: Kind = {
  info: "TDIGEST.INFO",
  async more(ask) {
    const values = await ask("TDIGEST.QUANTILE", 0, ...PERCENTILES.map((p) => p / 100), 1);
    const names = ["Minimum", ...PERCENTILES.map((p) => `${p}th percentile`), "Maximum"];
    return itemsOf(values).flatMap((value, n) =>
      stringOf(value) === "nan" ? [] : [[names[n]!, String(Number(stringOf(value)))]],
    );
  },
  label: "Number",
  async test(ask, item) {
    const share = stringOf(itemsOf(await ask("TDIGEST.CDF", item))[0]);
    if (share === "nan") return "The digest is empty.";
    return `About ${Number((100 * Number(share)).toPrecision(3))} % of the values are below it.`;
  },
};

const KINDS: ReadonlyMap<string, Kind> = new Map([
  ["MBbloom--", filter("BF")],
  ["MBbloomCF", filter("CF")],
  ["CMSk-TYPE", COUNT_MIN],
  ["TopK-TYPE", TOP_K],
  ["TDIS-TYPE", T_DIGEST],
]);

function askAbout(peers: Peers, address: string, key: Buffer): Ask {
  return (command, ...words) => peers.call(address, command, key, ...words);
}

/** Null for another type. */
export async function sketchPage(
  peers: Peers,
  address: string,
  key: Buffer,
  type: string,
): Promise<Pick<ValuePage, "parts" | "rows" | "test"> | null> {
  const kind = KINDS.get(type);
  if (kind === undefined) return null;
  const ask = askAbout(peers, address, key);
  const info = mapOf(await ask(kind.info));
  const textOf = (value: ServerReply): string =>
    value.mark === ":"
      ? grouped(BigInt(stringOf(value)))
      : value.mark === "nil"
        ? "none"
        : String(numberOf(value));
  const figures = [...info].map(([name, value]) => [name, textOf(value)]);
  const rows = [...figures, ...((await kind.more?.(ask, info)) ?? [])];
  return { rows, parts: rows.map(() => null), test: kind.label };
}

export async function testItem(
  peers: Peers,
  address: string,
  key: Buffer,
  item: Buffer,
): Promise<string> {
  const ask = askAbout(peers, address, key);
  const kind = KINDS.get(stringOf(await ask("TYPE")));
  if (kind === undefined) throw new Denial(STATUS.refused, "This key is not a filter or a sketch.");
  return kind.test(ask, item);
}

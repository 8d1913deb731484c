/** Sends requests to a server, which loses its data, and writes down what must be the same. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../../support/environment.ts";
import { Random } from "../../support/random.ts";
import type { RespClient } from "../../support/resp.ts";
import { show } from "../../support/resp-parser.ts";

const FOLDER = join(repositoryRoot, "test/conformance/probabilistic");
/** From Redis 8.8 with RedisBloom 2.8.2. */
export const RECORDING: string = join(FOLDER, "replies.txt");
export const PAYLOADS: string = join(FOLDER, "payloads.json");

export const KEYS: readonly string[] = [
  "bf",
  "fixed",
  "cf",
  "wide",
  "cms",
  "topk",
  "td",
  "one",
  "none",
];

/** Nothing depends on chance: the Top-K has no collisions, and the t-digest no joined centroids. */
export function writes(): string[] {
  const random = new Random(1);
  const item = (): string => "x".repeat(random.below(12)) + random.below(9);
  const lines = [
    "BF.RESERVE bf 0.2 3",
    "BF.RESERVE fixed 0.001 50 NONSCALING",
    "CF.RESERVE cf 8 MAXITERATIONS 5",
    "CF.RESERVE wide 9 BUCKETSIZE 3 EXPANSION 3",
    "CMS.INITBYDIM cms 17 3",
    "TOPK.RESERVE topk 5 500 3 0.9",
    "TDIGEST.CREATE td COMPRESSION 1000",
    "TDIGEST.CREATE one",
    "TDIGEST.ADD one 7",
    "TDIGEST.CREATE none",
  ];
  for (let n = 0; n < 60; n++) {
    const verb = n > 30 && n % 4 > 0 ? "DEL" : "ADD";
    lines.push(`BF.MADD ${random.pick(["bf", "fixed"])} ${item()} ${item()}`);
    lines.push(...["cf", "wide"].map((key) => `CF.${verb} ${key} item${(n * 7) % 31}`));
    if (n % 2 === 0) lines.push(`CMS.INCRBY cms ${item()} ${n}`);
    if (n % 2 === 0) lines.push(`TOPK.INCRBY topk name${random.below(12)} ${1 + random.below(3)}`);
    if (n % 4 === 0) lines.push(`TDIGEST.ADD td ${random.below(20) / 2}`);
  }
  return lines;
}

const ITEMS = Array.from({ length: 40 }, (_, n) => "x".repeat(n % 12) + (n % 9)).join(" ");

export const READS: readonly string[] = [
  ...["bf", "fixed"].flatMap((key) => [
    `BF.MEXISTS ${key} ${ITEMS}`,
    `BF.INFO ${key}`,
    `BF.CARD ${key}`,
    `BF.SCANDUMP ${key} 1`,
  ]),
  ...["cf", "wide"].flatMap((key) => [
    `CF.MEXISTS ${key} item0 item3 item7 x`,
    `CF.INFO ${key}`,
    `CF.SCANDUMP ${key} 0`,
    `CF.SCANDUMP ${key} 1`,
  ]),
  `CMS.QUERY cms ${ITEMS}`,
  "CMS.INFO cms",
  "TOPK.LIST topk WITHCOUNT",
  "TOPK.COUNT topk name1 name2 name3 name4",
  // The recorded version estimates nothing from a single observation.
  "TDIGEST.MAX one",
  ...["td", "none"].flatMap((key) =>
    [
      "QUANTILE 0 0.01 0.1 0.2 0.25 0.5 0.8 0.99 1",
      ...["CDF", "RANK", "REVRANK"].map((name) => `${name} -1 0 0.5 1 2.2 3 4.5 6 7 9 9.5 20`),
      ...["BYRANK", "BYREVRANK"].map((name) => `${name} 0 1 2 7 13 14 15 16`),
      "TRIMMED_MEAN 0.1 0.7",
      "MIN",
      "MAX",
    ].map((line) => `TDIGEST.${line.replace(/ |$/, ` ${key}$&`)}`),
  ),
];

export async function answered(client: RespClient, line: string): Promise<string> {
  const text = show((await client.call(...line.split(" "))).reply)
    // Sizes depend on the layout, and Redis merges a t-digest later than we do.
    .replace(/(?<=(?:Size|usage|nodes|weight|compressions)\W*? ):\d+/g, ":n")
    .replace(/\d+\.\d{11,}/g, (number) => Number(number).toPrecision(11));
  return `${line} -> ${line.endsWith(" size") ? text.replace(/\d+/, "n") : text}`;
}

export async function transcriptOf(client: RespClient): Promise<string[]> {
  const [, ...scripted] = readFileSync(join(FOLDER, "inputs.txt"), "utf8").trimEnd().split("\n");
  const lines: string[] = [];
  for (const proto of [3, 2]) {
    await client.pipeline([["HELLO", proto], ["FLUSHALL"]]);
    for (const line of [...scripted, ...(proto === 2 ? [...writes(), ...READS] : [])])
      lines.push(await answered(client, line));
  }
  return lines;
}

/** Of `KEYS`, after a transcript. */
export async function payloadsOf(client: RespClient): Promise<Buffer[]> {
  const replies = await client.pipeline(KEYS.map((key) => ["DUMP", key]));
  return replies.map(({ raw }) => raw.subarray(raw.indexOf("\n") + 1, -2));
}

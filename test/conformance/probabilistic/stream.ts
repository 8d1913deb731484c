/** What the recorded replication stream of Redis 8.8 with RedisBloom 8.8.0 and its test share. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { repositoryRoot } from "../../support/environment.ts";
import type { RespClient } from "../../support/resp.ts";
import { itemsOf, show, textOf } from "../../support/resp-parser.ts";

/** JSON: the requests of the stream, and `contentsOf` the primary at its end. Gzipped. */
export const STREAM_FILE: string = join(
  repositoryRoot,
  "test/conformance/probabilistic/stream.json.gz",
);

export type Recording = { readonly stream: string[][]; readonly contents: string[] };

/** None is the standard value, so a replica that ignores one builds other filters. */
export const SETTINGS: Readonly<Record<string, number>> = {
  ...{ "bf-error-rate": 0.001, "bf-initial-size": 2, "bf-expansion-factor": 3 },
  ...{ "cf-initial-size": 16, "cf-bucket-size": 1, "cf-max-iterations": 4 },
  ...{ "cf-expansion-factor": 2, "cf-max-expansions": 6 },
};

/** By type: reads whose replies do not depend on chance, or on the layout of a value. */
const READS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  "MBbloom--": [["BF.SCANDUMP", "1"], ["BF.INFO", "CAPACITY"], ["BF.INFO", "FILTERS"], ["BF.CARD"]],
  MBbloomCF: [["DUMP"]],
  "CMSk-TYPE": [["CMS.INFO"], ["CMS.QUERY", "a", "b", "c"]],
  "TopK-TYPE": [["TOPK.INFO"]],
  "TDIS-TYPE": [["TDIGEST.MIN"]],
};

/** The total count of a sketch stops at 2^53 - 1 here, and wraps around at 2^63 in Redis. */
const HUGE = /-?\d{16,}/g;
/** A DUMP payload ends with a version and a checksum. */
const FOOTER_BYTES = 12;

export async function contentsOf(client: RespClient): Promise<string[]> {
  await client.call("CONFIG", "SET", "rdbcompression", "no");
  const keys = itemsOf((await client.call("KEYS", "*")).reply).map(textOf);
  const lines: string[] = [];
  for (const key of keys.sort()) {
    const type = show((await client.call("TYPE", key)).reply).slice(1);
    const hash = createHash("sha1");
    for (const [name, ...rest] of READS[type] ?? []) {
      const { raw, reply } = await client.call(name!, key, ...rest);
      hash.update(name === "DUMP" ? raw.subarray(0, -FOOTER_BYTES) : show(reply).replace(HUGE, ""));
    }
    lines.push(`${key} ${type} ${hash.digest("hex").slice(0, 8)}`);
  }
  return lines;
}

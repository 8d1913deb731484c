/** The keys and indexes of a recorded scene, and the requests that show them. */
import assert from "node:assert/strict";
import { documents, everyType } from "../support/every-type.ts";
import type { RespClient } from "../support/resp.ts";
import { textOf, textsOf } from "../support/resp-parser.ts";
import { must, withKey } from "../values/dataset.ts";
import { FAR, TYPES, type Value } from "../values/values.ts";
import { type Answers, answersTo } from "./scenes.ts";

/** The first release with each feature. `everyType` has the types that are not listed. */
const FIRST_RELEASE: Readonly<Record<string, string>> = {
  ...{ "ReJSON-RL": "0.4.0", indexes: "0.4.0", folder: "0.6.0" },
  ...{ "MBbloom--": "0.5.0", MBbloomCF: "0.5.0", "CMSk-TYPE": "0.5.0" },
  ...{ "TopK-TYPE": "0.5.0", "TDIS-TYPE": "0.5.0" },
  ...{ "TSDB-TYPE": "0.7.0", array: "0.7.0", vectorset: "0.7.0", "spanning indexes": "0.7.0" },
  ...{ "planned stops": "0.9.0", "client addresses": "0.11.0", "notes beside the log": "0.12.0" },
};

const WRITES_BYTES_MAX = 10_000;

export function has(version: string, feature: string): boolean {
  return version.localeCompare(FIRST_RELEASE[feature]!, "en", { numeric: true }) >= 0;
}

function isSmall({ isHuge, writes }: Value): boolean {
  return !isHuge && writes().flat().join("").length < WRITES_BYTES_MAX;
}

export class Sample {
  private readonly version: string;
  private readonly requests: string[] = [];

  constructor(version: string) {
    this.version = version;
  }

  /** Writes each type, and with `"every encoding"` also in its larger forms. */
  async write(client: RespClient, prefix: string, size?: "every encoding"): Promise<void> {
    const calls = size ? everyType(prefix, 600, 120) : everyType(prefix, 3, 8);
    if (has(this.version, "ReJSON-RL")) calls.push(...documents(prefix));
    for (const words of calls) await must(client, ...words);
    await must(client, "HPEXPIREAT", `${prefix}small-hash`, FAR, "FIELDS", 1, "a");
    this.ask(`HPEXPIRETIME ${prefix}small-hash FIELDS 2 a b`);
    for (const [type, { values }] of Object.entries(TYPES)) {
      if (!(type in FIRST_RELEASE) || !has(this.version, type)) continue;
      const small = values.filter(isSmall);
      for (const [i, { writes }] of (size ? small : small.slice(0, 1)).entries())
        await Promise.all(
          writes().map((call) => must(client, ...withKey(call, prefix + type + i))),
        );
    }
    for (const key of textsOf((await must(client, "KEYS", `${prefix}*`)).reply).sort()) {
      const { reads } = TYPES[textOf((await must(client, "TYPE", key)).reply)]!;
      this.ask(`PEXPIRETIME ${key}`, ...reads.map((call) => withKey(call, key).join(" ")));
    }
    this.ask(`KEYS ${prefix}*`);
  }

  /** Indexes of hashes and of documents, over the keys that `write` gives this prefix. */
  async index(client: RespClient, prefix: string): Promise<void> {
    if (!has(this.version, "indexes")) return;
    const vector = "v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";
    for (const request of [
      `FT.CREATE ${prefix}h PREFIX 1 ${prefix} SCHEMA a NUMERIC SORTABLE b TAG t TEXT ${vector}`,
      `FT.CREATE ${prefix}j ON JSON PREFIX 1 ${prefix} SCHEMA $.2 AS two NUMERIC`,
      `FT.ALIASADD ${prefix}alias ${prefix}h`,
      `HSET ${prefix}indexed t running v AAAA`,
    ])
      await must(client, ...request.split(" "));
    const queries = ["h @a:[1,1]", "alias @b:{2}", "h run", "j @two:[1,1]"];
    this.ask(...queries.map((query) => `FT.SEARCH ${prefix}${query} NOCONTENT DIALECT 2`));
  }

  ask(...requests: string[]): void {
    this.requests.push(...requests);
  }

  async answers(client: RespClient): Promise<Answers> {
    const answers = await answersTo(client, this.requests);
    for (const [request, reply] of Object.entries(answers))
      assert.doesNotMatch(reply, request.startsWith("FT.") ? /^-|^\*1 :0/ : /^-[A-Z]/, request);
    return answers;
  }
}

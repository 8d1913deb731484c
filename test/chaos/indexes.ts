/** Search indexes in a chaos run: calls that define and fill them, and the check of a node. */
import { creation, SearchInputs } from "../../src/search/test-inputs.ts";
import type { Random } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { integerOf, itemsOf, show, textsOf } from "../support/resp-parser.ts";

export function indexCall(random: Random, lane: string): string[] {
  const inputs = new SearchInputs(random);
  const prefix = `${lane}noise:document:`;
  const type = random.pick(["HASH", "JSON"] as const);
  if (random.chance(0.05)) return creation(lane + type, type, prefix);
  if (random.chance(0.001)) return ["FT.DROPINDEX", lane + type, "DD"];
  if (random.chance(0.05)) return ["FT.SEARCH", lane + type, inputs.query()];
  return inputs.write(prefix + random.below(40), prefix + random.below(40));
}

/** Throws if an index differs from the scan. Returns what all copies must agree on. */
export async function checkedIndexes(
  client: RespClient,
  ownLanes: readonly string[],
): Promise<string> {
  const answers = [show((await client.call("FT._DUMP")).reply)];
  for (const name of textsOf((await client.call("FT._LIST")).reply)) {
    // This also completes the index, so that the check covers every shard.
    const options = "NOCONTENT WITHSCORES LIMIT 0 999".split(" ");
    const { reply } = await client.call("FT.SEARCH", name, "~red", ...options);
    // The former owner of a slot keeps the definition, and redirects its queries.
    const isOwn = ownLanes.some((lane) => name.startsWith(lane));
    if (!isOwn && show(reply).startsWith("-MOVED")) continue;
    const [, ...hits] = itemsOf(reply);
    // Ties are in the order in which a node indexed its keys.
    const scored = hits.flatMap((hit, i) => (i % 2 === 0 ? show(hit) + show(hits[i + 1]!) : []));
    answers.push(...scored.sort());
  }
  integerOf((await client.call("DEBUG", "INDEX-CHECK")).reply);
  return answers.join();
}

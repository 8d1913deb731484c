/** Primaries that differ in the search indexes which span the cluster, and the repair. */
import { fromBinary } from "../../base/bytes.ts";
import { isUp, type Member, productOf, type View } from "../../client/cluster-view.ts";
import { bytesOf } from "../../client/reply-values.ts";
import { parseCatalog } from "../../rdb/indexes-aux.ts";
import { isStalled } from "./findings.ts";
import { type Context, order, type Step } from "./job.ts";
import type { Finding } from "./plan.ts";

type Gap = { readonly node: Member; readonly holder: Member; readonly name: string };

/** For each primary, one index that it lacks, or has in another form than an earlier primary. */
async function gapsOf({ peers }: Context, view: View): Promise<Gap[]> {
  const nodes = view.members.filter(({ slots }) => slots.length > 0);
  const mayAsk = (node: Member): boolean =>
    isUp(node) && !isStalled(node) && productOf(node) === "ZeroHop";
  if (nodes.length < 2 || !nodes.every(mayAsk)) return [];
  const replies = await Promise.all(
    nodes.map(({ address }) => peers.send(address, [["FT._DUMP"]])),
  );
  if (replies.some(([dump]) => dump!.mark === "-")) return [];
  const copies = replies.map(([dump]) => {
    const { indexes } = parseCatalog(bytesOf(dump).toString("latin1"));
    const spanning = indexes.filter(({ slot }) => slot < 0);
    return new Map(
      spanning.map(({ aliases, words }) => [
        words[0]!,
        JSON.stringify([words, aliases.toSorted()]),
      ]),
    );
  });
  const names = new Set(copies.flatMap((copy) => [...copy.keys()]));
  return nodes.flatMap((node, n) => {
    for (const name of names) {
      const first = copies.findIndex((copy) => copy.has(name));
      if (copies[n]!.get(name) === copies[first]!.get(name)) continue;
      const shown = JSON.stringify(fromBinary(name));
      return [{ node, holder: nodes[first]!, name: shown }];
    }
    return [];
  });
}

export async function indexFindings(context: Context, view: View): Promise<Finding[]> {
  return (await gapsOf(context, view)).map(({ holder, name, node }) => ({
    level: "problem",
    what: `${node.name} lacks the definition of the search index ${name} that ${holder.name} has.`,
    why: "Queries of that index may fail.",
    mend: ["fix", view.seed],
  }));
}

export async function indexSteps(context: Context, view: View): Promise<Step[]> {
  const [gap] = await gapsOf(context, view);
  if (gap === undefined) return [];
  const run = (): Promise<unknown> => order(context, gap.holder, [["FT._REPAIR"]]);
  return [{ text: "Give every primary the latest definitions of the search indexes", run }];
}

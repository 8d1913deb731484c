/** Row `width`: each family of commands through each interface, the worst ratio first. */
import { withTargets } from "../measure.ts";
import { type Options, UsageError } from "../options.ts";
import { progress, type Row } from "../row.ts";
import { planServer } from "../server.ts";
import { geometricMean, inTurns, median, pairedRatio } from "../stats.ts";
import { formatNumber } from "../table.ts";
import { type Call, callsOf, fixtureOf, SIZES } from "../width-calls.ts";
import { CALLERS, openInterfaces, type Pair, type Way } from "../width-interfaces.ts";

type Result = { readonly pair: Pair; readonly cells: string[]; readonly ratio: number };

const WARM_UP_US = 15_000;

/** How many calls take `us` of CPU. Finding that out warms the code up. */
async function timesFor(way: Way, call: Call, us: number): Promise<number> {
  let times = CALLERS;
  while ((await way(call, times)) < us) times *= 2;
  return times;
}

/** Microseconds for each call, round by round: ours, and the other's. */
async function measure({ ours, theirs }: Pair, call: Call, options: Options): Promise<number[][]> {
  const sides = [];
  for (const way of [ours, theirs])
    sides.push({
      way,
      times: options.smoke
        ? 2
        : await timesFor(way, call, (options.seconds * 1e6) / (options.pairs + 2)),
    });
  return inTurns(sides, options.pairs, async ({ times, way }) => (await way(call, times)) / times);
}

async function warmUp(pairs: readonly Pair[], calls: readonly Call[]): Promise<void> {
  for (const { beside, ours, theirs } of pairs)
    for (const way of beside === "redis-server" ? [ours] : [ours, theirs])
      for (const call of calls) await timesFor(way, call, WARM_UP_US);
}

function meansOf(results: readonly Result[]): string[] {
  return [...Map.groupBy(results, ({ pair }) => pair)].map(([{ beside, name }, own]) => {
    const mean = geometricMean(own.map(({ ratio }) => ratio));
    return `${name} to ${beside}: ${formatNumber(mean)}, the geometric mean of ${own.length}`;
  });
}

export const width: Row = {
  name: "width",
  summary: "CPU per call of each family through RESP, HTTP, the store, the client and the kit",
  defaults: { pairs: 3, seconds: 0.05 },
  run(options) {
    const names = callsOf(SIZES[0]!).map(({ words }) => words[0]!);
    const unknown = options.calls.find((name) => !names.includes(name));
    if (unknown !== undefined) throw new UsageError(`--calls: this row has no ${unknown}`);
    const extra = (port: number): string[] => ["--http-port", `${port + 1}`];
    const plans = [
      { ...planServer(options, "zerohop", 1, undefined), extra, morePorts: 1 },
      planServer(options, "redis-server", 1, undefined),
    ];
    return withTargets(plans, async ([ours, redis]) => {
      const known = (await redis!.control.call("COMMAND", "LIST")) as string[];
      const interfaces = await openInterfaces(ours!, redis!);
      const results: Result[] = [];
      try {
        for (const size of options.smoke ? SIZES.slice(0, 1) : SIZES) {
          for (const words of fixtureOf(size)) await interfaces.prepare(words);
          for (const call of callsOf(size)) await interfaces.prepare(call.words);
          // Otherwise the first calls would pay for compiling what all share.
          if (!options.smoke) await warmUp(interfaces.pairs, callsOf(size));
          for (const call of callsOf(size)) {
            const name = call.words[0]!;
            if (options.calls.length > 0 && !options.calls.includes(name)) continue;
            if (!options.smoke) progress(`${size.name}: ${name}`);
            for (const pair of interfaces.pairs) {
              if (pair.onlyWrites && !call.writes) continue;
              if (pair.beside === "redis-server" && !known.includes(name.toLowerCase())) continue;
              const [mine, other] = (await measure(pair, call, options)) as [number[], number[]];
              const ratio = pairedRatio(mine, other).median;
              const [us, otherUs] = [mine, other].map((rounds) => formatNumber(median(rounds)));
              results.push({
                pair,
                ratio,
                cells: [
                  pair.name,
                  name,
                  size.name,
                  us!,
                  pair.beside,
                  otherUs!,
                  formatNumber(ratio),
                ],
              });
            }
          }
        }
      } finally {
        await interfaces.close();
      }
      return {
        title: `width: CPU per call, ${CALLERS} callers`,
        columns: ["interface", "call", "size", "us", "beside", "its us", "ratio"],
        rows: results.toSorted((a, b) => b.ratio - a.ratio).map(({ cells }) => cells),
        notes: meansOf(results),
      };
    });
  },
};

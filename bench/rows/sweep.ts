/** Row `sweep`: CPU per call of every command, with small and large values, the worst first. */
import { besideRedis } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { geometricMean } from "../stats.ts";
import { SIZES } from "../sweep-cases.ts";
import { casesOf, costs, Side } from "../sweep-side.ts";
import { formatNumber } from "../table.ts";

/** A smoke run takes one case of so many. */
const SMOKE_STEP = 4;

export const sweep: Row = {
  name: "sweep",
  summary: "CPU per call of every command with small and large values beside redis-server",
  defaults: { pairs: 3, seconds: 0.15 },
  run: (options) =>
    besideRedis(options, 1, async (targets) => {
      const { smoke } = options;
      const cases = casesOf(options.calls).filter((_, i) => !smoke || i % SMOKE_STEP === 0);
      const results: { cells: string[]; ratio: number }[] = [];
      for (const size of smoke ? SIZES.slice(0, 1) : SIZES) {
        const sides = await Promise.all(targets.map((target) => Side.open(target, size)));
        for (const calls of cases) {
          const name = calls.map((call) => call.join(" ")).join(" | ");
          if (!smoke) progress(`${size.name}: ${name}`);
          const [ours = 0, theirs = 0] = await costs(sides, calls, options);
          const ratio = ours / theirs;
          const figures = [ours, theirs, ratio].map((x) => (x >= 0 ? formatNumber(x) : "-"));
          results.push({ cells: [name.slice(0, 48), size.name, ...figures], ratio: ratio || 0 });
        }
        for (const side of sides) side.close();
      }
      const ratios = results.map(({ ratio }) => ratio).filter((ratio) => ratio > 0);
      const mean = geometricMean(ratios);
      return {
        title: "sweep: one thread, one connection, long pipelines",
        columns: ["calls", "size", "us", "redis us", "ratio"],
        rows: results.sort((a, b) => b.ratio - a.ratio).map(({ cells }) => cells),
        notes: [`geometric mean of ${ratios.length} ratios: ${formatNumber(mean)}`],
      };
    }),
};

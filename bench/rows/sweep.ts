/**
 * Row `sweep`: CPU per call of every command, with small and large values, and of some calls among
 * many clients or keys. The worst come first.
 */
import type { Target } from "../measure.ts";
import type { Options } from "../options.ts";
import { besideRedis } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { geometricMean } from "../stats.ts";
import { SIZES } from "../sweep-cases.ts";
import { SCENES } from "../sweep-scenes.ts";
import { casesOf, costs, Side } from "../sweep-side.ts";
import { Stage } from "../sweep-stage.ts";
import { formatNumber } from "../table.ts";

/** A smoke run takes one case of so many, and scenes of a tenth of their size. */
const SMOKE_STEP = 4;

type Result = { readonly cells: string[]; readonly ratio: number };

function resultOf(name: string, size: string, [ours = 0, theirs = 0]: readonly number[]): Result {
  const ratio = ours / theirs;
  const figures = [ours, theirs, ratio].map((x) => (x >= 0 ? formatNumber(x) : "-"));
  return { cells: [name.slice(0, 48), size, ...figures], ratio: ratio || 0 };
}

async function sweepCases(targets: readonly Target[], options: Options): Promise<Result[]> {
  const { smoke } = options;
  const cases = casesOf(options.calls).filter((_, i) => !smoke || i % SMOKE_STEP === 0);
  const results: Result[] = [];
  for (const size of smoke ? SIZES.slice(0, 1) : SIZES) {
    const sides = await Promise.all(targets.map((target) => Side.open(target, size)));
    for (const calls of cases) {
      const name = calls.map((call) => call.join(" ")).join(" | ");
      if (!smoke) progress(`${size.name}: ${name}`);
      const found = await costs(sides, (side) => side.prepare(calls), options);
      results.push(resultOf(name, size.name, found));
    }
    for (const side of sides) side.close();
  }
  return results;
}

async function sweepScenes(targets: readonly Target[], options: Options): Promise<Result[]> {
  const isWanted = (line: string): boolean =>
    options.calls.length === 0 || options.calls.includes(line.split(" ")[0]!);
  const stages = targets.map((target) => new Stage(target));
  const sides = await Promise.all(targets.map((target) => Side.connect(target)));
  const results: Result[] = [];
  for (const scene of SCENES.filter(({ calls }) => calls.some(isWanted))) {
    for (const size of options.smoke ? [scene.size / 10] : [scene.size, scene.size * 10]) {
      const among = `${size} ${scene.name}`;
      if (!options.smoke) progress(among);
      const areSet = await Promise.all(stages.map((stage) => stage.set(scene, size)));
      for (const line of scene.calls.filter(isWanted)) {
        const found = await costs(
          sides,
          async (side) =>
            areSet[sides.indexOf(side)] ? side.prepareLine(line, scene.blocks === true) : null,
          options,
        );
        results.push(resultOf(line, among, found));
      }
    }
  }
  for (const one of [...stages, ...sides]) one.close();
  return results;
}

export const sweep: Row = {
  name: "sweep",
  summary: "CPU per call of every command with small and large values beside redis-server",
  defaults: { pairs: 3, seconds: 0.15 },
  run: (options) =>
    besideRedis(options, 1, async (targets) => {
      const results = await sweepCases(targets, options);
      results.push(...(await sweepScenes(targets, options)));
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

import assert from "node:assert/strict";
import { test } from "node:test";
import { drawChart } from "./chart.ts";
import { summarize } from "./stats.ts";
import { formatRatio } from "./table.ts";

function tableOf(...rows: string[][]) {
  return { title: "a & b", columns: ["name", "ratio"], rows, notes: [] };
}

function ratio(median: number) {
  return formatRatio(summarize([median]));
}

test("half and double are bars of one length, on either side of 1", () => {
  const svg = drawChart(tableOf(["slow", ratio(2)], ["none", ""], ["<fast>", ratio(0.5)]));
  const bars = [...svg.matchAll(/<rect x="([\d.]+)" y="\d+" width="([\d.]+)"/g)];
  const [fast, slow] = bars.map(([, x, width]) => ({ x: Number(x), width: Number(width) }));
  assert.equal(bars.length, 2);
  assert.ok(fast!.width > 0);
  assert.deepEqual(slow, { x: fast!.x + fast!.width, width: fast!.width });
  assert.match(svg, />&#60;fast&#62;<.*>slow</s);
});

test("a table without ratios is refused", () => {
  assert.throws(() => drawChart(tableOf(["none", "12"])), /no ratios to draw/);
});

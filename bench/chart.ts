/** Draws the ratios in a table's last column as an SVG bar chart, on a logarithmic axis. */
import { MissingFigure } from "./stats.ts";
import { parseRatio, type Table } from "./table.ts";

const WIDTH = 720;
const LABEL_WIDTH = 230;
const VALUE_WIDTH = 60;
const ROW_HEIGHT = 18;
const TOP = 54;
const COLORS = { below: "#2b7bba", above: "#d9772b" };

function escaped(text: string): string {
  return text.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

function label(x: number, y: number, anchor: string, text: string): string {
  return `<text x="${x.toFixed(1)}" y="${y}" text-anchor="${anchor}">${escaped(text)}</text>`;
}

function line(x1: number, y1: number, x2: number, y2: number, color: string): string {
  return `<path d="M${x1.toFixed(1)} ${y1}L${x2.toFixed(1)} ${y2}" stroke="${color}"/>`;
}

/** Each bar runs from 1 to the median, and a line shows the range of the pairs. */
export function drawChart(table: Table): string {
  const bars = table.rows.flatMap((row) => {
    const ratio = parseRatio(row.at(-1)!);
    return ratio === null ? [] : [{ name: row[0]!, ...ratio }];
  });
  if (bars.length === 0) throw new MissingFigure(`${table.title}: no ratios to draw`);
  bars.sort((a, b) => a.median - b.median);
  const extremes = bars.flatMap(({ max, min }) => [Math.log2(max), -Math.log2(min)]);
  const doublings = Math.max(1, Math.ceil(Math.max(...extremes)));
  const xOf = (ratio: number): number =>
    LABEL_WIDTH + ((WIDTH - LABEL_WIDTH - VALUE_WIDTH) * (Math.log2(ratio) / doublings + 1)) / 2;
  const bottom = TOP + bars.length * ROW_HEIGHT;
  const parts = [label(WIDTH / 2, 20, "middle", table.title)];
  for (let power = -doublings; power <= doublings; power++) {
    const x = xOf(2 ** power);
    parts.push(line(x, TOP - 4, x, bottom, power === 0 ? "#555" : "#ddd"));
    parts.push(label(x, TOP - 10, "middle", `${2 ** power}x`));
  }
  for (const [index, { max, median, min, name }] of bars.entries()) {
    const y = TOP + index * ROW_HEIGHT;
    const [left, right] = [xOf(Math.min(median, 1)), xOf(Math.max(median, 1))];
    const place = `x="${left.toFixed(1)}" y="${y + 2}" width="${(right - left).toFixed(1)}"`;
    parts.push(
      label(LABEL_WIDTH - 10, y + 13, "end", name),
      `<rect ${place} height="14" fill="${median < 1 ? COLORS.below : COLORS.above}"/>`,
      line(xOf(min), y + 9, xOf(max), y + 9, "#222"),
      label(WIDTH - 8, y + 13, "end", `${median.toFixed(2)}x`),
    );
  }
  const size = `viewBox="0 0 ${WIDTH} ${bottom + 12}" font-family="sans-serif" font-size="12"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size}>`,
    `<title>${escaped(table.title)}</title>`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...parts,
    "</svg>\n",
  ].join("\n");
}

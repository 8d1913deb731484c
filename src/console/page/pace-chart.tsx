/** Latency and calls of each shard, since the console began to watch. */
import { amount, duration } from "../../tool/wording.ts";
import { Card, type Panel, timeOfDay, tint, useChoice, useWidth } from "./parts.tsx";

const [LEFT, TOP, BOTTOM, HEIGHT] = [56, 8, 150, 172];
const SPAN_MS_MIN = 30_000;
const LINES = [0, 1, 2, 3, 4];

/** The smallest round step with which four steps reach `max`. */
function stepFor(max: number): number {
  const unit = 10 ** Math.floor(Math.log10(max / 4));
  return unit * ([1, 2, 5].find((factor) => 4 * unit * factor >= max) ?? 10);
}

export function PaceChart({ seen: { history, missing } }: Panel) {
  const [by, tools] = useChoice({ p99: "p99", calls: "Calls" });
  const [box, width] = useWidth();
  const endMs = history.at(-1)?.unixMs ?? Date.now();
  const spanMs = Math.max(SPAN_MS_MIN, endMs - (history[0]?.unixMs ?? endMs));
  const most = Math.max(
    0,
    ...history.map(({ paces }) => Math.max(...Object.values(paces).map((pace) => pace[by] ?? 0))),
  );
  const step = stepFor(Math.max(most, by === "p99" ? 0.04 : 4));
  const x = (unixMs: number): number => width - ((endMs - unixMs) / spanMs) * (width - LEFT);
  const y = (value: number): number => BOTTOM - (value / step / 4) * (BOTTOM - TOP);
  const pathOf = (hue: number): string => {
    const values = history.map(({ paces }) => paces[hue]?.[by] ?? null);
    const point = (value: number | null, i: number): string =>
      value === null
        ? ""
        : `${typeof values[i - 1] === "number" ? "L" : "M"}${x(history[i]!.unixMs)} ${y(value)}h0`;
    return values.map(point).join("");
  };
  const hues = [...new Set(history.flatMap(({ paces }) => Object.keys(paces).map(Number)))];
  const title = by === "p99" ? "Slowest 1 % of calls" : "Calls a second";
  return (
    <Card
      title={title}
      hint={`${most === 0 ? "quiet in the " : ""}last ${duration(spanMs)}`}
      tools={tools}
      missing={missing.latency}
    >
      <div ref={box}>
        <svg class="chart" height={HEIGHT} role="img" aria-label={title}>
          {LINES.map((n) => (
            <g key={n} transform={`translate(0 ${y(n * step)})`}>
              <line x1={LEFT} x2={width} />
              <text x={LEFT - 6} y="4" text-anchor="end">
                {by === "p99" && n > 0 ? duration(n * step) : amount(n * step)}
              </text>
            </g>
          ))}
          <text x={LEFT} y={HEIGHT - 3}>
            {timeOfDay(endMs - spanMs, 8)}
          </text>
          <text x={width} y={HEIGHT - 3} text-anchor="end">
            {timeOfDay(endMs, 8)}
          </text>
          {hues.map((hue) => (
            <path key={hue} style={tint(hue)} d={pathOf(hue)} />
          ))}
        </svg>
      </div>
    </Card>
  );
}

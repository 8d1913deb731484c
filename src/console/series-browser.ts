/** A time series: its settings, and an outline of all its samples for a chart. */
import type { ServerReply } from "../client/reply-reader.ts";
import { bytesOf, itemsOf, mapOf, numberOf, stringOf } from "../client/reply-values.ts";
import { counted, grouped } from "../tool/wording.ts";
import type { Ask } from "./collection-browser.ts";
import type { SeriesChart, ValuePage } from "./picture.ts";
import { shownLine } from "./shown-text.ts";

const POINTS_MAX = 400;
/** One request aggregates about this many samples at most, so that it holds its lock briefly. */
const REQUEST_SAMPLES = 200_000;
/** Of a longer series, the chart shows the end. */
const REQUESTS_MAX = 20;
const LISTED_SAMPLES = 100;

function textOf(reply: ServerReply | undefined): string {
  return shownLine(bytesOf(reply));
}

/** Redis spells values in its own way, such as "5E-1" and "Infinity". */
function valueOf(reply: ServerReply | undefined): number {
  return Number(stringOf(reply));
}

async function chartOf(
  ask: Ask,
  samples: number,
  first: number,
  last: number,
): Promise<SeriesChart> {
  const requests = Math.min(REQUESTS_MAX, Math.ceil(samples / REQUEST_SAMPLES));
  const span = Math.ceil((last - first + 1) * Math.min(1, (requests * REQUEST_SAMPLES) / samples));
  const from = last - span + 1;
  const bucketMs = samples <= POINTS_MAX ? 1 : Math.ceil(span / POINTS_MAX);
  const stepMs = bucketMs * Math.ceil(span / bucketMs / requests);
  const points: [number, number, number][] = [];
  for (let start = from; start <= last; start += stepMs) {
    const range = [start, Math.min(last, start + stepMs - 1), "ALIGN", from];
    for (const row of itemsOf(
      await ask("TS.RANGE", ...range, "AGGREGATION", "min,max", bucketMs),
    )) {
      const [time, least, most] = itemsOf(row);
      const point: [number, number, number] = [numberOf(time), valueOf(least), valueOf(most)];
      if (point.every(Number.isFinite)) points.push(point);
    }
  }
  return { bucketMs, points };
}

function settingRows(info: ReadonlyMap<string, ServerReply>): string[][] {
  const retention = numberOf(info.get("retentionTime"));
  const lists = (name: string): ServerReply[][] =>
    itemsOf(info.get(name)).map((one) => [...itemsOf(one)]);
  const optional = (title: string, name: string): string[][] =>
    info.get(name)?.mark === "nil" ? [] : [[title, textOf(info.get(name))]];
  return [
    ["Retention", retention === 0 ? "forever" : `${grouped(retention)} ms`],
    ...optional("Duplicate policy", "duplicatePolicy"),
    ...lists("labels").map(([name, value]) => ["Label", `${textOf(name)}=${textOf(value)}`]),
    ...optional("Source", "sourceKey"),
    ...lists("rules").map(([key, bucketMs, aggregator]) => [
      "Rule",
      `${stringOf(aggregator)} of each ${grouped(numberOf(bucketMs))} ms into ${textOf(key)}`,
    ]),
  ];
}

/** Whether the key is the source or the destination of a compaction rule, which DUMP leaves out. */
export async function hasRules(ask: Ask): Promise<boolean> {
  if (stringOf(await ask("TYPE")) !== "TSDB-TYPE") return false;
  const info = mapOf(await ask("TS.INFO"));
  return itemsOf(info.get("rules")).length > 0 || info.get("sourceKey")?.mark !== "nil";
}

/** The samples come newest first. A cursor is `=` and the time to go on with. */
export async function seriesPage(ask: Ask, cursor: string): Promise<ValuePage> {
  const info = mapOf(await ask("TS.INFO"));
  const [samples, first, last] = ["totalSamples", "firstTimestamp", "lastTimestamp"].map((name) =>
    numberOf(info.get(name)),
  ) as [number, number, number];
  const isFirst = !cursor.startsWith("=");
  const to = isFirst ? "+" : cursor.slice(1);
  const listed = itemsOf(await ask("TS.REVRANGE", "-", to, "COUNT", LISTED_SAMPLES + 1)).map(
    (row) => {
      const [time, value] = itemsOf(row);
      return [stringOf(time), String(valueOf(value))];
    },
  );
  const rows = listed.slice(0, LISTED_SAMPLES);
  return {
    what: `time series, ${counted(samples, "sample")}`,
    facts: settingRows(info),
    rows,
    parts: rows.map(() => null),
    next: listed.length > LISTED_SAMPLES ? `=${listed.at(-1)![0]}` : null,
    ...(isFirst && samples > 0 ? { chart: await chartOf(ask, samples, first, last) } : {}),
  };
}

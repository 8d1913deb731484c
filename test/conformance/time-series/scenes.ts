/**
 * Calls whose replies are recorded from RedisTimeSeries. Each scene begins with an empty database.
 * They avoid the cases that docs/reference/differences.md lists.
 */
import { AGGREGATORS, DUPLICATE_POLICIES } from "../../../src/config/directives/time-series.ts";
import type { Random } from "../../support/random.ts";

/** Words are separated by blanks. */
export type Scene = string[];

const SETTINGS = [
  ...["RETENTION", "RETENTION x", "RETENTION -1", "RETENTION 7", "CHUNK_SIZE", "CHUNK_SIZE 40"],
  ...["CHUNK_SIZE 52", "CHUNK_SIZE 1048584", "ENCODING", "ENCODING x", "UNCOMPRESSED", "LABELS"],
  ...["DUPLICATE_POLICY", "DUPLICATE_POLICY x", "IGNORE 1", "IGNORE -1 0", "IGNORE 1 0.5"],
  ...["LABELS a", "LABELS a b,c", "LABELS a b IGNORE 3 4", "LABELS a b a c", "unknown"],
];
const VALUES = [
  ...["0", "-0", "0.5", "-1.25e-7", "1E+2", "1e15", "1e16", "9007199254740994", "1e22", "1e-999"],
  ...["12345678901234568", "123456789012345680", "1.7976931348623157e308", "5e-324", "nan", "-NaN"],
  ...["inf", "+1", "01", ".5", "5.", "1e", "1e999", "0x1", "x"],
];
const OPTIONS = [
  ...[
    "COUNT",
    "COUNT x",
    "COUNT 0",
    "AGGREGATION",
    "AGGREGATION x 1",
    "AGGREGATION min 0",
    "ALIGN 1",
  ],
  ...["AGGREGATION min, 1", "AGGREGATION count 5 COUNT 1", "EMPTY AGGREGATION min 1", "EMPTY"],
  ...[
    "AGGREGATION min 1 BUCKETTIMESTAMP x",
    "BUCKETTIMESTAMP + AGGREGATION min 1",
    "FILTER_BY_TS x",
  ],
  ...["ALIGN - AGGREGATION min 1", "ALIGN end AGGREGATION min 1", "ALIGN x AGGREGATION min 1"],
  ...["FILTER_BY_VALUE x 1", "FILTER_BY_VALUE 1 x", "FILTER_BY_VALUE -inf inf"],
];
const OTHERS = [
  ...[
    "TS.CREATE s",
    "TS.ADD s x 1",
    "TS.ADD s -1 1",
    "TS.ADD s 1 1",
    "TS.ADD s 1 1 ON_DUPLICATE x",
  ],
  ...["TS.MADD s 1", "TS.MADD s 1 1 s", "TS.MADD s 2 x text 1 1 none 1 1 s 2 2", "TS.INCRBY s x"],
  ...[
    "TS.INCRBY s 1 TIMESTAMP x",
    "TS.INCRBY s 1 TIMESTAMP 1",
    "TS.INCRBY s inf TIMESTAMP 3",
    "TS.GET s",
  ],
  ...["TS.DECRBY s inf TIMESTAMP 4", "TS.DECRBY s 1 TIMESTAMP 5", "TS.GET s x", "TS.GET s a b"],
  ...["TS.RANGE s x 1", "TS.RANGE s 0 -1", "TS.RANGE s 9 1", "TS.RANGE s 0 9223372036854775807"],
  ...["TS.DEL s + -", "TS.DELETERULE s d", "TS.CREATE d", "TS.CREATE e", "TS.INFO e DEBUG"],
  ...["s s", "s none", "text d", "s d", "s d", "d e", "e s", "e d"].map(
    (keys) => `TS.CREATERULE ${keys} AGGREGATION max 5`,
  ),
  ...["max", "max 5 x", "max,min 5", "x 5", "max 5 1 1"].map(
    (r) => `TS.CREATERULE s e AGGREGATION ${r}`,
  ),
  ...["RENAME s t", "RENAME d u", "TS.INFO t", "TS.INFO u", "COPY t c", "TS.INFO c", "DEL u"],
  ...["TS.CREATE u", "TS.INFO t", "TS.DELETERULE t u", "TS.QUERYINDEX a", "TS.QUERYINDEX a= a!=b"],
  ...["TS.QUERYINDEX a=(b", "TS.QUERYINDEX a=(b,,c)", "TS.QUERYINDEX a=()", "TS.MGET a=b a=b"],
  ...["TS.MGET WITHLABELS SELECTED_LABELS a FILTER a=b", "TS.MGET SELECTED_LABELS FILTER a=b"],
  ...[
    "a=b",
    "FILTER",
    "GROUPBY a FILTER a=b",
    "FILTER a=b GROUPBY a",
    "FILTER a=b GROUPBY a REDUCE twa",
  ].map((rest) => `TS.MRANGE - + ${rest}`),
  "TS.MRANGE - + AGGREGATION min,max 1 FILTER a=b GROUPBY a REDUCE min",
];

export function edgeScenes(): Scene[] {
  const ofKeys = ["GET K", "INFO K", "ALTER K", "RANGE K - +", "DEL K 0 1", "DELETERULE K s"];
  return [
    SETTINGS.flatMap((words, n) => [`TS.CREATE k${n} ${words}`, `TS.INFO k${n}`]),
    VALUES.flatMap((value, n) => [`TS.ADD k ${n} ${value}`, "TS.GET k"]),
    [
      ...["SET text a", "TS.ADD s 1 1 LABELS a b", "TS.ADD text 1 1", "TS.INCRBY text 1"],
      ...["text", "none"].flatMap((key) => ofKeys.map((call) => `TS.${call.replace("K", key)}`)),
      ...OPTIONS.flatMap((words) => [`TS.RANGE s - + ${words}`]),
      ...OTHERS,
    ],
  ];
}

class Maker {
  readonly calls: Scene = [];
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  maybe(chance: number, words: string): string {
    return this.#random.chance(chance) ? ` ${words}` : "";
  }

  /** Quarters, whose sums do not depend on their order. */
  value(): string {
    return String(this.#random.between(-40, 40) / 4);
  }

  bounds(): [number, number] {
    const from = this.#random.below(300);
    return [from, from + this.#random.below(200)];
  }

  create(key: string, labels = ""): void {
    const random = this.#random;
    const policy = random.pick(DUPLICATE_POLICIES);
    const encoding = random.pick(["COMPRESSED", "UNCOMPRESSED"]);
    this.calls.push(
      `TS.CREATE ${key} CHUNK_SIZE 48 ENCODING ${encoding} DUPLICATE_POLICY ${policy}${labels}`,
    );
  }

  /** The bounds, the options before the labels, and those after. */
  range(mayHaveSeveral: boolean): string {
    const random = this.#random;
    const [from, to] = this.bounds();
    const isWhole = random.chance(0.3);
    const names = Array.from({ length: mayHaveSeveral ? random.pick([1, 1, 3]) : 1 }, () =>
      random.pick([...AGGREGATORS, "twa", "twa"]),
    );
    const isWeighted = names.includes("twa");
    const times = Array.from({ length: 30 }, () => from + random.below(100)).join(" ");
    const alignment = isWhole ? 0 : random.pick(["start", "+", random.below(50)]);
    return (
      (isWhole ? "- +" : `${from + 30} ${to + 30}`) +
      this.maybe(isWeighted ? 0 : 0.1, `FILTER_BY_TS ${times}`) +
      this.maybe(isWeighted ? 0 : 0.2, `FILTER_BY_VALUE ${this.value()} 10`) +
      this.maybe(0.5, `COUNT ${random.between(1, 9)}`) +
      this.maybe(
        0.8,
        `ALIGN ${alignment} AGGREGATION ${names} ${random.between(3, 30)}` +
          this.maybe(isWeighted ? 0 : 0.3, `BUCKETTIMESTAMP ${random.pick(["-", "mid", "+"])}`) +
          this.maybe(0.4, "EMPTY"),
      )
    );
  }
}

function samplesScene(random: Random): Scene {
  const make = new Maker(random);
  const { calls } = make;
  make.create("k", make.maybe(0.3, "RETENTION 150") + make.maybe(0.3, "IGNORE 3 2"));
  for (let n = 0, time = 0; n < 60; n++) {
    time += random.pick([1, 1, 3, 5, 30]);
    const value = random.chance(0.1) ? "nan" : make.value();
    if (random.chance(0.1)) calls.push(`TS.INCRBY k ${make.value()} TIMESTAMP ${time}`);
    else if (random.chance(0.8)) calls.push(`TS.ADD k ${time} ${value}`);
    else calls.push(`TS.MADD k ${Math.max(0, time - random.below(160))} ${value} k ${time} 1`);
  }
  for (let n = 0; n < 25; n++)
    calls.push(`TS.${random.pick(["RANGE", "REVRANGE"])} k ${make.range(true)}`);
  const from = random.between(300, 450);
  return [...calls, `TS.DEL k ${from} ${from + 60}`, "TS.GET k", "TS.RANGE k - +"];
}

/** Times and values of every width that the compression has. */
function widthsScene(random: Random): Scene {
  const calls = [`TS.CREATE k CHUNK_SIZE ${random.pick([48, 128, 4096])}`];
  for (let n = 0, [time, step] = [0, 1]; n < 60; n++) {
    const change = 2 ** random.pick([0, 4, 7, 10, 14, 31, 40]) + random.between(-1, 1);
    step = Math.max(1, step + random.pick([0, change, -change]));
    const value =
      (random.below(2 ** 30) / random.pick([1, 3, 1024])) * 10 ** random.between(-9, 12);
    calls.push(`TS.ADD k ${(time += step)} ${random.pick([value, value, n, n / 8, 7, 7])}`);
  }
  return [...calls, "TS.RANGE k - +", "TS.INFO k DEBUG", "DUMP k"];
}

function rulesScene(random: Random): Scene {
  const make = new Maker(random);
  const { calls } = make;
  make.create("k");
  const keys = ["a", "b", "c", "d"];
  const isWeighted = random.chance(0.3);
  for (const key of keys) {
    const name = isWeighted
      ? "twa"
      : random.pick(AGGREGATORS.filter((one) => !/twa|nan/.test(one)));
    make.create(key);
    calls.push(
      `TS.CREATERULE k ${key} AGGREGATION ${name} ${random.between(5, 40)} ${random.below(9)}`,
    );
  }
  let time = 50;
  for (let n = 0; n < 50; n++) {
    const earlier = time - random.below(45);
    if (n < 9 || random.chance(0.7))
      calls.push(`TS.ADD k ${(time += random.between(1, 15))} ${make.value()}`);
    else if (isWeighted || random.chance(0.6)) calls.push(`TS.ADD k ${earlier} ${make.value()}`);
    else
      calls.push(`TS.DEL k ${earlier} ${earlier + random.between(15, 40)}`, `TS.ADD k ${++time} 1`);
    if (random.chance(0.2)) calls.push(`TS.GET ${random.pick(keys)} LATEST`);
  }
  const reads = keys.flatMap((key) => [
    `TS.RANGE ${key} - + LATEST`,
    `TS.REVRANGE ${key} - + COUNT 2`,
  ]);
  return [...calls, ...reads, "TS.INFO k", "TS.INFO a"];
}

function labelsScene(random: Random): Scene {
  const make = new Maker(random);
  const { calls } = make;
  const labels = (): string =>
    ` LABELS all x${["a", "b"].map((name) => make.maybe(0.8, `${name} ${random.below(3)}`)).join("")}`;
  for (let n = 0; n < 6; n++) {
    make.create(`k${n}`, labels());
    for (let time = random.below(400); time < 300; time += 10 * random.between(1, 9))
      calls.push(`TS.ADD k${n} ${time - (time % 10)} ${random.chance(0.1) ? "nan" : make.value()}`);
  }
  calls.push(`TS.ALTER k0${labels()}`, "RENAME k1 r", "COPY k2 c", "DEL k3");
  for (let n = 0; n < 12; n++) {
    const other = random.pick(["b=1", "b!=1", "b=", "b!=", "b=(0,2)", "b!=(0,2)"]);
    const filters = random.pick(["all=x", "a=1", "a=(0,1)"]) + make.maybe(0.6, other);
    const shown = random.pick(["", " WITHLABELS", " SELECTED_LABELS B none __reducer__"]);
    const reducer = random.pick(["sum", "min", "max", "avg", "range", "count", "countnan"]);
    const group = make.maybe(0.5, `GROUPBY a REDUCE ${reducer}`);
    const range =
      group === ""
        ? make.range(true)
        : `- +${make.maybe(0.5, "COUNT 3")}${make.maybe(0.5, "AGGREGATION last 50")}`;
    calls.push(
      `TS.${random.pick(["MRANGE", "MREVRANGE"])} ${range}${shown} FILTER ${filters}${group}`,
    );
    if (n % 3 === 0) calls.push(`TS.QUERYINDEX ${filters}`, `TS.MGET${shown} FILTER ${filters}`);
  }
  return calls;
}

export function randomScenes(random: Random, rounds: number): Scene[] {
  return Array.from({ length: rounds }, () =>
    [samplesScene, widthsScene, rulesScene, labelsScene].map((scene) => scene(random)),
  ).flat();
}

/** Random documents and queries over one schema, for hashes and for JSON. */
import type { Random } from "../base/random.ts";

const WORDS =
  "run runs running runner dog dogs red reed read blue hello help world cities city".split(" ");
const TAGS = ["x", "xy", "Y", "z", "big box"];
const FIELDS = [
  "t TEXT WEIGHT 2",
  "u TEXT",
  "g TAG INDEXMISSING",
  "n NUMERIC SORTABLE",
  "p GEO",
  "v VECTOR HNSW 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2",
];

export function creation(name: string, type: "HASH" | "JSON", prefix: string): string[] {
  const fields = FIELDS.map((field) => (type === "JSON" ? `$.${field[0]} AS ${field}` : field));
  return [
    "FT.CREATE",
    name,
    "ON",
    type,
    "PREFIX",
    "1",
    prefix,
    "SCHEMA",
    ...fields.join(" ").split(" "),
  ];
}

export function blobOf(vector: ArrayLike<number>): string {
  return Buffer.from(Float32Array.from(vector).buffer).toString("latin1");
}

export class SearchInputs {
  private readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  private some<T>(limit: number, make: () => T): T[] {
    return Array.from({ length: 1 + this.random.below(limit) }, make);
  }

  vector(): number[] {
    return [0, 1, 2].map(() => this.random.below(256) / 16);
  }

  /** Some fields are missing, and now and then a number is none. */
  private fields(isJson: boolean): [string, unknown][] {
    const { random } = this;
    const text = (limit: number): string => this.some(limit, () => random.pick(WORDS)).join(" ");
    const all = {
      t: text(4),
      u: text(random.chance(0.2) ? 20 : 3),
      g: this.some(2, () => random.pick(TAGS)),
      n: random.chance(0.04) ? "many" : this.some(isJson ? 3 : 1, () => random.below(20) - 5),
      p: `${random.below(8)},${random.below(8)}`,
      v: isJson ? this.vector() : blobOf(this.vector()),
    };
    return [...Object.entries(all).filter(() => random.chance(0.8)), ["other", 1]];
  }

  hash(key: string): string[] {
    return ["HSET", key, ...this.fields(false).flat().map(String)];
  }

  json(key: string): string[] {
    return ["JSON.SET", key, "$", JSON.stringify(Object.fromEntries(this.fields(true)))];
  }

  /** Any kind of change of two keys. */
  write(key: string, other: string): string[] {
    const { random } = this;
    if (random.chance(0.5)) return random.chance(0.5) ? this.hash(key) : this.json(key);
    const field = random.pick([..."tugnpv"]);
    const ms = 1 + random.below(300);
    const line = random.pick([
      `DEL ${key}`,
      `SET ${key} text`,
      `RENAME ${key} ${other}`,
      `COPY ${key} ${other} REPLACE`,
      `MOVE ${key} 1`,
      `PEXPIRE ${key} ${ms}`,
      `PEXPIRE ${key} 0`,
      `PERSIST ${key}`,
      `UNLINK ${key} ${other}`,
      `SUNIONSTORE ${key} ${other}`,
      `HDEL ${key} ${field} other`,
      `HINCRBY ${key} n 2`,
      `HINCRBYFLOAT ${key} n 0.5`,
      `HSETNX ${key} g z`,
      `HPEXPIRE ${key} ${ms} FIELDS 2 ${field} other`,
      `HPEXPIRE ${key} 0 FIELDS 1 ${field}`,
      `HPERSIST ${key} FIELDS 1 ${field}`,
      `HSETEX ${key} PX ${ms} FIELDS 2 t dogs g x`,
      `HGETDEL ${key} FIELDS 1 ${field}`,
      `HGETEX ${key} PX ${ms} FIELDS 1 ${field}`,
      `JSON.DEL ${key} $.${field}`,
      `JSON.DEL ${key}`,
      `JSON.ARRAPPEND ${key} $.n 7`,
      `JSON.ARRPOP ${key} $.g`,
      `JSON.NUMINCRBY ${key} $.n[*] 1`,
      `JSON.MERGE ${key} $ {"t":"blue"}`,
      `JSON.MSET ${key} $ {} ${other} $ {"n":1}`,
    ]);
    return line.split(" ");
  }

  query(depth = 2): string {
    const { random } = this;
    if (depth > 0 && random.chance(0.6)) {
      const [a, b] = [this.query(depth - 1), this.query(depth - 1)];
      return random.pick([`(${a}) (${b})`, `(${a}) | (${b})`, `(${a}) (-(${b}))`]);
    }
    const [a, b] = [random.pick(WORDS), random.pick(WORDS)];
    const n = random.below(20) - 5;
    return random.pick([
      a,
      `${a} ${b}`,
      `@t:${a}`,
      `@u:(${a}|${b})`,
      `@t|u:${a}`,
      `@u:"${a} ${b}"`,
      `${a.slice(0, 2)}*`,
      `@t:*${a.slice(-2)}`,
      `%${a}%`,
      `@g:{${random.pick(TAGS)}}`,
      `@g:{z | ${random.pick(TAGS)}}`,
      "@g:{bi*}",
      `@n:[${n} ${n + 3}]`,
      `@n:[(${n} +inf]`,
      `@n:[-inf (${n}]`,
      `@p:[${random.below(8)} 3 290 km]`,
    ]);
  }
}

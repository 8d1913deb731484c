/** Row `search`: CPU of selective and broad queries, beside Redis with `--search-module`. */
import assert from "node:assert/strict";
import { Random } from "../../src/base/random.ts";
import { info, infoNumber, type Reply } from "../control.ts";
import { cpuUsOf, type Target, withTargets } from "../measure.ts";
import type { Options } from "../options.ts";
import { warmRounds } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { planServer } from "../server.ts";
import { median } from "../stats.ts";

const BATCH = 200;
/** Of each query, whatever the number of documents. */
const MATCHES = 20;
const QUERIES_PER_SECOND = 5000;
const CREATE = "FT.CREATE i SCHEMA owner TAG price NUMERIC body TEXT".split(" ");

const QUERIES: Readonly<Record<string, (group: number) => string>> = {
  tag: (group) => `@owner:{u${group}}`,
  numeric: (group) => `@price:[${group} (${group + 1}]`,
  text: (group) => `topic${group}`,
  "text, a common and a rare word": (group) => `report topic${group}`,
};

/** There are so many times fewer articles than documents. */
const DOCUMENTS_PER_ARTICLE = 5;
const CREATE_ARTICLES =
  "FT.CREATE a SCHEMA title TEXT SORTABLE body TEXT category TAG SORTABLE id TAG n NUMERIC";
const IDS = Array.from({ length: 5000 }, (_, n) => `i${3 * n}`).join("|");

/** Each with the calls of a round. Word n has a share of about 1 / 10n among all words. */
const ARTICLE_QUERIES: Readonly<Record<string, readonly [calls: number, request: string[]]>> = {
  count: [1000, ["FT.SEARCH", "a", "*", "LIMIT", "0", "0"]],
  "a common word": [50, ["FT.SEARCH", "a", "w3a"]],
  SORTBY: [20, ["FT.SEARCH", "a", "*", "SORTBY", "title"]],
  GROUPBY: [20, "FT.AGGREGATE a * GROUPBY 1 @category REDUCE COUNT 0".split(" ")],
  phrase: [50, ["FT.SEARCH", "a", '"w5a w6a"']],
  infix: [200, ["FT.SEARCH", "a", "*base*"]],
  "a union of 5,000 ids": [10, ["FT.SEARCH", "a", `@id:{${IDS}}`, "NOCONTENT"]],
  "one id": [3000, ["FT.SEARCH", "a", "@id:{i7}"]],
};

/** The server's microseconds of CPU for each of so many calls. */
export async function cpuPerCall(
  target: Target,
  count: number,
  call: (n: number) => Promise<unknown>,
): Promise<number> {
  const spent = await cpuUsOf(target, async () => {
    for (let first = 0; first < count; first += BATCH)
      await Promise.all(
        Array.from({ length: Math.min(BATCH, count - first) }, (_, n) => call(first + n)),
      );
  });
  return spent / count;
}

/** Returns the CPU and the bytes of each insert. */
export async function fillWith(
  target: Target,
  count: number,
  request: (n: number) => string[],
): Promise<[us: number, bytes: number]> {
  const { control, server } = target;
  const used = async (): Promise<number> =>
    infoNumber(await info(control, "memory"), "used_memory");
  progress(`${count} inserts into ${server.kind}`);
  const before = await used();
  const us = await cpuPerCall(target, count, (n) => control.call(...request(n)));
  return [us, ((await used()) - before) / count];
}

async function fill(target: Target, groups: number): Promise<[us: number, bytes: number]> {
  const random = new Random(1);
  await target.control.call(...CREATE);
  return fillWith(target, groups * MATCHES, (n) => {
    const group = n % groups;
    const words = Array.from({ length: 10 }, () => `w${Math.floor(10_000 ** random.float())}`);
    const body = `report topic${group} ${words.join(" ")}`;
    return ["HSET", `d:${n}`, "owner", `u${group}`, "price", `${group}.${n % 97}`, "body", body];
  });
}

async function fillArticles(target: Target, count: number): Promise<[us: number, bytes: number]> {
  const random = new Random(1);
  const words = (length: number): string =>
    Array.from({ length }, () => `w${Math.floor(20_000 ** random.float()).toString(36)}a`).join(
      " ",
    );
  await target.control.call(...CREATE_ARTICLES.split(" "));
  return fillWith(target, count, (n) => {
    const body = words(40) + (n % 50 === 0 ? " database" : "");
    const fields = { title: words(3), body, category: `c${n % 20}`, id: `i${n}`, n: `${n}` };
    return ["HSET", `a:${n}`, ...Object.entries(fields).flat()];
  });
}

function fillRows(kind: string, fills: readonly [us: number, bytes: number][]): string[][] {
  return [`HSET of ${kind}s`, `bytes per ${kind}`].map((name, i) => [
    name,
    ...fills.map((one) => one[i]!.toFixed(0)),
  ]);
}

async function documentRows(
  options: Options,
  targets: readonly Target[],
  sizes: readonly number[],
): Promise<string[][]> {
  const queries = options.smoke ? 20 : Math.ceil(QUERIES_PER_SECOND * options.seconds);
  const groupsOf = (target: Target): number => Math.ceil(sizes[targets.indexOf(target)]! / MATCHES);
  const fills: [number, number][] = [];
  for (const target of targets) fills.push(await fill(target, groupsOf(target)));
  const rows = fillRows("document", fills);
  const random = new Random(2);
  for (const [name, queryOf] of Object.entries(QUERIES)) {
    const rounds = await warmRounds(options, targets, (target) =>
      cpuPerCall(target, queries, async () => {
        const query = queryOf(random.below(groupsOf(target)));
        const reply = await target.control.call("FT.SEARCH", "i", query);
        assert.equal((reply as Reply[])[0], MATCHES);
      }),
    );
    rows.push([name, ...rounds.map((some) => median(some).toFixed(0))]);
  }
  return rows;
}

async function articleRows(
  options: Options,
  targets: readonly Target[],
  sizes: readonly number[],
): Promise<string[][]> {
  const fills: [number, number][] = [];
  for (const [i, target] of targets.entries())
    fills.push(await fillArticles(target, Math.ceil(sizes[i]! / DOCUMENTS_PER_ARTICLE)));
  const rows = fillRows("article", fills);
  for (const [name, [calls, request]] of Object.entries(ARTICLE_QUERIES)) {
    const count = options.smoke ? 2 : Math.ceil(calls * options.seconds);
    const rounds = await warmRounds(options, targets, (target) =>
      cpuPerCall(target, count, async () =>
        assert.ok(Array.isArray(await target.control.call(...request))),
      ),
    );
    rows.push([`articles: ${name}`, ...rounds.map((some) => median(some).toFixed(0))]);
  }
  return rows;
}

export const search: Row = {
  name: "search",
  summary: "CPU of selective and broad queries, and memory per document",
  defaults: { pairs: 3, seconds: 1, keys: [100_000, 1_000_000] },
  async run(options) {
    const { searchModule, smoke } = options;
    const sizes = smoke ? [100, 200] : [...options.keys];
    const plans = sizes.map(() => planServer(options, "zerohop", 1, undefined));
    if (searchModule !== undefined) {
      plans.push({
        ...plans[0]!,
        kind: "redis-server",
        extra: () => ["--loadmodule", searchModule],
      });
      sizes.push(sizes[0]!);
    }
    // Each has fresh servers, since a dropped index is freed in the background.
    const rows: string[][] = [];
    for (const rowsOf of [documentRows, articleRows])
      rows.push(...(await withTargets(plans, (targets) => rowsOf(options, targets, sizes))));
    return {
      title: "search: one thread, pipelined",
      columns: ["us of CPU", ...plans.map(({ kind }, i) => `${kind} ${sizes[i]}`)],
      rows,
      notes: [
        `a query of documents has ${MATCHES} matches, of which 10 are returned`,
        `there is an article of 43 words for every ${DOCUMENTS_PER_ARTICLE} documents`,
        "target: at most twice Redis's time, and 1.3 times its bytes",
        "target at ten times the size: twice the time for documents, ten times for articles",
      ],
    };
  },
};

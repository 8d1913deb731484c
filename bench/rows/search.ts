/** Row `search`: CPU of selective queries, beside Redis with `--search-module`. */
import assert from "node:assert/strict";
import { Random } from "../../src/base/random.ts";
import { info, infoNumber, type Reply } from "../control.ts";
import { cpuUsOf, type Target, withTargets } from "../measure.ts";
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

export const search: Row = {
  name: "search",
  summary: "CPU of selective tag, numeric and text queries, and memory per document",
  defaults: { pairs: 3, seconds: 1, keys: [100_000, 1_000_000] },
  run(options) {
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
    const queries = smoke ? 20 : Math.ceil(QUERIES_PER_SECOND * options.seconds);
    return withTargets(plans, async (targets) => {
      const groupsOf = (target: Target): number =>
        Math.ceil(sizes[targets.indexOf(target)]! / MATCHES);
      const fills: [number, number][] = [];
      for (const target of targets) fills.push(await fill(target, groupsOf(target)));
      const rows = ["HSET", "bytes per document"].map((name, i) => [
        name,
        ...fills.map((one) => one[i]!.toFixed(0)),
      ]);
      const random = new Random(2);
      for (const [name, queryOf] of Object.entries(QUERIES)) {
        const rounds = await warmRounds(options, targets, (target) =>
          cpuPerCall(target, queries, async () => {
            const reply = await target.control.call(
              "FT.SEARCH",
              "i",
              queryOf(random.below(groupsOf(target))),
            );
            assert.equal((reply as Reply[])[0], MATCHES);
          }),
        );
        rows.push([name, ...rounds.map((some) => median(some).toFixed(0))]);
      }
      return {
        title: `search: ${MATCHES} matches, of which 10 are returned; one thread, pipelined`,
        columns: ["us of CPU", ...plans.map(({ kind }, i) => `${kind} ${sizes[i]}`)],
        rows,
        notes: [
          "target: at most twice Redis's time, and twice our own at a tenth of the documents",
        ],
      };
    });
  },
};

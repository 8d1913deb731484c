/**
 * Row `json`: CPU per command on documents of 1 KB and on one of 1 MB, beside Redis with `--json-
 * module`.
 */
import { cpuUsOf, withTargets } from "../measure.ts";
import { pinPlan } from "../options.ts";
import { peerCells, warmRounds } from "../peers.ts";
import { allowedCores } from "../process-stats.ts";
import { runWords } from "../redis-benchmark.ts";
import { progress, type Row } from "../row.ts";
import { planServer } from "../server.ts";
import { summarize } from "../stats.ts";
import { formatSummary } from "../table.ts";
import { paddedKey } from "../workload.ts";

const ORDER = JSON.stringify({
  id: 123456,
  customer: { name: "Ada_Lovelace", email: "ada@example.com", verified: true, phone: null },
  items: Array.from({ length: 8 }, (_, n) => ({
    sku: `SKU-${1000 + n}`,
    title: `Analytical_engine,_spare_part_${n}`,
    price: 19.5 + n,
    count: n,
    tags: ["brass", "new"],
  })),
  views: 0,
});
const HISTORY = JSON.stringify({
  items: Array.from({ length: 10_000 }, (_, id) => ({
    id,
    role: "user",
    text: "words ".repeat(10),
  })),
  users: Object.fromEntries(Array.from({ length: 10_000 }, (_, n) => [`u${n}`, n])),
});
const REQUESTS_PER_SECOND = 100_000;

const WORKLOADS: Readonly<Record<string, string>> = {
  "JSON.SET $": `JSON.SET k# $ ${ORDER}`,
  "JSON.GET": "JSON.GET k#",
  "JSON.GET $": "JSON.GET k# $",
  "JSON.GET, a member": "JSON.GET k# $.customer.email",
  "JSON.GET, a filter": "JSON.GET k# $.items[?(@.price>24)].sku",
  "JSON.SET, a member": "JSON.SET k# $.customer.verified false",
  "JSON.NUMINCRBY, the last member": "JSON.NUMINCRBY k# $.views 1",
  "JSON.SET, in an element, 1 MB": "JSON.SET history $.items[5000].role false",
  "JSON.NUMINCRBY, in a wide object, 1 MB": "JSON.NUMINCRBY history $.users.u5000 1",
  "JSON.GET, the last element, 1 MB": "JSON.GET history $.items[-1]",
  "JSON.ARRAPPEND, 1 MB": "JSON.ARRAPPEND history $.items 1",
};

export const json: Row = {
  name: "json",
  summary: "CPU per command on JSON documents",
  defaults: { pairs: 3, seconds: 1, keys: [10_000] },
  async run(options) {
    const { jsonModule, smoke } = options;
    const pin = pinPlan(allowedCores(), 1, options.pin);
    const plans = [planServer(options, "zerohop", 1, pin.server)];
    if (jsonModule !== undefined)
      plans.push({ ...plans[0]!, kind: "redis-server", extra: () => ["--loadmodule", jsonModule] });
    const keys = smoke ? 100 : options.keys[0]!;
    const requests = smoke ? 800 : Math.ceil(REQUESTS_PER_SECOND * options.seconds);
    const rows: string[][] = [];
    await withTargets(plans, async (targets) => {
      for (const { control } of targets) await control.call("JSON.SET", "history", "$", HISTORY);
      for (const { control } of targets)
        for (let n = 0; n < keys; n++)
          await control.call("JSON.SET", paddedKey("k", n), "$", ORDER);
      for (const [name, request] of Object.entries(WORKLOADS)) {
        progress(name);
        const rounds = await warmRounds(options, targets, async (target) => {
          const plan = { port: target.server.port, requests, keys, cores: pin.generator };
          return (await cpuUsOf(target, () => runWords(plan, request))) / requests;
        });
        rows.push([
          name,
          ...(rounds.length > 1 ? peerCells(rounds) : [formatSummary(summarize(rounds[0]!))]),
        ]);
      }
    });
    return {
      title: `json: documents of ${ORDER.length} bytes, one thread`,
      columns: [
        "us of CPU, pipeline 16",
        "zerohop",
        ...(plans.length > 1 ? ["redis-server", "ratio"] : []),
      ],
      rows,
      notes: [
        plans.length > 1
          ? "target: a ratio of at most 1 for whole documents"
          : "--json-module PATH adds the redis-server of the PATH with that module",
      ],
    };
  },
};

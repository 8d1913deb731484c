/** Row `scripts`: what a script that mostly computes gains from more threads. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { type Target, withTargets } from "../measure.ts";
import { kindsOf, peerCells, peerColumns, warmRounds } from "../peers.ts";
import { runWords } from "../redis-benchmark.ts";
import { progress, type Row } from "../row.ts";
import { planServer } from "../server.ts";
import { inTurns, pairedRatio } from "../stats.ts";
import { formatRatio } from "../table.ts";

const TURNS = 50_000;
/** The load generator shares the cores, and takes less of them when calls are this much longer. */
const LONGER = 10;
const script = (turns: number): string =>
  `local s = 0 for i = 1, ${turns} do s = s + i % 7 end return redis.call('SET', KEYS[1], s)`;
const LIBRARY = `#!lua name=bench\nredis.register_function('sum', function(KEYS) ${script(TURNS)} end)`;
/** About what one of our threads does; a peer takes this many times as long. */
const CALLS_PER_SECOND = 3000;
const PEER_SLOWDOWN = 3;
/** Until V8 has compiled the path of a call, its compiler takes the core of the second thread. */
const WARM_UP_ROUNDS = 10;

const BARE_LOOP = `const { parentPort, workerData: ms } = require("node:worker_threads");
  const sum = () => { let s = 0; for (let i = 1; i <= ${TURNS}; i++) s += i % 7; return s; };
  let total = 0;
  for (const end = Date.now() + ms; Date.now() < end; ) total += sum();
  parentPort.postMessage(total);`;

/** The work that so many threads get done, with no server and no load generator. */
async function bareWork(threads: number, seconds: number): Promise<number> {
  const run = () =>
    once(new Worker(BARE_LOOP, { eval: true, workerData: 1000 * seconds }), "message");
  const totals = await Promise.all(Array.from({ length: threads }, run));
  return totals.reduce((sum, [total]) => sum + total, 0);
}

export const scripts: Row = {
  name: "scripts",
  summary: "throughput of a script and a function that compute, with one thread and with more",
  defaults: { threads: [2], seconds: 1 },
  run(options) {
    const threads = options.threads[0]!;
    const plans = [
      planServer(options, options.subject, 1, undefined),
      ...kindsOf(options).map((kind) => planServer(options, kind, threads, undefined)),
    ];
    const callsPerSecond = async (
      { server }: Target,
      call: string,
      cost: number,
    ): Promise<number> => {
      const rate = CALLS_PER_SECOND / (server.kind === "zerohop" ? 1 : PEER_SLOWDOWN);
      const requests = Math.ceil((rate * options.seconds) / cost);
      const plan = { port: server.port, requests, keys: options.keys[0]!, cores: undefined };
      const beganMs = performance.now();
      await runWords({ ...plan, pipeline: 1 }, `${call} 1 key:#`);
      return (1000 * requests) / (performance.now() - beganMs);
    };
    return withTargets(plans, async (targets) => {
      let [sha, longSha] = ["", ""];
      for (const { control } of targets) {
        sha = String(await control.call("SCRIPT", "LOAD", script(TURNS)));
        longSha = String(await control.call("SCRIPT", "LOAD", script(LONGER * TURNS)));
        await control.call("FUNCTION", "LOAD", LIBRARY);
      }
      const rows: string[][] = [];
      const calls = [
        ["EVALSHA", `EVALSHA ${sha}`, 1],
        ["FCALL", "FCALL sum", 1],
        [`EVALSHA, ${LONGER} times as long`, `EVALSHA ${longSha}`, LONGER],
      ] as const;
      for (const [command, call, cost] of calls) {
        progress(command);
        const measure = (target: Target) => callsPerSecond(target, call, cost);
        await inTurns(targets.slice(0, 2), options.smoke ? 0 : WARM_UP_ROUNDS, measure);
        const [single, ...rounds] = await warmRounds(options, targets, measure);
        const gain = formatRatio(pairedRatio(rounds[0]!, single!));
        rows.push([command, ...peerCells(rounds, "higher"), gain]);
      }
      const [many, one] = await inTurns([threads, 1], options.pairs, (count) =>
        bareWork(count, options.seconds),
      );
      return {
        title: `scripts: calls a second, threads ${threads}`,
        columns: ["command", ...peerColumns(options), "to one thread"],
        rows,
        notes: [
          `The same loop in bare threads of Node gains ${formatRatio(pairedRatio(many!, one!))}.`,
        ],
      };
    });
  },
};

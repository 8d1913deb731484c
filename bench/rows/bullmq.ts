/** Row `bullmq`: a queue's jobs on a fresh server, and once V8 has compiled their paths. */

import { info, infoNumber } from "../control.ts";
import { cpuUsOf, type Target } from "../measure.ts";
import { threadsText } from "../options.ts";
import { besidePeers, peerCells, peerColumns } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { inTurns } from "../stats.ts";

const RATE = "jobs a second";
const JOBS = 5000;
const SMOKE_JOBS = 50;
/** V8's compiler is busy for about so many rounds. */
const WARM_UP_ROUNDS = 10;

type Figures = Record<string, number>;

async function runJobs({ server }: Target, count: number): Promise<void> {
  const { Queue, Worker } = await import("bullmq");
  const connection = { host: "127.0.0.1", port: server.port };
  const queue = new Queue("jobs", { connection });
  await queue.addBulk(Array.from({ length: count }, (_, n) => ({ name: "job", data: { n } })));
  const worker = new Worker("jobs", async () => {}, { connection, concurrency: 50 });
  let done = 0;
  await new Promise((resolve) => worker.on("completed", () => ++done === count && resolve(null)));
  await Promise.all([queue.close(), worker.close()]);
}

async function measure(target: Target, count: number): Promise<Figures> {
  const reads = async (): Promise<number> =>
    infoNumber(await info(target.control, "stats"), "total_reads_processed");
  const readsBefore = await reads();
  const [beganMs, before] = [performance.now(), process.cpuUsage()];
  const serverUs = await cpuUsOf(target, () => runJobs(target, count));
  const { system, user } = process.cpuUsage(before);
  return {
    [RATE]: (1000 * count) / (performance.now() - beganMs),
    "server's CPU per job, us": serverUs / count,
    "client's CPU per job, us": (system + user) / count,
    "server's reads per job": ((await reads()) - readsBefore) / count,
  };
}

function rowsOf(phase: string, servers: readonly Figures[][]): string[][] {
  return Object.keys(servers[0]![0]!).map((name) => {
    const rounds = servers.map((some) => some.map((round) => round[name]!));
    return [phase, name, ...peerCells(rounds, name === RATE ? "higher" : "lower")];
  });
}

export const bullmq: Row = {
  name: "bullmq",
  summary: "BullMQ's jobs on a fresh and on a warm server",
  defaults: { pairs: 5, threads: [2] },
  run(options) {
    const threads = options.threads[0]!;
    const [count, warmUp] = options.smoke ? [SMOKE_JOBS, 1] : [JOBS, WARM_UP_ROUNDS];
    return besidePeers(options, threads, async (targets) => {
      progress(`bullmq, ${threads} threads`);
      // The client must be warm before any server is measured.
      await runJobs(targets[1]!, count);
      const run = (rounds: number): Promise<Figures[][]> =>
        inTurns(targets, rounds, (target) => measure(target, count));
      const fresh = await run(1);
      await run(warmUp - 1);
      const warm = await run(options.pairs);
      return {
        title: `bullmq: rounds of ${count} jobs, threads ${threadsText(options)}`,
        columns: ["server", "figure", ...peerColumns(options)],
        rows: [...rowsOf("fresh", fresh), ...rowsOf("warm", warm)],
        notes: [`Fresh is the first round. Warm is after ${warmUp * count} jobs.`],
      };
    });
  },
};

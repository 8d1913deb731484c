/** Row `bullmq`: a queue's jobs on a fresh server, and once V8 has compiled their paths. */
import { besideRedis, cpuUsOf, type Target } from "../measure.ts";
import { progress, type Row } from "../row.ts";
import { alternate, pairedRatio, summarize } from "../stats.ts";
import { formatRatio, formatSummary } from "../table.ts";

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
  const [beganMs, before] = [performance.now(), process.cpuUsage()];
  const serverUs = await cpuUsOf(target, () => runJobs(target, count));
  const { system, user } = process.cpuUsage(before);
  return {
    "jobs a second": (1000 * count) / (performance.now() - beganMs),
    "server's CPU per job, us": serverUs / count,
    "client's CPU per job, us": (system + user) / count,
  };
}

function rowsOf(phase: string, ours: readonly Figures[], theirs: readonly Figures[]): string[][] {
  return Object.keys(ours[0]!).map((name) => {
    const sides = [ours, theirs].map((rounds) => rounds.map((round) => round[name]!));
    const cells = sides.map((figures) => formatSummary(summarize(figures)));
    return [phase, name, ...cells, formatRatio(pairedRatio(sides[0]!, sides[1]!))];
  });
}

export const bullmq: Row = {
  name: "bullmq",
  summary: "BullMQ's jobs on a fresh and on a warm server, beside redis-server",
  defaults: { pairs: 5, threads: [2] },
  run(options) {
    const threads = options.threads[0]!;
    const [count, warmUp] = options.smoke ? [SMOKE_JOBS, 1] : [JOBS, WARM_UP_ROUNDS];
    return besideRedis(options, threads, async ([ours, theirs]) => {
      progress(`bullmq, ${threads} threads`);
      // The client must be warm before either server is measured.
      await runJobs(theirs!, count);
      const { first, second } = await alternate(
        warmUp + options.pairs,
        () => measure(ours!, count),
        () => measure(theirs!, count),
      );
      return {
        title: `bullmq: rounds of ${count} jobs, threads ${threads}`,
        columns: ["server", "figure", "ours", "redis", "ratio"],
        rows: [
          ...rowsOf("fresh", first.slice(0, 1), second.slice(0, 1)),
          ...rowsOf("warm", first.slice(warmUp), second.slice(warmUp)),
        ],
        notes: [`Fresh is the first round. Warm is after ${warmUp * count} jobs.`],
      };
    });
  },
};

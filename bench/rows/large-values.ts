/** Row `large-values`: the waits during a snapshot, while a client writes to a large value. */
import { setTimeout as delay } from "node:timers/promises";
import { Control, info } from "../control.ts";
import { assertFits, type Target, withTargets } from "../measure.ts";
import { type Options, threadsText } from "../options.ts";
import { kindsOf, peerCells, peerColumns } from "../peers.ts";
import { progress, type Row } from "../row.ts";
import { planServer } from "../server.ts";
import { inTurns, MissingFigure } from "../stats.ts";
import { formatCount } from "../table.ts";
import { until } from "./until.ts";

/** A client that sends one request at a time. */
type Client = { request(n: number): Promise<unknown>; close(): unknown };
/** Builds a value of so many elements, and returns the client that writes to it. */
type Scene = (target: Target, elements: number) => Promise<Client>;
type Waits = { readonly writer: number; readonly bystander: number };

const KEY = "large";
/** Small keys, so that the snapshot does not reach the large value at once. */
const OTHER_KEYS = 200_000;
const BATCH = 5000;
const PAUSE_MS = 1;
/** The clients run for so long before each snapshot. */
const LEAD_MS = 300;
const JOB_DELAY_MS = 86_400_000;
/** A job's hash, beyond what `assertFits` allows for any key. */
const JOB_BYTES = 200;

/** `adding` is the Lua for the arguments that add element `n`. The writes alternate. */
function collection(adding: string, ...writes: string[]): Scene {
  const script = `for n = tonumber(ARGV[1]), tonumber(ARGV[2]) do redis.call(${adding}) end`;
  return async ({ control, server }, elements) => {
    for (let done = 0; done < elements; done += BATCH) {
      const last = Math.min(done + BATCH, elements);
      await control.call("EVAL", script, "1", KEY, String(done + 1), String(last));
    }
    return connect(server.port, writes);
  };
}

async function connect(port: number, lines: readonly string[]): Promise<Client> {
  const control = await Control.connect(port);
  return {
    request: (n) => control.call(...lines[n % lines.length]!.split(" ")),
    close: () => control.close(),
  };
}

/** Every new job changes the sorted set of delayed jobs and the stream of events. */
const delayedJobs: Scene = async ({ server }, jobs) => {
  const { Queue } = await import("bullmq");
  const queue = new Queue("jobs", { connection: { host: "127.0.0.1", port: server.port } });
  const job = (n: number) => ({ name: "job", data: { n }, opts: { delay: JOB_DELAY_MS + n } });
  for (let done = 0; done < jobs; done += BATCH) {
    const length = Math.min(BATCH, jobs - done);
    await queue.addBulk(Array.from({ length }, (_, n) => job(done + n)));
  }
  return {
    request: (n) => queue.add("job", { n }, job(n).opts),
    close: () => queue.close(),
  };
};

const SCENES: Readonly<Record<string, Scene>> = {
  hash: collection("'HSET', KEYS[1], 'member:' .. n, n", `HINCRBY ${KEY} member:1 1`),
  set: collection("'SADD', KEYS[1], 'member:' .. n", `SADD ${KEY} other`, `SREM ${KEY} other`),
  "sorted set": collection("'ZADD', KEYS[1], n, 'member:' .. n", `ZINCRBY ${KEY} 1 member:1`),
  stream: collection("'XADD', KEYS[1], '*', 'member', n", `XADD ${KEY} * member 1`),
  list: collection("'RPUSH', KEYS[1], 'member:' .. n", `RPUSH ${KEY} other`, `LPOP ${KEY}`),
  "BullMQ's delayed jobs": delayedJobs,
};

async function save(control: Control, leadMs: number): Promise<void> {
  const field = async (name: string) => (await info(control, "persistence")).get(name);
  await delay(leadMs);
  await control.call("BGSAVE");
  await until("the snapshot ends", async () => (await field("rdb_bgsave_in_progress")) === "0");
  if ((await field("rdb_last_bgsave_status")) !== "ok") throw new MissingFigure("a snapshot");
}

async function longestWait(client: Client, saving: Promise<void>): Promise<number> {
  let isSaving = true;
  const stop = (): boolean => (isSaving = false);
  saving.then(stop, stop);
  let longestMs = 0;
  for (let n = 0; isSaving; n++) {
    const beganMs = performance.now();
    await client.request(n);
    longestMs = Math.max(longestMs, performance.now() - beganMs);
    await delay(PAUSE_MS);
  }
  return longestMs;
}

/** For each server, the waits in each snapshot. */
function measure(options: Options, scene: Scene): Promise<Waits[][]> {
  const { keys, pairs, smoke, threads } = options;
  const plans = kindsOf(options).map((kind) => ({
    ...planServer(options, kind, threads[0]!, undefined),
    extra: () => ["--enable-debug-command", "yes"],
  }));
  return withTargets(plans, async (targets) => {
    const sides: { control: Control; writer: Client; bystander: Client }[] = [];
    try {
      for (const target of targets) {
        const { control, server } = target;
        await control.call("DEBUG", "POPULATE", String(smoke ? 100 : OTHER_KEYS), "key", "64");
        const writer = await scene(target, keys[0]!);
        sides.push({ control, writer, bystander: await connect(server.port, ["GET key:1"]) });
      }
      return await inTurns(sides, 1 + pairs, async (side) => {
        const saving = save(side.control, smoke ? 0 : LEAD_MS);
        const waits = [side.writer, side.bystander].map((client) => longestWait(client, saving));
        const [writer, bystander] = await Promise.all([...waits, saving]);
        return { writer: writer!, bystander: bystander! };
      });
    } finally {
      for (const { bystander, writer } of sides)
        await Promise.all([writer.close(), bystander.close()]);
    }
  });
}

export const largeValues: Row = {
  name: "large-values",
  summary: "the longest waits during BGSAVE, while a client writes to a large value",
  defaults: { keys: [1_000_000], pairs: 3 },
  async run(options) {
    const elements = options.keys[0]!;
    assertFits(elements, JOB_BYTES, kindsOf(options).length);
    const rows: string[][] = [];
    for (const [name, scene] of Object.entries(SCENES)) {
      progress(`large-values: ${name}`);
      const servers = await measure(options, scene);
      for (const client of ["writer", "bystander"] as const) {
        const waits = servers.map((rounds) => rounds.map((round) => round[client]));
        const first = waits.map(([ms]) => ms!.toFixed(1)).join(" / ");
        rows.push([name, client, first, ...peerCells(waits.map((some) => some.slice(1)))]);
      }
    }
    return {
      title: `large-values: ${formatCount(elements)} elements, threads ${threadsText(options)}`,
      columns: ["value", "longest wait, ms", "first snapshot", ...peerColumns(options)],
      rows,
      notes: [
        "The writer changes one element or adds one job, and the bystander reads a small key. " +
          `Each pauses for ${PAUSE_MS} ms after a reply.`,
        "The first snapshot is apart, since V8 compiles its code. Its figures are in the order of the servers.",
      ],
    };
  },
};

/**
 * From the start of Node until a test has its server, beside other packages for that.
 *
 *   npm run build && node build/bench/micro/kit-start.js [FOLDER]
 *
 * FOLDER has js-redis-server (Node 22 or later) and redis-memory-server installed; the latter runs
 * the redis-server that REDISMS_SYSTEM_BINARY names.
 */
import { execFileSync } from "node:child_process";
import { loadavg } from "node:os";
import { startServer } from "../../src/entries/testing.ts";

const RESTORES = 51;
const RUNS = 7;
const KIT = '(await import("zerohop/testing"))';
const MOCK = '(await import("js-redis-server")).createRedisMock';
const OURS = {
  "Node alone": "null",
  "startServer()": `${KIT}.startServer()`,
  "startServer({ process: true })": `${KIT}.startServer({ process: true })`,
  "startCluster()": `${KIT}.startCluster()`,
};
const OTHERS = {
  "js-redis-server": `${MOCK}()`,
  "js-redis-server, 3+3": `${MOCK}({ cluster: { masters: 3, replicas: 1 } })`,
  "redis-memory-server": '(await import("redis-memory-server")).RedisMemoryServer.create()',
};

function rowsOf(starts: Record<string, string>, cwd: string | undefined) {
  return cwd === undefined
    ? []
    : Object.entries(starts).map(([name, start]) => ({ name, start, cwd, times: [] as number[] }));
}

const rows = [...rowsOf(OURS, import.meta.dirname), ...rowsOf(OTHERS, process.argv[2])];
for (let run = 0; run < RUNS; run++) {
  for (const { cwd, start, times } of rows) {
    const source = `const it = await ${start}; console.log(performance.now()); await it?.stop?.(); process.exit();`;
    times.push(
      Number(execFileSync(process.execPath, ["--input-type=module", "-e", source], { cwd })),
    );
  }
}
console.log(
  `Node ${process.version}, load ${loadavg()[0]!.toFixed(1)}; ms: median, least of ${RUNS}`,
);
for (const { name, times } of rows) {
  times.sort((a, b) => a - b);
  console.log(name.padEnd(32), Math.round(times[RUNS >> 1]!), Math.round(times[0]!));
}

const data = Object.fromEntries(Array.from({ length: 1000 }, (_, n) => [`key:${n}`, "value"]));
const server = await startServer({ data });
const restores: number[] = [];
while (restores.length < RESTORES) {
  const beganMs = performance.now();
  await server.restore();
  restores.push(performance.now() - beganMs);
}
await server.stop();
const median = restores.toSorted((a, b) => a - b)[RESTORES >> 1]!;
console.log(
  `restore() of 1,000 keys: first ${restores[0]!.toFixed(1)}, median ${median.toFixed(1)}`,
);

/**
 * What a Jest run costs with the redirect, the drop-in and the preset, beside ioredis-mock.
 * `node build/bench/jest.js [ROUNDS]`, after `npm run build`. It needs the registry.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const FILES = 20;
const PEERS = ["jest@30", "ioredis@5", "ioredis-mock@8"];
const PRESET = ["zerohop/jest"];
const REGISTER = ["zerohop/register"];
const WITHOUT_REDIS = 'it("adds", () => expect(1 + 1).toBe(2));';
/** Preloaded into Jest's process. */
const METER = `process.on("exit", () => {
  const { user, system } = process.cpuUsage();
  require("node:fs").writeFileSync("cpu.txt", String((user + system) / 1e6));
});`;

function using(module: string): string {
  return `const client = new (require("${module}"))(process.env.REDIS_URL ?? "cache.invalid:6379");
    beforeEach(() => client.flushall());
    afterAll(() => client.quit());
    it.each([
      [(c) => c.setex("session", 30, "ada").then(() => c.get("session")), "ada"],
      [(c) => c.hset("user", "name", "ada").then(() => c.hgetall("user")), { name: "ada" }],
      [(c) => c.zadd("rank", 9, "x", 3, "y").then(() => c.zrange("rank", 0, 0)), ["y"]],
      [(c) => c.multi().rpush("jobs", "j").llen("jobs").exec(), [[null, 1], [null, 1]]],
      [(c) => c.eval("return redis.call('incr', KEYS[1])", 1, "hits"), 1],
    ])("call %#", async (call, reply) => expect(await call(client)).toEqual(reply));`;
}

const SUBJECTS = [
  { name: "ioredis-mock", text: using("ioredis-mock"), setupFiles: [], base: 0 },
  { name: "zerohop/ioredis", text: using("zerohop/ioredis"), setupFiles: [], base: 0 },
  { name: "ioredis, preset", text: using("ioredis"), setupFiles: PRESET, base: 0 },
  { name: "no Redis", text: WITHOUT_REDIS, setupFiles: [], base: 3 },
  { name: "no Redis, preset", text: WITHOUT_REDIS, setupFiles: PRESET, base: 3 },
  { name: "ioredis, register", text: using("ioredis"), setupFiles: REGISTER, base: 0 },
  { name: "no Redis, register", text: WITHOUT_REDIS, setupFiles: REGISTER, base: 3 },
];

function prepare(cwd: string): void {
  execFileSync("npm", ["install", "--prefix", cwd, "--silent", "--no-audit", ...PEERS]);
  for (const name of ["dist", "package.json"]) {
    const from = join(import.meta.dirname, "../..", name);
    cpSync(from, join(cwd, "node_modules/zerohop", name), { recursive: true });
  }
  writeFileSync(join(cwd, "meter.cjs"), METER);
  for (const [index, { text }] of SUBJECTS.entries()) {
    mkdirSync(join(cwd, String(index)));
    for (let n = 0; n < FILES; n++) writeFileSync(join(cwd, String(index), `${n}.test.js`), text);
  }
}

function cpuSeconds(cwd: string, index: number): number {
  const { setupFiles } = SUBJECTS[index]!;
  const config = { roots: [String(index)], setupFiles, transform: {}, cacheDirectory: "cache" };
  const jest = ["node_modules/jest/bin/jest.js", "-i", `--config=${JSON.stringify(config)}`];
  execFileSync(process.execPath, ["-r", "./meter.cjs", ...jest], { cwd, stdio: "pipe" });
  return Number(readFileSync(join(cwd, "cpu.txt"), "utf8"));
}

const project = mkdtempSync(join(tmpdir(), "zerohop-jest-"));
try {
  prepare(project);
  const rounds = Array.from({ length: Number(process.argv[2] ?? 5) }, () =>
    SUBJECTS.map((_, index) => cpuSeconds(project, index)),
  );
  const medians = SUBJECTS.map(
    (_, index) => rounds.map((round) => round[index]!).sort((a, b) => a - b)[rounds.length >> 1]!,
  );
  for (const [index, { base, name }] of SUBJECTS.entries()) {
    const seconds = medians[index]!;
    const ratio = (seconds / medians[base]!).toFixed(2);
    console.log(`${name.padEnd(20)}${seconds.toFixed(2)} s  ${ratio} of ${SUBJECTS[base]!.name}`);
  }
} finally {
  rmSync(project, { recursive: true, force: true });
}

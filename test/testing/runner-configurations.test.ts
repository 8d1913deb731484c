/**
 * Real configurations of Jest and Vitest, against a Redis that holds one key. The project "unit"
 * flushes `REDIS_URL` in a test and in its global hooks, and "real" writes keys there.
 */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Redis } from "ioredis";
import { settleVitest } from "../../src/testing/system/vitest-run.ts";
import { isLong, needs, repositoryRoot } from "../support/environment.ts";
import { startReference } from "../support/servers.ts";
import { MODULES, Project } from "./project.ts";

type Row = {
  readonly name: string;
  /** The root's configuration, as an expression. */
  readonly config: string;
  readonly files?: Readonly<Record<string, string>>;
  readonly words?: readonly string[];
  /** The run must fail with this. */
  readonly stops?: RegExp | ((major: number) => RegExp | undefined);
  /** The keys that the project "real" must leave in Redis. */
  readonly writes?: readonly string[];
  readonly isShort?: true;
};

const call = (command: string): string => `async () => {
  const redis = new (require("ioredis"))(process.env.REDIS_URL, { retryStrategy: null });
  try { await redis.on("error", () => {}).${command}; } finally { redis.disconnect(); }
}`;
const FLUSH = call("flushall()");
const FILES = {
  "flush.cjs": `module.exports = ${FLUSH};`,
  "seed.cjs": `module.exports = ${call('set("seed", 1)')};`,
  "passed-seed.cjs": `module.exports = () => {
    require("zerohop/testing").passThrough(process.env.REDIS_URL);
    return require("./seed.cjs")();
  };`,
  "intercepted-flush.cjs": `module.exports = () => {
    require("zerohop/testing").intercept(process.env.REDIS_URL);
    return require("./flush.cjs")();
  };`,
  "own-preset/jest-preset.cjs": `module.exports = {
    ...require("zerohop/register/jest-preset"),
    setupFiles: [__dirname + "/setup.cjs"],
  };`,
  "own-preset/setup.cjs": 'require("zerohop/register");',
  "child.cjs": `(${call('set("child", 1)')})();`,
  "packages/unit/a.test.js": `it("flushes", ${FLUSH}, 60000);`,
  "packages/unit/package.json": '{ "name": "unit" }',
  "packages/real/a.test.js": `it("writes", ${call('set("test", 1)')}, 60000);
    it("has a child", () => {
      require("node:child_process").execFileSync(process.execPath, [__dirname + "/../../child.cjs"]);
    }, 60000);`,
  "packages/real/package.json": '{ "name": "real" }',
  "typed/a.test.ts": `declare const it: any, require: any, process: any;\nit("flushes", ${FLUSH}, 60000);`,
  "tsconfig.json": '{ "compilerOptions": { "types": [], "target": "es2022" } }',
  "app/page.js": "",
};
const UNREACHED = /does not reach the project "unit".*Put .* in that project's own/;
const UNKNOWN = /cannot tell whose connection.*passThrough/;
const REAL = ["child", "seed", "test"];

const PRESET = 'preset: "zerohop/register"';
const OPT_OUT = 'setupFiles: ["zerohop/real-redis"]';
const HOOKS = 'globalSetup: "./flush.cjs", globalTeardown: "./flush.cjs"';
const SEED = 'globalSetup: "./seed.cjs"';
const jest = (name: string, ...more: string[]): string =>
  `{ displayName: "${name}", transform: {}, testRegex: "${name}.a.test.js", ${more} }`;
const JEST_PAIR = `{ projects: [${jest("unit", PRESET)}, ${jest("real", SEED)}] }`;
const JEST_HOOKED_PAIR = (seed: string): string =>
  `{ projects: [${jest("unit", PRESET, HOOKS)}, ${jest("real", seed)}] }`;

const JEST_ROWS: readonly Row[] = [
  { name: "one project", config: jest("unit", PRESET, HOOKS) },
  { name: "one project with a port", config: jest("unit", 'preset: "zerohop/jest"', HOOKS) },
  {
    name: "a root's preset beside projects",
    config: `{ ${PRESET}, projects: [${jest("unit", HOOKS)}] }`,
    stops: UNREACHED,
    isShort: true,
  },
  {
    name: "a root's preset beside workspaces",
    config: `{ ${PRESET}, projects: ["packages/u*"] }`,
    files: { "packages/unit/jest.config.cjs": `module.exports = ${jest("unit")};` },
    stops: UNREACHED,
  },
  {
    name: "a preset in each workspace",
    config: `{ ${HOOKS}, projects: ["packages/u*"] }`,
    files: { "packages/unit/jest.config.cjs": `module.exports = ${jest("unit", PRESET)};` },
  },
  {
    name: "a project that opts out of a root's preset",
    config: `{ ${PRESET}, projects: [${jest("unit", PRESET)}, ${jest("real", OPT_OUT, SEED)}] }`,
    writes: REAL,
  },
  { name: "a real project in band", config: JEST_PAIR, words: ["-i"], writes: REAL },
  {
    name: "a real project in threads",
    config: JEST_PAIR,
    words: ["--workerThreads", "--maxWorkers=2", "--no-cache"],
    writes: REAL,
  },
  {
    name: "only the real project",
    config: JEST_HOOKED_PAIR(SEED),
    words: ["--selectProjects", "real", "-i"],
    writes: REAL,
  },
  { name: "only the other", config: JEST_HOOKED_PAIR(SEED), words: ["--selectProjects", "unit"] },
  { name: "global hooks in both", config: JEST_HOOKED_PAIR(SEED), stops: UNKNOWN },
  {
    name: "a root's hook for both",
    config: `{ ${HOOKS}, projects: [${jest("unit", PRESET)}, ${jest("real")}] }`,
    stops: UNKNOWN,
  },
  {
    name: "a root's hook when only the other project has tests to run",
    config: `{ ${HOOKS}, projects: [${jest("unit", PRESET)}, ${jest("real")}] }`,
    words: ["packages/real"],
    stops: UNKNOWN,
    isShort: true,
  },
  {
    name: "a preset that loads the line in a setup file of its own",
    config: jest("unit", 'preset: "./own-preset/jest-preset.cjs"', HOOKS),
    isShort: true,
  },
  {
    name: "one project that opts out",
    config: jest("real", PRESET, OPT_OUT, SEED),
    writes: REAL,
    isShort: true,
  },
  {
    name: "a root's hook that passes through",
    config: `{ globalSetup: "./passed-seed.cjs", projects: [${jest("unit", PRESET)}, ${jest("real")}] }`,
    words: ["-i"],
    writes: REAL,
  },
  {
    name: "global hooks only beside the real project",
    config: JEST_HOOKED_PAIR(""),
    words: ["-i"],
    writes: ["child", "test"],
    isShort: true,
  },
  {
    name: "ts-jest",
    config: `{ ...require("ts-jest").createDefaultPreset(), ${PRESET}, ${HOOKS}, roots: ["typed"] }`,
  },
  {
    name: "next/jest",
    config: `require("next/jest")({ dir: "./" })({ ${PRESET}, ${HOOKS}, roots: ["packages/unit"] })`,
  },
];

const PLUGIN = 'plugins: [zerohop("zerohop/register")]';
const REAL_PLUGIN = 'plugins: [zerohop("zerohop/real-redis")]';
const HOOK = 'globalSetup: "./flush.cjs"';
const vitest = (name: string, outer = "", inner = ""): string =>
  `{ test: { name: "${name}", globals: true, include: ["**/${name}/*.test.js"], ${inner} }, ${outer} }`;
const rootOf = (outer: string, inner: string, ...projects: string[]): string =>
  `{ test: { projects: [${projects}], ${inner} }, ${outer} }`;
const vitestFile = (config: string): string =>
  `import { zerohop } from "zerohop/vitest/plugin"; export default ${config};`;
const workspace = (outer: string): Record<string, string> => ({
  "packages/unit/vitest.config.mjs": vitestFile(
    `{ test: { name: "unit", globals: true, globalSetup: "../../flush.cjs" }, ${outer} }`,
  ),
});
const VITEST_PAIR = rootOf("", "", vitest("unit", PLUGIN, HOOK), vitest("real", "", SEED));

const VITEST_ROWS: readonly Row[] = [
  { name: "one project", config: vitest("unit", PLUGIN, HOOK) },
  { name: "one project with a port", config: vitest("unit", "plugins: [zerohop()]", HOOK) },
  {
    name: "an inline project",
    config: rootOf(PLUGIN, HOOK, vitest("unit", "", HOOK)),
    stops: (major) => (major < 5 ? UNREACHED : undefined),
    isShort: true,
  },
  {
    name: "an inline project that extends the root",
    config: rootOf("plugins: [zerohop()]", HOOK, vitest("unit", "extends: true", HOOK)),
  },
  {
    name: "an inline project that does not",
    config: rootOf(PLUGIN, "", vitest("unit", "extends: false", HOOK)),
    stops: UNREACHED,
  },
  {
    name: "a root's plugin beside workspaces",
    config: rootOf(PLUGIN, HOOK, '"packages/u*"'),
    files: workspace(""),
    stops: UNREACHED,
    isShort: true,
  },
  {
    name: "a plugin in each workspace",
    config: rootOf("", HOOK, '"packages/u*"'),
    files: workspace(PLUGIN),
  },
  {
    name: "a project that opts out of a root's plugin",
    config: rootOf(
      "plugins: [zerohop()]",
      "",
      vitest("unit", "extends: true"),
      vitest("real", `extends: true, ${REAL_PLUGIN}`, SEED),
    ),
    writes: REAL,
  },
  {
    name: "a real project beside a plugin's, in threads",
    config: rootOf("", "", vitest("unit", PLUGIN), vitest("real", "", `${SEED}, pool: "threads"`)),
    writes: REAL,
  },
  { name: "only the real project", config: VITEST_PAIR, words: ["--project=real"], writes: REAL },
  { name: "only the other", config: VITEST_PAIR, words: ["--project=unit"] },
  {
    name: "a root's hook that intercepts, beside only the real project",
    config: rootOf(
      "",
      'globalSetup: "./intercepted-flush.cjs"',
      vitest("unit", PLUGIN),
      vitest("real", "extends: false"),
    ),
    words: ["--project=real"],
    writes: ["child", "test"],
    isShort: true,
  },
  { name: "global hooks in both", config: VITEST_PAIR, stops: UNKNOWN },
];

describe("runners", needs("redis-8"), () => {
  const project = new Project();
  let reference: Awaited<ReturnType<typeof startReference>>;
  let redis: Redis;

  before(async () => {
    const older = [
      "jest@29",
      "vitest@4",
      "ts-jest@29",
      "typescript@5",
      "next",
      "react",
      "react-dom",
    ];
    if (isLong) await project.download(...older);
    await project.install("ioredis", ...(isLong ? [] : ["vitest"]));
    project.write(FILES);
    reference = await startReference();
    redis = new Redis(reference.address as { port: number });
  });
  after(() => {
    redis.disconnect();
    return reference.stop();
  });

  async function run(row: Row, words: readonly string[], major: number): Promise<void> {
    await redis.multi().flushall().set("precious", 1).exec();
    project.write(row.files ?? {});
    const { port } = reference.address as { port: number };
    const { code, output } = await project.attempt([...words, ...(row.words ?? [])], {
      REDIS_URL: `redis://127.0.0.1:${port}`,
      OWN_PORT: String(port),
    });
    const keys = ["precious", ...(row.writes ?? [])];
    assert.deepEqual((await redis.keys("*")).sort(), keys.sort(), output);
    const stops = typeof row.stops === "function" ? row.stops(major) : row.stops;
    assert.equal(code === 0, stops === undefined, output);
    assert.match(output, stops ?? /Tests:? +\d passed/);
    if (stops !== undefined) assert.doesNotMatch(output, /\d passed/);
  }

  const wanted = (rows: readonly Row[]) => rows.filter(({ isShort }) => isLong || isShort);
  const modulesOf = (isOlder: boolean): string => (isOlder ? "node_modules" : MODULES);

  for (const major of isLong ? [29, 30] : [30])
    for (const row of wanted(JEST_ROWS))
      test(`Jest ${major}: ${row.name}`, () => {
        project.write({ "jest.config.cjs": `module.exports = ${row.config};` });
        const program = `${modulesOf(major === 29)}/jest/bin/jest.js`;
        return run(row, [program, "--cacheDirectory=cache"], major);
      });

  for (const major of isLong ? [4, 5] : [5])
    for (const row of wanted(VITEST_ROWS))
      test(`Vitest ${major}: ${row.name}`, () => {
        project.write({ "vitest.config.mjs": vitestFile(row.config) });
        return run(row, [`${modulesOf(major === 4)}/vitest/vitest.mjs`, "run"], major);
      });

  test("each preset is also a published file at the path of its name", async () => {
    const own = path.join(project.folder, "node_modules/zerohop");
    const { exports, files } = JSON.parse(readFileSync(path.join(own, "package.json"), "utf8"));
    const presets = Object.keys(exports).filter((name) => name.endsWith("/jest-preset"));
    assert.equal(presets.length, 3);
    for (const name of presets) {
      assert.ok(files.includes(name.split("/")[1]), name);
      cpSync(path.join(repositoryRoot, `${name}.cjs`), path.join(own, `${name}.cjs`));
    }
    const compare = `for (const name of ${JSON.stringify(presets)})
      assert.equal(require(path.resolve("node_modules/zerohop", name + ".cjs")), require("zerohop" + name.slice(1)));`;
    await project.run(["-e", compare]);
  });
});

test("a Vitest project that runs in a browser does not keep the root's line", () => {
  const line = path.join(repositoryRoot, "dist/register.cjs");
  const configOf = (enabled: boolean) => {
    return { root: "/", setupFiles: [line, "/own.js"], globalSetup: [], browser: { enabled } };
  };
  const projects = [false, true].map((isBrowser) => ({ name: "", config: configOf(isBrowser) }));
  settleVitest({ config: configOf(false), projects });
  const left = projects.map(({ config }) => config.setupFiles);
  assert.deepEqual(left, [[line, "/own.js"], ["/own.js"]]);
});

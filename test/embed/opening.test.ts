/** `open` causes no full collection. It uses the code cache where it can, and works without it. */
import assert from "node:assert/strict";
import { readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, test } from "node:test";
import { build } from "esbuild";
import { MODULES, Project } from "../testing/project.ts";

const project = new Project();
const CACHE = path.join(project.folder, "node_modules/zerohop/dist/.cache");
const OPEN = `const store = require("zerohop").open();
  store.set("k", "v");
  console.log(store.multi().get("k").exec()[0]);`;

before(async () => {
  await project.install();
  project.write({ "open.cjs": OPEN });
});

test("the first run writes the cache, and later ones load little else", async () => {
  rmSync(CACHE, { recursive: true, force: true });
  assert.equal(await project.run(["open.cjs"]), "v\n");
  const [name, ...others] = readdirSync(CACHE);
  assert.deepEqual([name?.startsWith("engine.cjs-store"), others], [true, []]);
  const { ino } = statSync(path.join(CACHE, name!));
  const unused = `const before = process.moduleLoadList.length; ${OPEN}
    const loaded = [...Object.keys(require.cache), ...process.moduleLoadList.slice(before)];
    console.log(loaded.filter((one) => /folder\\.cjs$|Module crypto$/.test(one)).length);`;
  project.write({ "unused.cjs": unused });
  assert.equal(await project.run(["unused.cjs"]), "v\n0\n");
  // A cache that V8 had rejected would have been replaced.
  assert.equal(statSync(path.join(CACHE, name!)).ino, ino);
});

test("opening starts no full collection, with or without the cache", async () => {
  rmSync(CACHE, { recursive: true, force: true });
  for (const run of ["first", "second"]) {
    const trace = await project.run(["--trace-gc", "--trace-incremental-marking", "open.cjs"]);
    assert.match(trace, /Scavenge/);
    assert.doesNotMatch(trace, /Mark-Compact|IncrementalMarking/, `the ${run} run:\n${trace}`);
  }
});

test("a first run in which V8 drops unused code still leaves a full cache", async () => {
  rmSync(CACHE, { recursive: true, force: true });
  const busy = `require("zerohop").open();
    const [fs, folder] = [require("node:fs"), ${JSON.stringify(CACHE)}];
    console.log(fs.statSync(folder + "/" + fs.readdirSync(folder)[0]).size);
    gc();`;
  project.write({ "busy.cjs": busy });
  const atOpen = Number(await project.run(["--stress-flush-code", "--expose-gc", "busy.cjs"]));
  const atExit = statSync(path.join(CACHE, readdirSync(CACHE)[0]!)).size;
  assert.ok(atExit >= atOpen, `${atExit} of ${atOpen} bytes`);
});

test("a package whose cache cannot be written works", async () => {
  rmSync(CACHE, { recursive: true, force: true });
  writeFileSync(CACHE, "");
  assert.equal(await project.run(["open.cjs"]), "v\n");
  rmSync(CACHE);
});

test("a bundle works, and ignores an engine.cjs beside it", async () => {
  project.write({ "out/engine.cjs": "throw new Error('not ours')" });
  const files = { entryPoints: ["open.cjs"], outfile: "out/index.cjs" };
  await build({ ...files, absWorkingDir: project.folder, bundle: true, platform: "node" });
  assert.equal(await project.run(["out/index.cjs"]), "v\n");
});

test("under Jest, results belong to the test's realm", async () => {
  project.write({
    "realm.test.js": `it("opens", () => {
      const store = require("zerohop").open();
      expect(store.mget("k")).toStrictEqual([null]);
      expect(() => store.get()).toThrow(TypeError);
    });`,
  });
  const jest = [`${MODULES}/jest/bin/jest.js`, "-i", "--transform={}", "--cacheDirectory=cache"];
  assert.match(await project.run([...jest, "--testTimeout=60000"]), /Tests: +1 passed/);
});

/** Where `REDIS_URL` leads under `zerohop run --redirect`, in projects with `.env` files. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { Project } from "./project.ts";

const project = new Project();
const A = "redis://a.invalid:7000";
const B = "redis://b.invalid:7000";
const ADVICE = /zerohop run: (.*)\. Add --keep-env, .* reach the real server .*\n/;

/** Each step is `load=FILE`, `child=FOLDER,STEP,...`, `show`, or an address to count at. */
const STEPS = `const Redis = require("ioredis"), { env } = process;
(async () => {
  for (const step of process.argv.slice(2)) {
    const [verb, value] = step.split("=");
    if (verb === "load") {
      const text = require("node:fs").readFileSync(value, "utf8").trim();
      for (const [name, given] of Object.entries(require("node:util").parseEnv(text))) env[name] ??= given;
    } else if (verb === "child") {
      const [cwd, ...steps] = step.slice(6).split(",");
      require("node:child_process").execFileSync(process.execPath, [__filename, ...steps], { cwd, stdio: "inherit" });
    } else if (verb === "show") require("node:fs").writeSync(1, env.REDIS_URL + " ");
    else {
      const named = { url: env.REDIS_URL, default: undefined };
      const redis = new Redis(verb in named ? named[verb] : verb);
      require("node:fs").writeSync(1, await redis.incr("n") + " ");
      redis.disconnect();
    }
  }
})();`;

before(async () => {
  await project.install("ioredis");
  project.write({ "steps.cjs": STEPS });
});

let folders = 0;

/** Returns the counts, and the reason of the advice. */
async function counts(
  files: Readonly<Record<string, string>>,
  steps: string,
  flags: readonly string[] = [],
): Promise<[string, string?]> {
  const folder = `case-${folders++}`;
  for (const [name, text] of Object.entries({ ...files, "package.json": "{}" }))
    project.write({ [`${folder}/${name}`]: text });
  const run = ["../node_modules/zerohop/dist/main.js", "run", "--redirect", ...flags, "--"];
  const words = [...run, process.execPath, "../steps.cjs", ...steps.split(" ")];
  const output = await project.run(words, 0, folder);
  const reason = ADVICE.exec(output)?.[1];
  const shown = output.replace(ADVICE, "").trim();
  return reason === undefined ? [shown] : [shown, reason.replace(/\S*[\\/]/g, "")];
}

test("the only server of the workspaces is that of every process, with its database", async () => {
  const files = { "apps/api/.env": `REDIS_URL=${A}/2` };
  const steps = `url child=apps/api,load=.env,url ${A}/2 url default`;
  assert.deepEqual(await counts(files, steps), ["1 2 3 4 1"]);
});

test("workspaces with different servers keep them, and get the advice", async () => {
  const files = { "a/.env": `REDIS_URL=${A}`, "b/.env": `REDIS_URL=${B}` };
  assert.deepEqual(await counts(files, `child=a,url child=b,url url default ${A}`), [
    "1 1 1 2 2",
    "REDIS_URL leads to different servers, according to each process's .env files",
  ]);
});

test("the file that was loaded counts, also in a child", async () => {
  const files = { ".env": `REDIS_URL=${A}`, ".env.ci": `REDIS_URL=${B}` };
  assert.deepEqual(await counts(files, `load=.env.ci url ${B} child=.,url ${A}`), [
    "1 2 3 1",
    ".env and .env.ci name different servers or databases",
  ]);
});

test("a file that is read after the URL's first use moves it in no process, and gets a warning", async () => {
  const files = { ".env": `REDIS_URL=${A}`, ".env.production": `REDIS_URL=${B}` };
  const [shown] = await counts(files, `load=.env url load=.env.production url child=.,url ${A}`);
  assert.match(shown, /^1 2 3 4 .*Warning: \S*\.env\.production names b\.invalid:7000, but/);
});

test("a late file gets the warning only if it names another server", async () => {
  const files = { "a.env": `REDIS_URL=${A}`, "same.env": "REDIS_PORT=6379", "none.env": "X=1" };
  const inFolder = Object.entries(files).map(([name, text]) => [`config/${name}`, text]);
  const shownBy = async (steps: string) => (await counts(Object.fromEntries(inFolder), steps))[0];
  assert.match(await shownBy(`url load=config/a.env ${A}`), /^1 1 .*a\.env names a\.invalid/);
  assert.equal(await shownBy("url load=config/same.env load=config/none.env url"), "1 2");
  assert.equal(await shownBy(`load=config/a.env url load=config/a.env ${A}`), "1 2");
});

test("a file that nobody loads does not part the URL from the default address", async () => {
  const files = { ".env": `REDIS_URL=${A}` };
  assert.deepEqual(await counts(files, `url default ${A} url`), ["1 2 1 3"]);
  assert.deepEqual(await counts(files, "load=.env url default child=.,url"), ["1 1 2"]);
});

test("a byte order mark is ignored", async () => {
  const files = { ".env": `\uFEFFREDIS_URL=${A}/1\r\n` };
  assert.deepEqual(await counts(files, `load=.env url ${A}/1`), ["1 2"]);
});

test("a computed URL gets the advice", async () => {
  const [, reason] = await counts({ ".env": "REDIS_URL=redis://$REDIS_HOST" }, "default");
  assert.equal(reason, ".env computes REDIS_URL");
});

test("with --keep-env the application loads its own URL, and gets no advice", async () => {
  const files = { ".env": `REDIS_URL=${A}`, ".env.test": `REDIS_URL=${A}/1` };
  const steps = `show load=.env.test show url ${A}/1 ${A}`;
  assert.deepEqual(await counts(files, steps, ["--keep-env"]), [`undefined ${A}/1 1 2 1`]);
});

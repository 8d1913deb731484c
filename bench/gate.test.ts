/**
 * The gate end to end, on repositories made for it: a stand-in server whose figures each commit
 * decides, built by the repository's own build script, measured against its own merge-base. Where
 * speed decides, what is measured is put in its place.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { FakeFigures } from "./fake-server.ts";
import { parseGateOptions } from "./gate-options.ts";
import { runGate } from "./gate-run.ts";
import { findRoot } from "./server.ts";

const gate = fileURLToPath(new URL("./gate.js", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "zerohop-gate-test-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const PLAIN: FakeFigures = { bytesPerKey: 40, wasteUs: 0 };
/** The stand-in has too few commands for the application's traffic. */
const STAND_IN = ["--speed", "no"];
const BUILD = "node build.mjs";
const BUILD_SCRIPT = `import { cpSync } from "node:fs";
cpSync("src/main.ts", "dist/main.js");
`;

function git(repository: string, ...args: readonly string[]): string {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
  const ran = spawnSync("git", [...identity, ...args], { cwd: repository, encoding: "utf8" });
  assert.equal(ran.status, 0, `git ${args.join(" ")}: ${ran.stderr}`);
  return ran.stdout.trim();
}

function writeServer(repository: string, figures: FakeFigures): void {
  const fake = new URL("./fake-server.js", import.meta.url).href;
  const call = `serveFake(${JSON.stringify(figures)}, process.argv)`;
  mkdirSync(join(repository, "src"), { recursive: true });
  writeFileSync(
    join(repository, "src", "main.ts"),
    `import { serveFake } from ${JSON.stringify(fake)};\n${call};\n`,
  );
}

/** A repository with one commit: package, budgets, and a server unless `figures` is absent. */
function makeRepository(name: string, figures: FakeFigures | undefined): string {
  const repository = join(folder, name);
  mkdirSync(join(repository, "bench"), { recursive: true });
  mkdirSync(join(repository, "node_modules"));
  cpSync(join(findRoot(), "bench", "budgets.json"), join(repository, "bench", "budgets.json"));
  const manifest = { name: "zerohop", type: "module", scripts: { build: BUILD } };
  writeFileSync(join(repository, "package.json"), JSON.stringify(manifest));
  writeFileSync(join(repository, "package-lock.json"), "{}");
  writeFileSync(join(repository, "build.mjs"), BUILD_SCRIPT);
  writeFileSync(join(repository, ".gitignore"), "node_modules\ndist\n");
  if (figures !== undefined) writeServer(repository, figures);
  git(repository, "init", "-q", "-b", "main");
  commit(repository, "first");
  return repository;
}

function commit(repository: string, message: string): void {
  git(repository, "add", "-A");
  git(repository, "commit", "-q", "-m", message);
}

interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

function spawnGate(repository: string, ...args: readonly string[]): Ran {
  const tiny = ["--keys", "1000"];
  const all = [gate, "--repository", repository, ...STAND_IN, ...tiny, ...args];
  const ran = spawnSync(process.execPath, all, { encoding: "utf8" });
  assert.equal(git(repository, "worktree", "list").split("\n").length, 1, "a worktree is left");
  return { code: ran.status, out: ran.stdout, err: ran.stderr };
}

/** The verdict in the line of a metric. */
function verdictOf(out: string, metric: string): string | undefined {
  const line = out.split("\n").find((one) => one.startsWith(metric));
  return line?.trim().split(/ {2,}/).at(-1);
}

test("a rise of bytes per key beyond the budget fails the gate", () => {
  const repository = makeRepository("rise", PLAIN);
  writeServer(repository, { ...PLAIN, bytesPerKey: 44 });
  commit(repository, "more bytes");
  const { code, out, err } = spawnGate(repository, "--base", "HEAD~1");
  assert.equal(code, 1, `${out}\n${err}`);
  assert.equal(verdictOf(out, "bytes_per_key int"), "FAIL");
  assert.match(out, /bytes_per_key int +40\.0 +44\.0 +\+10\.00%/);
  assert.match(out, /Overall: FAIL/);
});

test("a drop of speed fails if most attempts see it, and only a drop is tried again", async () => {
  const repository = makeRepository("slower", PLAIN);
  writeServer(repository, { ...PLAIN, wasteUs: 1 });
  commit(repository, "head");
  const options = parseGateOptions([
    "--repository",
    repository,
    "--keys",
    "1k",
    "--base",
    "HEAD~1",
  ]);
  for (const [attempts, verdict] of [
    [[125], "PASS"],
    [[90, 90], "FAIL"],
    [[90, 100, 90], "FAIL"],
    [[90, 100, 100], "PASS"],
  ] as const) {
    const left: number[] = [...attempts];
    const { isFail, text } = await runGate(options, async (setup, plans) => {
      assert.ok(plans.every(({ isAuto }) => isAuto));
      return [setup === "all" ? left.shift()! : 100, 100].map((n) => ({ [`${setup} mix`]: [n] }));
    });
    assert.deepEqual([verdictOf(text, "all mix"), isFail, left], [verdict, verdict === "FAIL", []]);
    assert.equal(verdictOf(text, "plain mix"), "PASS");
  }
});

test("the base is the merge-base, not the tip of the other branch", () => {
  const repository = makeRepository("branches", PLAIN);
  git(repository, "checkout", "-q", "-b", "other");
  writeServer(repository, { ...PLAIN, bytesPerKey: 10 });
  commit(repository, "the other branch saves memory");
  git(repository, "checkout", "-q", "main");
  writeServer(repository, { ...PLAIN, bytesPerKey: 40.1 });
  commit(repository, "within the band");
  const { out, err } = spawnGate(repository, "--base", "other");
  assert.equal(verdictOf(out, "bytes_per_key raw"), "PASS", `${out}\n${err}`);
  assert.match(out, /bytes_per_key raw +40\.0 +40\.1/);
});

test("without a base that can be measured everything is WARN", () => {
  const repository = makeRepository("young", undefined);
  writeServer(repository, PLAIN);
  commit(repository, "the first server");
  const before = spawnGate(repository, "--base", "HEAD~1");
  assert.equal(before.code, 0, `${before.out}\n${before.err}`);
  assert.match(before.out, /Overall: WARN\nNo base: \w+ has no server yet/);
  const itself = spawnGate(repository, "--base", "HEAD");
  assert.equal(itself.code, 0, itself.err);
  assert.match(itself.out, /Overall: WARN\nNo base: the merge-base is HEAD itself/);
});

test("with --without-base fail, a base that does not build or start fails the gate", () => {
  const breaks = { build: "build.mjs", start: "src/main.ts" };
  for (const [what, file] of Object.entries(breaks)) {
    const repository = makeRepository(`no-${what}`, PLAIN);
    writeFileSync(join(repository, file), "process.exit(1);");
    commit(repository, "broken");
    git(repository, "revert", "--no-edit", "HEAD");
    const ran = spawnGate(repository, "--base", "HEAD~1", "--without-base", "fail");
    assert.equal(ran.code, 1, `${ran.out}\n${ran.err}`);
    assert.match(ran.out, new RegExp(`Overall: FAIL\nNo base: it does not ${what}`));
  }
});

test("a head that lacks a figure is exit code 3, whatever the rest says", () => {
  const repository = makeRepository("missing", PLAIN);
  writeServer(repository, { ...PLAIN, bytesPerKey: undefined });
  commit(repository, "forgets used_memory");
  const { code, out, err } = spawnGate(repository, "--base", "HEAD~1");
  assert.equal(code, 3, `${out}\n${err}`);
  assert.match(err, /missing figure: INFO used_memory/);
  assert.doesNotMatch(out, /PASS/);
});

test("nonsense is exit code 2: no base, an unknown one, an unreasoned budget", () => {
  const repository = makeRepository("nonsense", PLAIN);
  assert.equal(spawnGate(repository).code, 2);
  const unknown = spawnGate(repository, "--base", "no-such-branch");
  assert.equal(unknown.code, 2);
  assert.match(unknown.err, /git knows no commit 'no-such-branch'/);
  const budgets = join(repository, "bench", "budgets.json");
  const wider = spawnSync("sed", ["-i", "s/0.05/0.5/", budgets]);
  assert.equal(wider.status, 0);
  writeServer(repository, { ...PLAIN, bytesPerKey: 50 });
  commit(repository, "wider budgets, no reason");
  const unreasoned = spawnGate(repository, "--base", "HEAD~1");
  assert.equal(unreasoned.code, 2, unreasoned.out);
  assert.match(unreasoned.err, /bytes_per_key_int changed, its reason did not/);
});

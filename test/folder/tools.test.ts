/** `zerohop run`, `status` and `stop`, and `--dir` of the other tools. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { describe, type TestContext, test } from "node:test";
import { button, openBrowser, openPage, startConsole } from "../console/stage.ts";
import { executable } from "../support/build.ts";
import { needs, needsPosix, needsWindows } from "../support/environment.ts";
import { httpRequest } from "../support/http-request.ts";
import { runZeroHop } from "../support/servers.ts";
import { ask, Folder } from "./support.ts";

const node = process.execPath;
const main = await executable();
const NOT_FOUND = "zerohop run: no-such-program: command not found\n";
/** A program that sends its arguments to REDIS_URL. */
const CLI = `process.argv.splice(1, 0, "", "cli", "-u", process.env.REDIS_URL, "--no-auth-warning");
  import(require("url").pathToFileURL(${JSON.stringify(main)}))`;

/** Runs a program under `zerohop run`, in a new process group. It prints REDIS_URL first. */
async function started(t: TestContext, program: string) {
  const source = `${program}; process.stdin.resume(); console.log(process.env.REDIS_URL)`;
  const child = spawn(node, [main, "run", "--", node, "-e", source], { detached: true });
  t.after(() => child.stdin.end());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const next = async (): Promise<string> => (await lines.next()).value ?? "";
  const { hostname: host, password, port } = new URL(await next());
  return { child, next, server: { host, password, port: Number(port) } };
}

describe("zerohop run", () => {
  test("gives each program a fresh server, and writes no file", async (t) => {
    const { root } = new Folder(t);
    for (const dashes of [["--"], []]) {
      const words = ["run", ...dashes, node, "-e", CLI, "incr", "n"];
      const { code, stderr, stdout } = await runZeroHop(words, { folder: root });
      assert.deepEqual([code, stderr, stdout], [0, "", "1\n"]);
    }
    assert.deepEqual(readdirSync(root), []);
  });

  test("with --dir uses the folder's server", async (t) => {
    const { dir } = new Folder(t);
    for (const n of [1, 2]) {
      const run = await runZeroHop(["run", "--dir", dir, "--", node, "-e", CLI, "incr", "n"]);
      assert.equal(run.stdout, `${n}\n`);
    }
  });

  test("takes directives as flags, with and without a folder", async (t) => {
    const folder = new Folder(t);
    const flags = ["--maxmemory=100mb", "--save", "60 1", "--save", "5 9", "--databases", "32"];
    const program = [node, "-e", CLI, "config", "get", "maxmemory", "save", "databases"];
    // Without flags, the folder has the options of its last start.
    for (const own of [flags, ["--dir", folder.dir, ...flags, "--"], ["--dir", folder.dir]]) {
      const { stderr, stdout } = await runZeroHop(["run", ...own, ...program]);
      assert.equal(stderr + stdout, "maxmemory\n104857600\nsave\n60 1 5 9\ndatabases\n32\n");
    }
    for (const [flag, value] of [
      ["--maxmemory", "lots"],
      ["--bind", "0.0.0.0"],
    ] as const) {
      const { code, stderr } = await folder.tool("run", flag, value, "--", node);
      assert.deepEqual([code, stderr.includes(`OPTION ${flag}: `)], [1, true]);
    }
  });

  test("passes on arguments, input and the exit code", async () => {
    const words = ["a b", '"', "$HOME", "%PATH%", "--dir", ""];
    const source = `console.log(JSON.stringify(process.argv.slice(1)));
      process.stdin.pipe(process.stderr); process.exitCode = 42`;
    const run = await runZeroHop(["run", "--", node, "-e", source, ...words], { stdin: "in" });
    assert.deepEqual([run.code, run.stderr, JSON.parse(run.stdout)], [42, "in", words]);
  });

  test("runs a .cmd file by its bare name", needsWindows(), async (t) => {
    const { root } = new Folder(t);
    writeFileSync(path.join(root, "tool.cmd"), "@echo %REDIS_URL% %1\r\n@exit /b 3\r\n");
    const run = await runZeroHop(["run", "--", "tool", "word"], { folder: root });
    assert.match(run.stdout, /^redis:\/\/default:\w+@127\.0\.0\.1:\d+ "word"/);
    assert.equal(run.code, 3);
  });

  test("says what is wrong with its command line", async () => {
    const missing = await runZeroHop(["run", "--", "no-such-program"]);
    // Wine's cmd.exe reports this itself, with a code of its own.
    if (missing.code === 9009) assert.match(missing.stdout + missing.stderr, /no-such-program/);
    else assert.deepEqual([missing.code, missing.stderr], [127, NOT_FOUND]);
    for (const words of [[], ["--dri", "x", "--", node], ["--dir", "", "--", node]]) {
      const run = await runZeroHop(["run", ...words]);
      assert.equal(run.code, 1);
      assert.match(run.stderr, /See: zerohop run --help/);
    }
  });

  test("delivers each signal once, and keeps the server", needsPosix("signals"), async (t) => {
    const heard = "for (const s of ['SIGINT', 'SIGHUP']) process.on(s, () => console.log(s))";
    const { child, next, server } = await started(t, heard);
    for (const target of [child.pid!, -child.pid!, child.pid!]) {
      process.kill(target, "SIGINT");
      assert.equal(await next(), "SIGINT");
      assert.equal(await ask(server, "PING"), "+PONG");
      child.kill("SIGHUP");
      assert.equal(await next(), "SIGHUP");
    }
    child.kill("SIGTERM");
    assert.deepEqual(await once(child, "exit"), [null, "SIGTERM"]);
  });
});

test("cli, status and stop take --dir", async (t) => {
  const folder = new Folder(t);
  const tool = folder.tool.bind(folder);
  assert.deepEqual([(await tool("status")).code, (await tool("stop")).code], [1, 0]);
  assert.match((await tool("cli", "-p", "1", "ping")).stderr, /-p does not apply/);
  assert.ok(!existsSync(folder.dir));
  const server = await folder.ensure({ databases: 32 });
  assert.equal((await tool("cli", "-n", "31", "set", "k", "v")).stdout, "OK\n");
  const { stdout } = await tool("status");
  assert.match(stdout, new RegExp(`address +127.0.0.1:${server.port}\n.*databases\n`));
  assert.ok(stdout.includes(`1 (process ${process.pid})`) && !stdout.includes(server.password));
  const refused = await tool("stop");
  assert.equal(refused.code, 1);
  assert.ok(refused.stderr.includes(`has users: 1 (process ${process.pid})`));
  await server.close();
  assert.match((await tool("stop")).stdout, /has stopped/);
  assert.equal(await folder.serverId(), 0);
  // The server starts with its last options, without which it could not load this log.
  assert.equal((await tool("cli", "-n", "31", "get", "k")).stdout, "v\n");
});

test("cli seeds an existing empty folder, by a command or from its input", async (t) => {
  const [byCommand, byInput] = [new Folder(t), new Folder(t)];
  assert.match((await byCommand.tool("cli", "set", "k", "v")).stderr, /does not exist/);
  for (const { dir } of [byCommand, byInput]) mkdirSync(dir, { recursive: true });
  assert.equal((await byCommand.tool("cli", "set", "k", "v")).stdout, "OK\n");
  const words = [await executable(), "cli", "--dir", byInput.dir];
  const send = (input: string) => spawnSync(process.execPath, words, { input, encoding: "utf8" });
  assert.equal(send("select 1\nget k\n").status, 1);
  assert.equal(send("select 1\nset k v\nget k\n").stdout, "OK\nOK\nv\n");
});

test("tools open only a folder that has an address or data", async (t) => {
  const folder = new Folder(t);
  const backup = path.join(folder.root, "backup.rdb");
  writeFileSync(backup, "yesterday");
  for (const reason of [/does not exist/, /has no server's address and no data/]) {
    for (const [name, ...words] of [
      ["cli", "--rdb", backup],
      ["cli", "get", "k"],
      ["cli", "save"],
      ["console"],
      ["restart"],
    ]) {
      const { code, stderr } = await folder.tool(name!, ...words);
      assert.equal(code, 1);
      assert.match(stderr, reason);
    }
    assert.deepEqual(existsSync(folder.dir) ? readdirSync(folder.dir) : [], []);
    mkdirSync(folder.dir, { recursive: true });
  }
  assert.equal(readFileSync(backup, "utf8"), "yesterday");
});

describe("the console of a folder", () => {
  test("answers only with its token", async (t) => {
    const folder = new Folder(t);
    const { password } = await folder.ensure();
    const { stop, token, url } = await startConsole("--dir", folder.dir);
    try {
      for (const given of ["", "wrong", password, token]) {
        const headers = { "X-ZeroHop-Login": `:${given}` };
        const response = await httpRequest(`${url}view`, { method: "POST", headers });
        assert.equal(response.status, given === token ? 200 : 401);
        assert.ok(!response.text.includes(password));
      }
    } finally {
      stop();
    }
  });

  test("asks for it in the browser", needs("chromium"), async (t) => {
    const folder = new Folder(t);
    await folder.ensure();
    const { stop, token, url } = await startConsole("--dir", folder.dir);
    const browser = await openBrowser();
    try {
      const page = await openPage(t, browser, url);
      for (const [given, shown] of [
        ["wrong", "The token is wrong."],
        [token, "What happened"],
      ] as const) {
        await page.getByLabel("Token").fill(given);
        await button(page, "Log in").click();
        await page.getByText(shown).waitFor();
      }
    } finally {
      stop();
      t.after(() => browser.close());
    }
  });
});

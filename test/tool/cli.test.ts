/** `zerohop cli` against a redis-server, beside redis-cli: what both print must be the same. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { after, before, describe, test } from "node:test";
import { quote, splitWords } from "../../src/config/quoting.ts";
import { startServer } from "../../src/entries/testing.ts";
import { systemTerminal, type Terminal } from "../../src/env/process/terminal.ts";
import { runCli } from "../../src/tool/cli/cli.ts";
import { executable } from "../support/build.ts";
import { needs, needsOurs, requireTool } from "../support/environment.ts";
import { type Owners, startOwners } from "../support/owners.ts";
import { HANG_UP, startScripted } from "../support/scripted-server.ts";
import { type RunResult, runProgram, type Server, startRedis } from "../support/servers.ts";

type Run = Pick<RunResult, "code" | "stdout" | "stderr">;

async function ours(words: readonly string[], stdin = "", password = ""): Promise<Run> {
  const program = [await executable(), "cli", ...words];
  const environment = { REDISCLI_AUTH: password };
  const { code, stdout, stderr } = await runProgram(process.execPath, program, {
    stdin,
    environment,
  });
  return { code, stdout, stderr };
}

async function theirs(words: readonly string[], stdin = ""): Promise<Run> {
  const { code, stdout, stderr } = await runProgram(requireTool("redis-cli"), words, { stdin });
  return { code, stdout, stderr };
}

const FILL = [
  'SET text "x\\ny\\"\\xc3\\xa9\\x01\\\\"',
  "SET n 12",
  "HSET hash f1 v1 f2 v2",
  "SADD set 1 2",
  "ZADD zset 1 a 2.5 b",
  "RPUSH list 1 2 3 4 5 6 7 8 9 10 11",
];

/** As lines, so that one run of each program asks them all. */
const ASKED = [
  ...[
    "get text",
    "get none",
    "incr n",
    "hgetall hash",
    "hgetall none",
    "smembers set",
    "smembers none",
  ],
  ...[
    "zrange zset 0 -1 withscores",
    "lrange list 0 -1",
    "lrange none 0 -1",
    "nosuch 'a b'",
    "ping",
  ],
  'eval \'return {1,{2,{3,"x",false},{}},{4},redis.error_reply("ERR x")}\' 0',
  'eval "redis.setresp(3); return {double=3.25}" 0',
  'eval "redis.setresp(3); return {map={a=true}}" 0',
  ...["", "  ", "get 'open", 'echo "\\x00\\xff\\t"', "object help", "type hash"],
];

describe("zerohop cli", { ...needsOurs(), ...needs("redis-server", "redis-cli") }, () => {
  let server: Server;
  let port: string;

  before(async () => {
    server = await startRedis();
    port = String(server.port);
    const { stdout } = await theirs(["-p", port], FILL.join("\n"));
    assert.equal(stdout, "OK\nOK\n2\n2\n2\n11\n");
  });

  after(() => server?.stop());

  for (const format of ["--raw", "--no-raw", "--json", "--csv"]) {
    for (const protocol of ["-2", "-3"]) {
      test(`prints what redis-cli prints, ${format} ${protocol}`, async () => {
        const words = ["-p", port, protocol, format];
        const lines = ASKED.join("\n");
        const expected = await theirs(words, lines);
        await theirs(["-p", port, "set", "n", "12"]);
        assert.deepEqual(await ours(words, lines), expected);
        await theirs(["-p", port, "set", "n", "12"]);
      });
    }
  }

  test("one command, its exit code and its errors", async () => {
    const calls: string[][] = [
      ["-p", port, "get", "text"],
      ["-u", `redis://127.0.0.1:${port}/3`, "dbsize"],
      ["-p", port, "-n", "3", "dbsize"],
      ["-p", port, "-r", "3", "echo", "é"],
      ["-p", port, "nosuch"],
      ["-p", port, "-e", "nosuch"],
      ["-p", "1", "ping"],
    ];
    for (const call of calls)
      assert.deepEqual(await ours(call), await theirs(call), call.join(" "));
  });

  test("the last argument from standard input", async () => {
    const bytes = "a\0b\n";
    assert.equal((await ours(["-p", port, "-x", "set", "input"], bytes)).stdout, "OK\n");
    assert.equal((await theirs(["-p", port, "strlen", "input"])).stdout, "4\n");
    await theirs(["-p", port, "del", "input"]);
  });

  test("--scan and --bigkeys", async () => {
    const { stdout } = await ours(["-p", port, "--scan", "--pattern", "*s*t", "--count", "1"]);
    assert.deepEqual(new Set(stdout.trim().split("\n")), new Set(["set", "zset", "list"]));
    const table = (await ours(["-p", port, "--bigkeys"])).stdout;
    assert.match(table, /^list +1 +11\.0 +11 items +"list"$/m);
    assert.match(table, /^string +2 +5\.0 +8 bytes +"text"$/m);
  });

  test("what is wrong with the command line", async () => {
    for (const [words, message] of [
      [["-p"], "-p needs a value"],
      [["-p", "x"], '"x" is not a number'],
      [["--nosuch"], "unknown option --nosuch"],
    ] as const) {
      const run = await ours(words);
      assert.deepEqual(run, {
        code: 1,
        stdout: "",
        stderr: `${message}; see zerohop cli --help\n`,
      });
    }
  });
});

/** A person at a keyboard, who types these lines. */
function talker(
  words: readonly string[],
  typed: readonly string[],
): { terminal: Terminal; seen: string[] } {
  const seen: string[] = [];
  const terminal: Terminal = {
    ...systemTerminal(words),
    isTyped: true,
    isShown: true,
    variable: () => undefined,
    print: (text) => void seen.push(text),
    complain: (text) => void seen.push(`! ${text}`),
    input: () => Promise.reject(new Error("nobody asks for all of the input")),
    lines: () => assert.fail("nobody asks for lines"),
    async converse(prompt, complete, answer) {
      for (const line of typed) {
        seen.push(prompt() + line);
        if (line.endsWith("\t")) seen.push(complete(line.trim()).join(" "));
        else if (!(await answer(line))) return;
      }
    },
    sleep: () => Promise.resolve(),
    exit: (code) => void seen.push(`exit ${code}`),
  };
  return { terminal, seen };
}

test("a conversation: prompts, completion, a server that goes away", needsOurs(), async () => {
  const server = await startServer();
  const at = `127.0.0.1:${server.port}`;
  const typed = ["flushd\t", "select 2", "multi", "set k v", "exec", "get 'k", "get k"];
  // The first command after a lost connection may find that out; the next one opens another.
  const lost = ["client kill type normal skipme no", "ping", "ping", "quit", "get k"];
  const { terminal, seen } = talker(["-p", String(server.port)], [...typed, ...lost]);
  await runCli(terminal, { split: splitWords, quote, mayWrite: () => false });
  await server.stop();
  const expected = [
    [`${at}> flushd\t`, "flushdb"],
    [`${at}> select 2`, "OK\n"],
    [`${at}[2]> multi`, "OK\n"],
    [`${at}[2](TX)> set k v`, "QUEUED\n"],
    [`${at}[2](TX)> exec`, "1) OK\n"],
    [`${at}[2]> get 'k`, "Invalid argument(s)\n"],
    [`${at}[2]> get k`, '"v"\n'],
  ].flat();
  assert.deepEqual(seen.slice(0, expected.length), expected);
  assert.deepEqual(seen.slice(-3), ["PONG\n", `${at}[2]> quit`, "exit 0"]);
});

test("subscribe prints what comes, in its order", needsOurs(), async () => {
  const server = await startServer();
  const words = [
    await executable(),
    "cli",
    "-p",
    String(server.port),
    "subscribe",
    "news",
    "other",
  ];
  const child = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] });
  const lines: string[] = [];
  for await (const line of createInterface(child.stdout)) {
    lines.push(line);
    if (lines.length === 6) server.store?.call("PUBLISH", "news", "hello");
    if (lines.length === 9) child.kill();
  }
  const confirmed = ["subscribe", "news", "1", "subscribe", "other", "2"];
  assert.deepEqual(lines, [...confirmed, "message", "news", "hello"]);
  await server.stop();
});

describe("zerohop cli with a cluster", needsOurs(), () => {
  let owners: Owners;

  before(async () => {
    owners = await startOwners(3, { requirepass: "p:w" });
  });

  after(() => owners?.stop());

  test("-c follows redirects, logged in everywhere", async () => {
    const words = ["-p", String(owners.ports[0])];
    const lines = "set a 1\nset b 2\nset c 3\nget a\nget b\nget c\n";
    assert.deepEqual((await ours([...words, "-c"], lines, "p:w")).stdout, "OK\nOK\nOK\n1\n2\n3\n");
    assert.match((await ours(words, lines, "p:w")).stdout, /^MOVED 15495 /m);
    assert.match((await ours(words, "get a")).stdout, /^NOAUTH /);
    const url = `redis://:p%3Aw@127.0.0.1:${owners.ports[1]}`;
    assert.equal((await ours(["-c", "--no-auth-warning", "-u", url, "get", "a"])).stdout, "1\n");
  });

  test("-c --scan lists the keys of all primaries", async () => {
    const words = ["-p", String(owners.ports[0]), "-c"];
    await ours(words, "set a 1\nset b 2\nset c 3\n", "p:w");
    const { stdout } = await ours([...words, "--scan"], "", "p:w");
    assert.deepEqual(stdout.trim().split("\n").sort(), ["a", "b", "c"]);
  });

  test("help explains a command, and ZEROHOP_PASSWORD logs in", async () => {
    const words = [await executable(), "cli", "-p", String(owners.ports[0]), "help", "hset"];
    const environment = { ZEROHOP_PASSWORD: "p:w" };
    const { stdout } = await runProgram(process.execPath, words, { environment });
    assert.match(stdout, /HSET key field value \[field value \.\.\.\]\n +summary: \w/);
  });
});

test("-c follows MISDIRECTED, except in a transaction", async (t) => {
  const writer = await startScripted(t, () => 7);
  const refusal = `MISDIRECTED writer is ${writer.address}`;
  const other = await startScripted(t, (line) => (line === "incr n" ? `-${refusal}` : "+OK"));
  const { stdout } = await ours(
    ["-c", "-p", String(other.port)],
    "multi\nincr n\ndiscard\nincr n\n",
  );
  assert.deepEqual(stdout.trim().split(/\n+/), ["OK", refusal, "OK", "7"]);
});

test("SHUTDOWN succeeds if the server closes the connection, and fails without one", async (t) => {
  const server = await startScripted(t, () => HANG_UP);
  const words = ["-p", String(server.port)];
  assert.deepEqual(await ours([...words, "SHUTDOWN", "nosave"]), {
    code: 0,
    stdout: "",
    stderr: "",
  });
  assert.equal((await ours(words, "shutdown\n")).code, 0);
  assert.equal((await ours([...words, "ping"])).code, 1);
  server.stop();
  assert.equal((await ours([...words, "shutdown"])).code, 1);
});

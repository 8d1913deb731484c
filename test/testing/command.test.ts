/** `zerohop cluster` without a verb. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { Redis } from "ioredis";
import { executable } from "../support/build.ts";
import {
  closeServer,
  freeNodePorts,
  holdPort,
  removeFolder,
  temporaryFolder,
} from "../support/ports.ts";

const program = await executable();

function zerohop(...words: string[]): { status: number | null; text: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], {
    timeout: 60_000,
  });
  return { status, text: `${stdout}${stderr}` };
}

async function withCluster(dir: string, use: (text: string, port: string) => void): Promise<void> {
  const port = String(await freeNodePorts(6));
  const child = spawn(process.execPath, [program, "cluster", "--port", port, "--dir", dir], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exit = once(child, "exit");
  try {
    const text = String(await Promise.race([once(child.stdout, "data"), exit]));
    use(text, /^Try: {2}npx zerohop cli -c -p (\d+) set user:1 ada$/m.exec(text)![1]!);
  } finally {
    child.kill("SIGINT");
  }
  assert.deepEqual(await exit, [0, null]);
}

test("serves until Ctrl-C, and comes back from its folder", async (t) => {
  const dir = mkdtempSync(path.join(tmpdir(), "zerohop-"));
  t.after(() => rmSync(dir, { recursive: true }));
  await withCluster(dir, (text, port) => {
    assert.match(text, /^3 primaries, 3 replicas, ready in [\d.]+ s\. Ctrl-C ends them all\./);
    assert.match(text, /^ {2}primary 127.0.0.1:\d+ {2}slots 5461-10922 {4}replica 127.0.0.1:\d+$/m);
    assert.equal(zerohop("cli", "-c", "-p", port, "set", "user:1", "ada").text, "OK\n");
    const second = zerohop("cluster", "--dir", dir);
    assert.match(second.text, /nodes\.conf is already used/);
    assert.equal(second.status, 1);
  });
  await withCluster(dir, (_text, port) => {
    assert.equal(zerohop("cli", "-c", "-p", port, "get", "user:1").text, "ada\n");
  });
});

test("refuses wrong options by name", () => {
  for (const words of [["--primaries", "0"], ["--replicas"], ["--maxmemory", "much"]]) {
    const { status, text } = zerohop("cluster", "--port", "0", ...words);
    assert.ok(text.startsWith(`zerohop cluster: ${words[0]}`), text);
    assert.equal(status, 2);
  }
});

/** Runs `use` once the cluster is ready, with what it has printed. */
async function whileRunning(words: string[], use: (text: string) => unknown): Promise<void> {
  const child = spawn(process.execPath, [program, "cluster", "--replicas", "0", ...words], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exit = once(child, "exit");
  try {
    await use(String(await Promise.race([once(child.stdout, "data"), exit])));
  } finally {
    child.kill("SIGINT");
    await exit;
  }
}

test("a taken bus port is named, and a second try takes other ports", async (t) => {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  const first = await freeNodePorts(4);
  const words = (port: number) => ["--primaries", "2", "--dir", dir, "--port", String(port)];
  const held = await holdPort(first + 10_001, "127.0.0.1");
  const { text } = zerohop("cluster", "--replicas", "0", ...words(first));
  await closeServer(held);
  assert.match(text, new RegExp(`the bus of port ${first + 1}, 10000 higher`));
  await whileRunning(words(first + 2), (said) =>
    assert.match(said, new RegExp(`:${first + 2} .*:${first + 3} `, "s")),
  );
  await whileRunning(words(first), (said) => assert.match(said, /keeps the ports/));
});

test("a mistyped option gets the name that was meant", () => {
  assert.match(zerohop("cluster", "--primarys", "4").text, /did you mean --primaries/);
  assert.match(zerohop("cluster", "--maxmemry", "4").text, /: unknown directive "maxmemry"/);
});

test("--bind and --admin-port apply to every node", {
  skip: process.platform !== "linux",
}, async () => {
  const port = await freeNodePorts(4);
  const words = ["--primaries", "2", "--port", `${port}`, "--admin-port", `${port + 2}`];
  await whileRunning([...words, "--bind", "127.0.0.2"], async (text) => {
    assert.match(text, new RegExp(`primary 127.0.0.2:${port + 1} `));
    for (const node of [0, 1]) {
      assert.equal((await fetch(`http://127.0.0.1:${port + 2 + node}/readyz`)).status, 200);
      const redis = new Redis(port + node, "127.0.0.2");
      const info = await redis.info("commandstats").finally(() => redis.disconnect());
      assert.doesNotMatch(info, /flushall/);
    }
  });
});

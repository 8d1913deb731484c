/** `zerohop cluster` without a verb. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { executable } from "../support/build.ts";
import { freeNodePorts } from "../support/ports.ts";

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

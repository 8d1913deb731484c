/** A console, a browser, and a cluster with something to see in it. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from "playwright-core";
import { slotOf } from "../../src/client/routing/directory.ts";
import { startCluster, type TestCluster } from "../../src/entries/testing.ts";
import { SLOTS } from "../../src/limits.ts";
import { executable } from "../support/build.ts";
import { requireTool } from "../support/environment.ts";

export type Served = { readonly url: string; token: string; stop(): void };

/** Runs `zerohop console`. */
export async function startConsole(...words: (string | number)[]): Promise<Served> {
  const child = spawn(process.execPath, [await executable(), "console", ...words.map(String)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const stop = (): void => {
    child.kill();
    process.off("exit", stop);
  };
  process.on("exit", stop);
  let token = "";
  for await (const line of createInterface(child.stdout)) {
    token = /token: (\w+)/.exec(line)?.[1] ?? token;
    if (line.includes("http://")) return { url: line.trim(), token, stop };
  }
  throw new Error("the console ended without a link");
}

export function openBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: requireTool("chromium"),
    args: ["--disable-gpu", "--disable-lcd-text"],
  });
}

/** The test fails if the page throws, or breaks its own security policy. */
export async function openPage(
  t: TestContext,
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ...options });
  const errors: string[] = [];
  page.setDefaultTimeout(60_000);
  page.on("pageerror", ({ message }) => errors.push(message));
  page.on(
    "console",
    (line) => /Content.Security.Policy/.test(line.text()) && errors.push(line.text()),
  );
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(url);
  return page;
}

export const panel = (page: Page, name: string): Locator =>
  page.getByRole("region", { name, exact: true });
export const button = (page: Page, name: string): Locator =>
  page.getByRole("button", { name, exact: true }).first();

/**
 * Six nodes, cache-1 to cache-6. A tag gives cache-2 the most keys, one key cache-1 the most data.
 */
export async function skewedCluster(sessions: number): Promise<TestCluster> {
  const cluster = await startCluster({ maxmemory: "256mb", clusterNodeTimeout: 60_000 });
  cluster.nodes.forEach(
    ({ store }, i) =>
      void store!.call("CONFIG", "SET", "cluster-announce-human-nodename", `cache-${i + 1}`),
  );
  const at = (key: string) => cluster.nodes[Math.floor(((slotOf(key) + 0.5) * 3) / SLOTS)]!.store!;
  for (let i = 0; i < sessions; i++) {
    const key = `session:${(i * 2654435761).toString(36)}`;
    at(key).set(key, "ada", { EX: 3600 });
    at("{hot}").set(`{hot}:${i}`, "1");
    if (i % 4 !== 0) continue;
    at("{bar}").hset("catalog:{bar}", { [`item:${i}`]: "x".repeat(4000) });
    at("feed:global").zincrby("feed:global", i, `post:${i}`);
    at("events").xadd("events", { kind: "click" });
    at("jobs:waiting").rpush("jobs:waiting", `job:${i}`);
    at("visitors").sadd("visitors", `user:${i}`);
  }
  await cluster.settled();
  return cluster;
}

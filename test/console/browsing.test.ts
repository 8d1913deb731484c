/**
 * Each task of the key browser, in another database and in a cluster after a failover, with long
 * values. SCREENSHOTS names a folder for pictures.
 */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import { Cluster, Redis } from "ioredis";
import type { Browser, Page } from "playwright-core";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { eventually } from "../client/load.ts";
import { needs } from "../support/environment.ts";
import { button, openBrowser, openPage, panel, startConsole } from "./stage.ts";

const MARKUP = "<img/src=x>";
const LONG = JSON.stringify({ text: `${MARKUP}語`.repeat(2000), last: "THE-END" });
const MANY = Array.from({ length: 2500 }, (_, n) => n + 1);

type Site = { redis: Redis | Cluster; port: number; view: string; disturb(key: string): unknown };

const SITES: Record<string, (t: TestContext) => Promise<Site>> = {
  async "database 3"(t) {
    const server = await startServer();
    const redis = new Redis({ port: server.port, db: 3 });
    t.after(() => Promise.all([redis.disconnect(), server.stop()]));
    return { redis, port: server.port, view: "#tab=Keys&db=3", disturb: () => {} };
  },
  async "a cluster that fails over"(t) {
    const cluster = await startCluster({ clusterNodeTimeout: 60_000 });
    const redis = new Cluster([...cluster.seeds]);
    t.after(() => Promise.all([redis.disconnect(), cluster.stop()]));
    const disturb = async (key: string) => {
      await cluster.failover(cluster.replicasOf(key)[0]!);
      await cluster.settled();
    };
    return { redis, port: cluster.seeds[0]!.port, view: "#tab=Keys", disturb };
  },
};

async function fill(redis: Site["redis"]): Promise<void> {
  await redis.set("string", LONG, "EX", 9000);
  await redis.hset("hash", "data", LONG, ...MANY.flatMap((n) => [`f${n}`, `v${n}.`]));
  await redis.rpush("list", LONG, ...MANY.map((n) => `v${n}.`));
  await redis.sadd("set", LONG, ...MANY.map((n) => `v${n}.`));
  await redis.zadd("zset", 0, LONG, ...MANY.flatMap((n) => [n, `v${n}.`]));
  await Promise.all(MANY.map((n) => redis.xadd("stream", `${n}-0`, "f", n > 1 ? `v${n}.` : LONG)));
}

async function look(page: Page, name: string): Promise<void> {
  assert.equal(await page.locator("img").count(), 0);
  const folder = process.env["SCREENSHOTS"];
  if (folder) await page.screenshot({ path: `${folder}/${name}.png` });
}

function visitOf(page: Page, { disturb, redis }: Site) {
  const value = panel(page, "Value");
  const rows = value.locator(".value");
  const open = async (key: string): Promise<void> => {
    await panel(page, "Keys").getByRole("button", { name: key, exact: true }).click();
    await value.locator(".sunk").getByText(key, { exact: true }).waitFor();
    await rows.first().waitFor();
  };
  const seek = async (text: string): Promise<void> => {
    await page.getByLabel("Search within the key").fill(text);
    await page.keyboard.press("Enter");
    await eventually(async () => (await rows.count()) === 1);
  };

  return { disturb, open, page, redis, rows, seek, value };
}

/** Each goes on from the one before it. */
const TASKS = new Map<string, (visit: ReturnType<typeof visitOf>) => Promise<void>>();

TASKS.set("the newest entry and the highest score come first", async ({ open, page, rows }) => {
  for (const key of ["stream", "zset"]) {
    await open(key);
    assert.match((await rows.first().textContent())!, /v2500\./);
  }
  await look(page, "scores");
  await page.getByLabel("Order").selectOption("lowest score first");
  await rows.first().getByText("語").waitFor();
});

TASKS.set(
  "a long value is found, shown in full, and removed",
  async ({ open, page, redis, seek, value }) => {
    for (const [key, length] of [
      ["hash", "HLEN"],
      ["list", "LLEN"],
      ["set", "SCARD"],
      ["stream", "XLEN"],
      ["zset", "ZCARD"],
    ] as const) {
      const count = Number(await redis.call(length, key));
      await open(key);
      await seek("THE-END");
      await button(page, "Show all").click();
      await value.getByText('"last":"THE-END"').waitFor();
      assert.doesNotMatch((await value.textContent())!, /\\x|\ufffd/);
      await button(page, "Remove").dblclick();
      await look(page, `remove-${key}`);
      await button(page, "Remove for good").click();
      await value.getByText("Nothing has this text.").waitFor();
      assert.equal(await redis.call(length, key), count - 1);
    }
  },
);

TASKS.set(
  "an element that has moved is not mistaken for another",
  async ({ open, page, redis, value }) => {
    await open("list");
    await redis.lpush("list", "newcomer");
    await button(page, "Remove").click();
    await button(page, "Remove for good").click();
    await value.getByText("Somebody else has changed this key").waitFor();
    await open("list");
    await value.getByText("newcomer").waitFor();
  },
);

TASKS.set(
  "a long string is edited by keyboard alone",
  async ({ disturb, open, page, redis, rows, value }) => {
    await open("stream");
    await disturb("string");
    await page.keyboard.press("ArrowDown");
    await value.locator(".sunk").getByText("string").waitFor();
    await page.keyboard.press("Tab");
    assert.equal(await page.locator(":focus").textContent(), "Refresh");
    // The console sees a failover within a second or so.
    await eventually(async () => {
      if ((await value.getByText("MOVED").count()) > 0) await page.keyboard.press("Enter");
      return (await rows.count()) === 1;
    });
    await button(page, "Show all").press("Enter");
    await button(page, "Edit").waitFor();
    for (const key of ["Tab", "Enter", "Control+a", "x", "Tab", "Enter"])
      await page.keyboard.press(key);
    await eventually(async () => (await redis.get("string")) === "x");
  },
);

TASKS.set(
  "a key is renamed, with its expiry, but not over another",
  async ({ page, redis, rows, value }) => {
    await rows.getByText("x", { exact: true }).waitFor();
    await button(page, "Rename…").click();
    await page.getByLabel("New name").fill("hash");
    await button(page, "Rename").click();
    await value.getByText("A key has that name already").waitFor();
    await page.getByLabel("New name").fill(MARKUP);
    await button(page, "Rename").click();
    await value.locator(".sunk").getByText(MARKUP).waitFor();
    assert.deepEqual([await redis.exists("string"), await redis.get(MARKUP)], [0, "x"]);
    assert.ok((await redis.ttl(MARKUP)) > 8000);
  },
);

TASKS.set(
  "deleting waits for the typed pattern, and the URL restores the view",
  async ({ page, redis, rows }) => {
    await page.getByLabel("Pattern").fill("<*");
    assert.ok(await button(page, "Delete matching keys…").isDisabled());
    await button(page, "Find").click();
    await page.reload();
    await page.getByText("1 key.").waitFor();
    await rows.getByText("x", { exact: true }).waitFor();
    await button(page, "Delete").dblclick();
    await look(page, "restored");
    await button(page, "Cancel").click();
    assert.equal(await redis.exists(MARKUP), 1);
  },
);

describe("the key browser", needs("chromium"), () => {
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
  });
  after(() => browser?.close());

  for (const [where, start] of Object.entries(SITES)) {
    test(`in ${where}`, async (t) => {
      const site = await start(t);
      const { port, redis, view } = site;
      await fill(redis);
      const { stop, url } = await startConsole(port, "--allow-writes");
      t.after(stop);
      const page = await openPage(t, browser, url + view);
      for (const [name, task] of TASKS) await t.test(name, () => task(visitOf(page, site)));
    });
  }
});

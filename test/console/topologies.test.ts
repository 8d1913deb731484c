/** In every topology, the console acts on what was seen, and shows only what is so. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Browser } from "playwright-core";
import { CHANGED } from "../../src/console/picture.ts";
import { sum } from "../../src/tool/wording.ts";
import { eventually } from "../client/load.ts";
import { needs, needsPosix } from "../support/environment.ts";
import type { RespClient } from "../support/resp.ts";
import { textOf } from "../support/resp-parser.ts";
import { DEPLOYMENTS, type Deployment, look, startPair, type Visit, visit } from "./deployments.ts";
import { button, openBrowser, panel } from "./stage.ts";

type Scene = Visit & Deployment & { client: RespClient; where: string; isOurs: boolean };

const CHECKS = new Map<string, (scene: Scene) => Promise<void>>();

CHECKS.set("its own calls are in no figure, and a client's are counted once", async (scene) => {
  const { client, isOurs, open, page, view, where } = scene;
  for (const key of ["{b}list", "{b}text"]) {
    await open(key);
    await page.locator(".sunk").getByText(key).waitFor();
  }
  await button(page, "Overview").click();
  const callsByHue = async (): Promise<number[]> => {
    const { history, nodes } = await view((await view()).round);
    const hues = [...new Set(nodes.map(({ hue }) => hue))];
    return hues.map((hue) => sum(history, ({ paces }) => paces[hue]?.calls ?? 0));
  };
  assert.equal(sum(await callsByHue(), Number), 0);
  await eventually(async () => {
    for (let n = 0; n < 20; n++) await client.pipeline(Array(50).fill(["INCR", "{b}hot"]));
    const { keys } = await view((await view()).round);
    return !isOurs || keys.hottest.length > 0;
  });
  await eventually(async () => sum(await callsByHue(), Number) > 0);
  const calls = await callsByHue();
  assert.ok(Math.max(...calls) > 0.8 * sum(calls, Number), `one node served them: ${calls}`);
  const { hottest } = (await view()).keys;
  assert.deepEqual(
    hottest.map(({ name }) => name),
    isOurs ? ["{b}hot"] : [],
  );
  await look(page, `overview of ${where}`);
});

CHECKS.set("Live has each command of a client once, and none of its own", async (scene) => {
  const { client, page, view } = scene;
  await button(page, "Live").click();
  await button(page, "Start").click();
  await page.getByText("Watching.").waitFor();
  await client.call("TYPE", "{b}first");
  for (let rounds = 0; rounds < 6; rounds++) await view((await view()).round);
  await client.call("TYPE", "{b}last");
  await page.getByText("{b}last").waitFor();
  const lines = await page.locator(".line").allTextContents();
  assert.deepEqual(
    lines.filter((line) => !line.includes(" replication ")).map((line) => /".*/.exec(line)![0]),
    ['"TYPE" "{b}last"', '"TYPE" "{b}first"'],
  );
});

CHECKS.set("an edit does not land on another element", async (scene) => {
  const { client, isOurs, open, page } = scene;
  const refused = async (...change: string[]): Promise<void> => {
    await client.call(...change);
    await page.getByLabel("New value").fill("50");
    await button(page, "Save").click();
    await page.getByRole("alert").getByText(CHANGED).waitFor();
  };
  await open("{b}list");
  await page.locator(".value").nth(1).getByText("Edit").click();
  await refused("LPOP", "{b}list");
  if (!isOurs) return;
  const list = [1, 2, 3].map((id) => ({ id, q: 1 }));
  await client.call("JSON.SET", "{b}doc", "$", JSON.stringify({ list }));
  await open("{b}doc");
  await button(page, "Edit $.list[1].q").click();
  await refused("JSON.ARRPOP", "{b}doc", "$.list", "0");
  assert.doesNotMatch(textOf((await client.call("JSON.GET", "{b}doc")).reply), /50/);
});

CHECKS.set("different data looks different, in trees, replies and names", async (scene) => {
  const { client, isOurs, open, page, where } = scene;
  if (isOurs) {
    const twins = { "a b": "x", "a  b": "x\u200b", "a\tb": "x\u00a0", "": "\ufeffx", '""': "x " };
    await client.call("JSON.SET", "{b}twins", "$", Buffer.from(JSON.stringify(twins)));
    await open("{b}twins");
    await page.getByText("{ 5 members }").waitFor();
    assert.deepEqual(await page.locator(".tree ul code").allInnerTexts(), [
      "a b",
      "a  b",
      "a\\x09b",
      '""',
      '\\x22"',
    ]);
    assert.deepEqual(await page.locator(".tree ul pre").allInnerTexts(), [
      '"x"',
      '"x\\xe2\\x80\\x8b"',
      '"x\\xc2\\xa0"',
      '"\\xef\\xbb\\xbfx"',
      '"x "',
    ]);
    await look(page, `twins of ${where}`);
  }
  await open("{b}text");
  await page.locator(".sunk").getByText("{b}text").waitFor();
  await button(page, "Rename…").click();
  await page.getByLabel("New name").fill("{b}a\\x09b");
  await button(page, "Rename").click();
  await page.locator(".sunk").getByText("{b}a\\x09b").waitFor();
  assert.equal(textOf((await client.call("GET", "{b}a\tb")).reply), "v");
  await button(page, "Command").click();
  for (const word of ['""', '"a\\tb "']) {
    await page.getByLabel("Command line").fill(`ECHO ${word}`);
    await button(page, "Send").click();
    const answer = page.locator(".answer", { hasText: `ECHO ${word}` });
    assert.equal((await answer.textContent())!.split("\n")[1], word);
  }
});

CHECKS.set("a frozen node is marked, long before the others give it up", async (scene) => {
  const { all, home, page, where } = scene;
  await button(page, "Overview").click();
  const status = page.locator("header").getByRole("status");
  await status.getByText(/^ok/).waitFor();
  await home.freeze();
  await status.getByText(/problem|no answer/).waitFor();
  if (all.length > 1) {
    await panel(page, "Nodes").getByText("does not answer").first().waitFor();
    assert.doesNotMatch((await status.textContent())!, /^ok/);
  }
  await look(page, `frozen in ${where}`);
});

const options = { ...needs("chromium"), ...needsPosix("SIGSTOP") };

describe("the console in each topology", options, () => {
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
  });
  after(() => browser?.close());

  const all: typeof DEPLOYMENTS = { ...DEPLOYMENTS, Redis: (t) => startPair(t, "theirs") };
  for (const [where, start] of Object.entries(all)) {
    const isOurs = where !== "Redis";
    test(isOurs ? where : "a cluster of Redis", isOurs ? {} : needs("redis-server"), async (t) => {
      const deployment = await start(t);
      const client = await deployment.home.connect();
      await client.call("RPUSH", "{b}list", "same", "same", "same");
      await client.call("SET", "{b}text", "v");
      // The nodes of a cluster ask each other about an index.
      if (where === "a cluster") await client.call("FT.CREATE", "all", "SCHEMA", "t", "TEXT");
      const visited = await visit(t, browser, deployment.home.port);
      const scene = { ...deployment, ...visited, client, isOurs, where };
      for (const [name, check] of CHECKS) await t.test(name, () => check(scene));
    });
  }
});

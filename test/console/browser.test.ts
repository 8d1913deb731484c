/** The console in a real browser. The tests share one cluster, and the later ones change it. */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { startServer, type TestCluster } from "../../src/entries/testing.ts";
import { eventually } from "../client/load.ts";
import { needs } from "../support/environment.ts";
import {
  button,
  openBrowser,
  openPage,
  panel,
  type Served,
  skewedCluster,
  startConsole,
} from "./stage.ts";

const MARKUP = '<img src=x onerror="document.title=1">';

/** Presses Tab until the control with this text or label has the focus. */
async function tabTo(page: Page, name: string): Promise<void> {
  const focused = "document.activeElement.ariaLabel ?? document.activeElement.textContent";
  await eventually(async () => {
    await page.keyboard.press("Tab");
    return (await page.evaluate(focused)) === name;
  });
}

describe("the console", needs("chromium"), () => {
  let browser: Browser;
  let cluster: TestCluster;
  let served: Served;

  before(async () => {
    cluster = await skewedCluster(1200);
    cluster.primaryOf(MARKUP).store!.set(MARKUP, MARKUP);
    served = await startConsole(cluster.seeds[0]!.port);
    browser = await openBrowser();
  });
  after(() => Promise.all([browser?.close(), served?.stop(), cluster?.stop()]));

  const visit = (t: TestContext, url = served.url, options: BrowserContextOptions = {}) =>
    openPage(t, browser, url, options);

  test("shows six nodes, and says which holds the most memory and why, without scrolling", async (t) => {
    const page = await visit(t);
    await page
      .getByText(
        /cache-1 holds \d+ % of all data\. The key catalog:\{bar\} puts [\d.]+ MB into slot 5061/,
      )
      .waitFor();
    await page.getByText(/cache-2 holds \d+ % of all keys\. The tag \{hot\}/).waitFor();
    await panel(page, "Keys").getByText("hash, 300 fields").waitFor();
    assert.equal(await panel(page, "Nodes").locator("tbody tr").count(), 6);
    // On a busy machine a node can be silent for a moment, and the notes about that take room.
    const measure =
      "document.querySelector('.failure, .outage') ? 0 : document.documentElement.scrollHeight";
    let height: unknown = 0;
    await eventually(async () => {
      height = await page.evaluate(measure);
      return height !== 0;
    });
    assert.equal(height, 900);
  });

  for (const [colorScheme, paper] of [
    ["light", "rgb(245, 246, 243)"],
    ["dark", "rgb(14, 17, 16)"],
  ] as const) {
    test(`every tab in ${colorScheme} fits a desk and a phone`, async (t) => {
      const page = await visit(t, served.url, { colorScheme });
      for (const width of [1440, 340]) {
        await page.setViewportSize({ width, height: 900 });
        for (const [tab, text] of [
          ["Keys", /keys so far/],
          ["Indexes", /There is no index/],
          ["Live", /slows a busy server/],
          ["Command", /newest first/],
          ["Overview", /What happened/],
        ] as const) {
          await button(page, tab).click();
          await page.getByText(text).waitFor();
          assert.equal(await page.evaluate("document.documentElement.scrollWidth"), width, tab);
        }
      }
      assert.equal(
        await page.evaluate("getComputedStyle(document.documentElement).backgroundColor"),
        paper,
      );
    });
  }

  test("by keyboard alone: a plan, a value whose markup stays text, a refused write", async (t) => {
    const page = await visit(t);
    const use = async (name: string, text = ""): Promise<void> => {
      await tabTo(page, name);
      if (text !== "") await page.keyboard.insertText(text);
      await page.keyboard.press("Enter");
    };
    await use("Promote cache-4");
    await page.getByText("Make cache-4 the primary instead of cache-1").waitFor();
    assert.ok(await button(page, "Start").isDisabled());
    await page.keyboard.press("Escape");
    await use("Show keys");
    await use("Pattern", "<img*");
    await use(MARKUP);
    assert.equal(await page.locator(".value").textContent(), MARKUP);
    assert.equal(await page.locator("img").count(), 0);
    await use("Command");
    await use("Command line", "DEL events");
    await page.getByRole("alert").getByText("read-only").waitFor();
    await use("Command line", "XLEN events");
    await page.getByText("(integer) 300").waitFor();
  });

  test("JSON is indented on request, and a key is edited, expired and deleted", async (t) => {
    const writable = await startConsole(cluster.seeds[0]!.port, "--allow-writes");
    t.after(writable.stop);
    const store = cluster.primaryOf("doc").store!;
    store.set("doc", '{"id":12345678901234567890,"tags":["a,b"],"none":{}}');
    const page = await visit(t, writable.url);
    await page.getByText("Keys", { exact: true }).first().click();
    await page.getByLabel("Pattern").fill("doc");
    await button(page, "Find").click();
    await button(page, "doc").click();
    assert.equal(await page.locator(".value pre").textContent(), store.get("doc"));
    await page.getByLabel("Indent JSON").check();
    assert.equal(
      await page.locator(".value pre").textContent(),
      '{\n  "id": 12345678901234567890,\n  "tags": [\n    "a,b"\n  ],\n  "none": {}\n}',
    );
    await button(page, "Edit").click();
    await page.getByLabel("New value").fill("two\nlines");
    await button(page, "Save").click();
    await page.locator(".value").getByText("lines").waitFor();
    assert.equal(store.get("doc"), "two\nlines");
    await page.getByLabel("Seconds to live").fill("7000");
    await button(page, "Set expiry").click();
    await panel(page, "Keys").getByText(/^in /).waitFor();
    await eventually(async () =>
      /^(69\d\d|7000)$/.test(await page.getByLabel("Seconds to live").inputValue()),
    );
    const width = async (selector: string) => (await page.locator(selector).boundingBox())!.width;
    assert.ok((await width(".value pre")) > 0.8 * (await width(".value")));
    await button(page, "Delete").click();
    await button(page, "Delete for good").click();
    await page.getByText("Choose a key.").waitFor();
    assert.equal(store.get("doc"), null);
  });

  test("keys and fields are added on their node, and nothing is overwritten", async (t) => {
    const writable = await startConsole(cluster.seeds[0]!.port, "--allow-writes");
    t.after(writable.stop);
    const page = await visit(t, writable.url);
    const name = `new ${MARKUP}`;
    const add = async (what: string, fields: Record<string, string>, type = ""): Promise<void> => {
      await button(page, what).click();
      if (type !== "") await page.getByLabel("Type", { exact: true }).selectOption(type);
      for (const [label, text] of Object.entries(fields))
        await page.getByLabel(label, { exact: true }).fill(text);
      await button(page, "Add").click();
    };
    await button(page, "Keys").click();
    await add("Add key", { "Key name": name, Field: "a b", "Field value": "one" }, "hash");
    await page.getByText("hash, 1 field").waitFor();
    await add("Add field", { Field: "c", "Field value": MARKUP });
    await page.getByText("hash, 2 fields").waitFor();
    await add("Add field", { Field: "c", "Field value": "other" });
    await page.getByRole("alert").getByText("has that already").waitFor();
    await button(page, "Cancel").click();
    await add("Add key", { "Key name": name, Text: "other" }, "string");
    await page.getByRole("alert").getByText("exists already").waitFor();
    await button(page, "Cancel").click();
    await add("Add key", { "Key name": "doc", "JSON text": '{ "a": 1.0 }' }, "json");
    await page.getByText("JSON, 9 bytes").waitFor();
    await button(page, "Edit").click();
    await page.getByLabel("New value").fill("[1, 2]");
    await button(page, "Save").click();
    await page.getByText("JSON, 5 bytes").waitFor();
    await add("Add key", { "Key name": "scores", Member: "ada", Score: "high" }, "zset");
    await page.getByRole("alert").getByText("not a valid float").waitFor();
    assert.deepEqual(
      { ...cluster.primaryOf(name).store!.hgetall(name) },
      { "a b": "one", c: MARKUP },
    );
    assert.equal(await page.locator("img").count(), 0);
  });

  test("a read-only console adds no key", async () => {
    const body = JSON.stringify({ name: "refused", type: "string", text: "v" });
    const request = { method: "POST", headers: { "X-ZeroHop-Login": ":" }, body };
    assert.equal((await fetch(new URL("/console/create", served.url), request)).status, 403);
  });

  test("the command line completes names and recalls earlier lines", async (t) => {
    const page = await visit(t);
    await button(page, "Command").click();
    const line = page.getByLabel("Command line");
    const after = async (key: string, text: string): Promise<void> => {
      await line.press(key);
      await eventually(async () => (await line.inputValue()) === text);
    };
    await line.fill("cluster keys");
    await button(page, "CLUSTER KEYSLOT").waitFor();
    await after("Tab", "CLUSTER KEYSLOT ");
    for (const text of ["ECHO first", "ECHO second"]) {
      await line.fill(text);
      await line.press("Enter");
      await page.getByRole("log").getByText(text).waitFor();
    }
    await line.fill("draft");
    await after("ArrowUp", "ECHO second");
    await after("ArrowUp", "ECHO first");
    await after("ArrowDown", "ECHO second");
    await after("ArrowDown", "draft");
  });

  test("a phone shows the address, the mode and the chosen value", async (t) => {
    const page = await visit(t, served.url, { viewport: { width: 390, height: 700 } });
    await page.locator("header").getByText("read-only").waitFor();
    await page.locator(".place b").waitFor();
    await button(page, "Keys").click();
    await page.locator(".keys button").first().click();
    const value = page.locator(".value, .tree").first();
    await eventually(async () => (await value.boundingBox())!.y < 650);
  });

  test("a moved slot changes its colour, and a rebalance from the page evens it out", async (t) => {
    const writable = await startConsole(cluster.seeds[0]!.port, "--allow-writes");
    t.after(writable.stop);
    const page = await visit(t, writable.url);
    const isBlue =
      "(([r, , b]) => b > r)(document.querySelector('canvas').getContext('2d').getImageData(0, 0, 1, 1).data)";
    await page.locator("canvas").waitFor();
    assert.equal(await page.evaluate(isBlue), true);
    // The empty key is in slot 0.
    await cluster.move("", cluster.nodes[1]!);
    await page.getByText("1 slot moved").waitFor();
    assert.equal(await page.evaluate(isBlue), false);
    await button(page, "Plan a rebalance").click();
    await page.getByLabel("Confirmation").fill(`127.0.0.1:${cluster.seeds[0]!.port}`);
    await button(page, "Start").click();
    await page.getByText("Rebalance by slots: done").waitFor();
    await panel(page, "Nodes")
      .getByRole("row", { name: /cache-1 .* 5,461/ })
      .waitFor();
  });

  test("chosen slots are moved", async (t) => {
    const writable = await startConsole(cluster.seeds[0]!.port, "--allow-writes");
    t.after(writable.stop);
    const page = await visit(t, writable.url);
    await button(page, "Move slots…").click();
    await page.getByLabel("Slots to move").fill("3 to 5");
    await button(page, "Plan").click();
    await page.getByRole("alert").getByText("such as 0-99,7000").waitFor();
    await page.getByLabel("Slots to move").fill("5060 - 5061, 7");
    await page.getByLabel("New owner").selectOption("to cache-3");
    await button(page, "Plan").click();
    await page.getByText("--slots 5060-5061,7").waitFor();
    await page.getByLabel("Confirmation").fill(`127.0.0.1:${cluster.seeds[0]!.port}`);
    await button(page, "Start").click();
    await page.getByText("by the default user").waitFor();
    assert.equal(cluster.primaryOf("{bar}"), cluster.nodes[2]);
  });

  test("a killed primary shows as a failover with its steps, although it was the seed", async (t) => {
    const page = await visit(t);
    await panel(page, "Nodes").waitFor();
    await cluster.nodes[0]!.kill();
    const killedMs = performance.now();
    await cluster.settled();
    const entry = page.getByRole("listitem").filter({ hasText: /Failover in .*cache-1 → cache-4/ });
    await entry
      .filter({ hasText: /cache-1 has (ended|failed).*cache-4 has won the election/ })
      .waitFor();
    t.diagnostic(`on the page ${Math.round(performance.now() - killedMs)} ms after the kill`);
  });

  test("a later plan names a live node, and its failover has only its own steps", async (t) => {
    const page = await visit(t);
    await button(page, "Promote cache-5").click();
    const command = await page.getByText("npx zerohop cluster failover").textContent();
    assert.doesNotMatch(command!, new RegExp(`:${cluster.seeds[0]!.port}\\b`));
    await page.keyboard.press("Escape");
    await cluster.failover(cluster.nodes[4]!);
    const entry = page.getByRole("listitem").filter({ hasText: /cache-5 has taken over/ });
    assert.doesNotMatch((await entry.textContent())!, /cache-1/);
    assert.match((await entry.textContent())!, /Hand-over/);
  });

  test("asks for the server's password, and stores it nowhere", async (t) => {
    const server = await startServer({ requirepass: "sé:cret" });
    const guarded = await startConsole(server.port);
    t.after(() => Promise.all([guarded.stop(), server.stop()]));
    const page = await visit(t, guarded.url);
    for (const [password, text] of [
      ["", "The server needs a password."],
      ["wrong", "WRONGPASS"],
      ["sé:cret", "one server"],
    ]) {
      await page.getByLabel("Password").fill(password!);
      await button(page, "Log in").click();
      await page.getByText(text!).waitFor();
    }
    assert.equal(
      await page.evaluate("localStorage.length + sessionStorage.length + document.cookie.length"),
      0,
    );
  });
});

/**
 * Indexes, JSON documents and vectors in a real browser. ZEROHOP_SCREENSHOTS names a folder for
 * pictures.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { needs } from "../support/environment.ts";
import { button, openBrowser, openPage, panel, type Served, startConsole } from "./stage.ts";

const MARKUP = '<img src=x onerror="document.title=1">';
const VECTOR = Array.from({ length: 384 }, (_, i) => Number((Math.cos(i) / 4).toFixed(4)));
const FIRST_NUMBERS = `${VECTOR.slice(0, 6).join(", ")}, …`;

async function photograph(page: Page, name: string): Promise<void> {
  const folder = process.env["ZEROHOP_SCREENSHOTS"];
  if (folder !== undefined)
    await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
}

async function openKey(page: Page, name: string): Promise<void> {
  await button(page, "Keys").click();
  await page.getByLabel("Pattern").fill(name);
  await button(page, "Find").click();
  await button(page, name).click();
}

/** Uses a tool of the tree, and waits until the value has loaded again. */
async function submit(page: Page, tool: string, text: string, name?: string): Promise<void> {
  await button(page, tool).click();
  if (name !== undefined) await page.getByLabel("Member name").fill(name);
  await page.getByLabel("New value").fill(text);
  await button(page, tool.startsWith("Edit") ? "Save" : "Add").click();
  await page.locator(".json-editor:not(:has([role=alert]))").waitFor({ state: "detached" });
}

describe("the console's documents and indexes", needs("chromium"), () => {
  let browser: Browser;
  let server: Awaited<ReturnType<typeof startServer>>;
  let writable: Served;
  const call = (...words: (string | Buffer)[]) =>
    server.store!.call(words[0] as string, ...words.slice(1));

  before(async () => {
    server = await startServer();
    call(
      ..."FT.CREATE products ON JSON PREFIX 1 product: SCHEMA $.title AS title TEXT $.price AS price NUMERIC".split(
        " ",
      ),
    );
    call(
      ..."FT.CREATE chunks PREFIX 1 chunk: SCHEMA text TEXT embedding VECTOR FLAT 6 TYPE FLOAT64 DIM 384 DISTANCE_METRIC L2".split(
        " ",
      ),
    );
    for (let n = 0; n < 120; n++) {
      const title = n === 7 ? `Très bon ${MARKUP}` : `Spare part ${n}`;
      const product = {
        title,
        price: n,
        tags: ["brass", "new"],
        maker: { name: "Ada" },
        embedding: VECTOR,
      };
      call("JSON.SET", `product:${n}`, "$", JSON.stringify(product));
    }
    call("JSON.SET", "product:bad", "$", '{"title":"Odd one","price":"cheap"}');
    const bytes = ({ buffer }: { buffer: ArrayBufferLike }) => Buffer.from(buffer);
    call(
      "HSET",
      "chunk:1",
      "text",
      "hello",
      "embedding",
      bytes(Float64Array.from(VECTOR)),
      "spare",
      bytes(Float32Array.from(VECTOR)),
      "flags",
      Buffer.of(0, 1, 255),
    );
    [writable, browser] = await Promise.all([
      startConsole(server.port, "--allow-writes"),
      openBrowser(),
    ]);
  });
  after(() => Promise.all([browser?.close(), writable?.stop(), server?.stop()]));

  test("a finding leads to the index and its failed key, and results open as keys", async (t) => {
    const page = await openPage(t, browser, writable.url);
    await page.getByText("The index products has 1 failure.").waitFor();
    await page.getByRole("status").getByText("ok, 1 finding").waitFor();
    await button(page, "Show index").click();
    await panel(page, "Indexes")
      .getByText(/^120 documents · [\d.]+ [kKM]B/)
      .waitFor();
    await page.getByText("120 matches.").waitFor();
    await panel(page, "Search").getByRole("button", { name: "More" }).click();
    await page.locator(".keys tbody tr").nth(99).waitFor();
    await button(page, "product:bad").click();
    await panel(page, "Value").getByText('"cheap"').waitFor();
    const search = async (query: string): Promise<void> => {
      await page.getByLabel("Query").fill(query);
      await page.getByLabel("Query").press("Enter");
    };
    await search("@price:[1");
    await panel(page, "Search").getByRole("alert").waitFor();
    await search("très @price:[0 50]");
    await page.getByText("1 match.").waitFor();
    await button(page, "product:7").click();
    await panel(page, "Value").getByText("Très bon <img").waitFor();
    await page.getByText(`384 numbers: ${FIRST_NUMBERS}`).waitFor();
    assert.equal(await page.locator("img").count(), 0);
    await photograph(page, "indexes");
    await page.setViewportSize({ width: 340, height: 800 });
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 340);
    await photograph(page, "indexes-phone");
    await submit(page, "Edit $.price", "99");
    await page.getByText("0 matches.").waitFor();
  });

  test("a build shows its progress", async (t) => {
    const page = await openPage(t, browser, "about:blank");
    // No build lasts for certain until a page has seen it.
    await page.route("**/console/view", async (route) => {
      const json = await (await route.fetch()).json();
      json.indexes[0].progress = 0.426;
      await route.fulfill({ json });
    });
    await page.goto(writable.url);
    await button(page, "Indexes").click();
    await page.getByText("building, 42 %").waitFor();
    assert.equal(await page.getByLabel("Build of chunks").getAttribute("value"), "0.426");
    assert.equal(
      await panel(page, "Search")
        .getByText(/Looking|match/)
        .count(),
      0,
    );
    await photograph(page, "build");
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  test("a tree folds, and an edit writes only its path", async (t) => {
    const odd = 'a "b".\\[0]';
    const rest = `"big":12345678901234567890,"one":1.0`;
    call(
      "JSON.SET",
      "doc",
      "$",
      `{${rest},${JSON.stringify(odd)}:{"list":[1,2]},"other":{"x":"hidden"},"n":0}`,
    );
    const page = await openPage(t, browser, writable.url, { colorScheme: "dark" });
    await openKey(page, "doc");
    await page.getByText("12345678901234567890").waitFor();
    await button(page, "$.other").click();
    await page.getByText("hidden").waitFor({ state: "detached" });
    call("JSON.SET", "doc", "$.n", "5");
    await submit(page, "Edit $.n", "1");
    await page.getByRole("alert").getByText("Somebody else").waitFor();
    await button(page, "Cancel").click();
    const path = '$["a \\"b\\".\\\\[0]"]';
    await submit(page, `Edit ${path}.list[1]`, "{broken");
    await page.getByRole("alert").getByText("column 2").waitFor();
    await photograph(page, "tree");
    await button(page, "Cancel").click();
    await submit(page, `Edit ${path}.list[1]`, '"two"');
    await submit(page, `Append ${path}.list`, "3.0");
    await submit(page, `Add member ${path}`, "null", "list");
    await page.getByRole("alert").getByText("has that member already").waitFor();
    await button(page, "Cancel").click();
    await submit(page, `Add member ${path}`, "true", "");
    await button(page, `Remove ${path}.list[0]`).click();
    await button(page, `Remove for good ${path}.list[0]`).click();
    await page.getByText("[ 2 elements ]").waitFor();
    assert.equal(await button(page, "$.other").getAttribute("aria-expanded"), "false");
    assert.equal(
      call("JSON.GET", "doc"),
      `{${rest},${JSON.stringify(odd)}:{"list":["two",3.0],"":true},"other":{"x":"hidden"},"n":5}`,
    );
    call("JSON.SET", "single", "$", '{"only":1}');
    await openKey(page, "single");
    await button(page, "Remove $.only").click();
    await button(page, "Remove for good $.only").click();
    await page.getByText("{ 0 members }").waitFor();
  });

  test("a document of megabytes loads and changes in parts", async (t) => {
    const items = Array.from({ length: 30_000 }, (_, id) => ({
      id,
      text: `the words of message ${id}`,
    }));
    call(
      "JSON.SET",
      "history",
      "$",
      JSON.stringify({ owner: "ada", note: `${"long ".repeat(9000)}end`, items }),
    );
    const page = await openPage(t, browser, writable.url);
    await openKey(page, "history");
    await page.getByText("too large to edit as a whole").first().waitFor();
    await button(page, "$.note").click();
    await page.getByText("long end").waitFor();
    await button(page, "$.note").click();
    await button(page, "$.items").click();
    await page.getByText("29,900 others").waitFor();
    await photograph(page, "large");
    await button(page, "More").click();
    await submit(page, "Edit $.items[150].text", '"changed"');
    assert.equal(call("JSON.GET", "history", "$.items[150]"), '[{"id":150,"text":"changed"}]');
    await page.getByText('"changed"').waitFor();
  });

  test("vectors in a hash are numbers, by the index or by their look", async (t) => {
    const page = await openPage(t, browser, writable.url);
    await openKey(page, "chunk:1");
    const format = (field: string) => page.getByLabel(`Format of ${field}`);
    assert.equal(await format("embedding").inputValue(), "FLOAT64");
    assert.equal(await format("spare").inputValue(), "FLOAT32");
    assert.equal(await page.getByText(FIRST_NUMBERS).count(), 2);
    await page.getByText("\\x00\\x01\\xff").waitFor();
    await format("flags").selectOption("INT8");
    await page.getByText("0, 1, -1").waitFor();
    await button(page, "Show all").click();
    await page.getByText(VECTOR.join(", ")).waitFor();
    await photograph(page, "vectors");
  });

  test("a read-only console of a cluster queries an index on its node, and changes nothing", async (t) => {
    const cluster = await startCluster({ clusterNodeTimeout: 60_000 });
    const served = await startConsole(cluster.seeds[0]!.port);
    t.after(() => Promise.all([served.stop(), cluster.stop()]));
    const store = cluster.primaryOf("{a}").store!;
    store.call("FT.CREATE", ..."{a}index ON JSON PREFIX 1 {a}: SCHEMA $.n AS n NUMERIC".split(" "));
    store.call("JSON.SET", "{a}:1", "$", '{"n":41}');
    const page = await openPage(t, browser, served.url);
    await button(page, "Indexes").click();
    await button(page, "{a}:1").click();
    await page.getByLabel("Document").getByText("41").waitFor();
    assert.equal(await page.locator(".index").count(), 1);
    assert.equal(await page.locator(".tools").count(), 0);
    const body = JSON.stringify({ kind: "replace", steps: ["n"], old: "41", text: "1" });
    const request = { method: "POST", headers: { "X-ZeroHop-Login": ":" }, body };
    assert.equal((await fetch(new URL("/console/change", served.url), request)).status, 403);
  });
});

/**
 * A developer's daily tasks, in a real browser. SCREENSHOTS names a folder for a picture of each.
 */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { CHANGED } from "../../src/console/picture.ts";
import { shownLine } from "../../src/console/shown-text.ts";
import { startServer } from "../../src/entries/testing.ts";
import { eventually } from "../client/load.ts";
import { needs } from "../support/environment.ts";
import { button, openBrowser, openPage, panel, startConsole } from "./stage.ts";

const MARKUP = "<img/src=x>";

describe("daily tasks in the console", needs("chromium"), () => {
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
  });
  after(() => browser?.close());

  async function visit(t: TestContext, tab: string, lines: string[], ...flags: string[]) {
    const server = await startServer();
    const call = (line: string) => server.store!.call(...(line.split(" ") as [string]));
    for (const line of lines) call(line);
    const { stop, url } = await startConsole(server.port, ...flags);
    const page = await openPage(t, browser, url);
    t.after(() => Promise.all([stop(), server.stop()]));
    await button(page, tab).click();
    return { call, page, server, url };
  }

  async function look(page: Page, name: string): Promise<void> {
    assert.equal(await page.locator("img").count(), 0);
    const folder = process.env["SCREENSHOTS"];
    if (folder) await page.screenshot({ path: `${folder}/${name}.png` });
  }

  async function editFirstRow(page: Page, text: string): Promise<void> {
    await button(page, "Edit").click();
    await page.getByLabel("New value").fill(text);
    await button(page, "Save").click();
  }

  async function removeRowWith(page: Page, text: string): Promise<void> {
    await page.getByLabel("Search within the key").fill(text);
    await button(page, "Search").click();
    await page.locator(".value").first().getByText(text).waitFor();
    await button(page, "Remove").click();
    await button(page, "Remove for good").click();
    await page.getByText("Nothing has this text.").waitFor();
  }

  test("filters and sketches show their names and figures, and test an item", async (t) => {
    const { page } = await visit(t, "Keys", [
      "BF.RESERVE bloom 0.01 5000",
      "BF.ADD bloom a",
      "CF.ADD cuckoo a",
      "CMS.INITBYDIM counts 100 3",
      "CMS.INCRBY counts a 7",
      "TOPK.RESERVE top 3",
      `TOPK.ADD top a a ${MARKUP}`,
      "TDIGEST.CREATE times",
      "TDIGEST.ADD times 1 2 3 4",
    ]);
    for (const [key, type, row, item, answer] of [
      ["bloom", "Bloom filter", "5,000", "a", "It is probably in the filter."],
      ["cuckoo", "Cuckoo filter", "Bucket size", "b", "It is not in the filter."],
      ["counts", "Count-Min Sketch", "width", "a", "It was counted at most 7 times."],
      ["times", "t-digest", "99th percentile", "2.5", "About 50 % of the values are below it."],
      ["top", "Top-K", `2. ${MARKUP}`, "a", "It is among the top items."],
    ] as const) {
      await panel(page, "Keys").getByRole("cell", { name: type }).waitFor();
      await button(page, key).click();
      await panel(page, "Value").getByText(row, { exact: true }).waitFor();
      await page.locator("[name=item]").fill(item);
      await button(page, "Test").click();
      await page.getByText(answer).waitFor();
    }
    await look(page, "sketch");
  });

  test("a time series is drawn, and shows its labels and samples", async (t) => {
    const samples = Array.from({ length: 900 }, (_, n) => `load ${17e11 + 1000 * n} ${n % 70}`);
    const lines = [`TS.CREATE load LABELS ${MARKUP} x`, `TS.MADD ${samples.join(" ")}`];
    const { page } = await visit(t, "Keys", lines);
    await button(page, "load").click();
    await page.getByRole("img", { name: "Values from 0 to 69" }).waitFor();
    await page.getByText(`${MARKUP}=x`).waitFor();
    await page.locator(".chart").getByText("60", { exact: true }).waitFor();
    await page.locator(".value").first().getByText("2023-11-14 22:28:19 UTC").waitFor();
    await look(page, "series");
    await button(page, "More").click();
    await page.getByText("1700000799000").waitFor();
  });

  test("a HyperLogLog shows its count, and the prefixes follow the database", async (t) => {
    const { page } = await visit(t, "Keys", [
      "PFADD zero:seen a b c",
      "COPY zero:seen three:seen DB 3",
    ]);
    const prefixes = panel(page, "Prefixes");
    await prefixes.getByText("zero:").waitFor();
    await page.getByRole("combobox", { name: "Database" }).selectOption("3");
    await prefixes.getByText("three:").waitFor();
    assert.equal(await prefixes.getByText("zero:").count(), 0);
    await button(page, "three:seen").click();
    await page.getByText("HyperLogLog, about 3 distinct items").waitFor();
  });

  test("an array is paged, reversed, searched and changed, up to its last index", async (t) => {
    const last = "18446744073709551614";
    const lines = Array.from({ length: 120 }, (_, n) => `ARSET seats ${7 * n} guest-${n}`);
    lines.push(`ARSET seats ${last} ${MARKUP}`);
    const { call, page } = await visit(t, "Keys", lines, "--allow-writes");
    const rows = page.locator(".value");
    await button(page, "seats").click();
    await page.getByText("array, 121 elements").waitFor();
    await button(page, "More").click();
    await rows.getByText(MARKUP).waitFor();
    assert.equal(await rows.count(), 121);
    await page.getByLabel("Order").selectOption("highest index first");
    await rows.first().getByText(last).waitFor();
    await look(page, "array");
    await editFirstRow(page, "Très");
    await rows.getByText("Très").waitFor();
    assert.equal(call(`ARGET seats ${last}`), "Très");
    await removeRowWith(page, "guest-0");
    assert.deepEqual([call("ARGET seats 0"), call("ARCOUNT seats")], [null, 120]);
  });

  test("removing from a ring spares a newer element at the same index", async (t) => {
    const { call, page } = await visit(t, "Keys", ["ARRING ring 2 a b"], "--allow-writes");
    await button(page, "ring").click();
    await button(page, "Remove").click();
    call("ARRING ring 2 c");
    await button(page, "Remove for good").click();
    await page.getByText(CHANGED).or(page.getByText("array, 1 element")).waitFor();
    assert.equal(call("ARGET ring 0"), "c");
  });

  test("renaming starts from the whole old name, with its escapes", async (t) => {
    const names = ["a:Très", "b:\x00\x05", "c:two\nlines", `d:${"x".repeat(2000)}`];
    const lines = names.map((name) => `SET ${name} value-${name[0]}`);
    const { page } = await visit(t, "Keys", lines, "--allow-writes");
    for (const [n, name] of names.entries()) {
      await page.locator("table.keys button").nth(n).click();
      await page.getByText(`value-${name[0]}`).waitFor();
      await button(page, "Rename…").click();
      assert.equal(
        await page.getByLabel("New name").inputValue(),
        shownLine(Buffer.from(name), 2002),
      );
    }
  });

  test("a vector set is paged and searched, and its attributes are changed", async (t) => {
    const lines = Array.from({ length: 120 }, (_, n) => `VADD films VALUES 2 1 ${n} f${100 + n}`);
    lines.push(`VSETATTR films f102 {"title":"${MARKUP}"}`);
    const { call, page } = await visit(t, "Keys", lines, "--allow-writes");
    const rows = page.locator(".value");
    await button(page, "films").click();
    await page.getByText("vector set, 120 elements").waitFor();
    await rows.getByText(`"title":"${MARKUP}"`).waitFor();
    await rows.first().getByText("[1, 0]").waitFor();
    await page.getByText("Dimensions").waitFor();
    await look(page, "vector-set");
    await button(page, "More").click();
    await rows.getByText("f219").waitFor();
    assert.equal(await rows.count(), 120);

    call("VREM films f100");
    await editFirstRow(page, "{}");
    await page.getByRole("alert").getByText(CHANGED).waitFor();
    await panel(page, "Value").getByRole("button", { name: "Refresh" }).click();
    await page.getByText("vector set, 119 elements").waitFor();
    // The first edit is of an element without attributes.
    for (const year of [1959, 1960]) {
      await editFirstRow(page, `{"year":${year}}`);
      await rows.getByText(`"year":${year}`).or(page.getByRole("alert")).waitFor();
      assert.equal(call("VGETATTR films f101"), `{"year":${year}}`);
    }
    await removeRowWith(page, "f219");
    assert.deepEqual([call("VEMB films f219"), call("VCARD films")], [null, 118]);
  });

  test("a stream shows its groups and their pending entries", async (t) => {
    const entries = Array.from({ length: 120 }, (_, n) => `XADD jobs ${n + 1}-0 n ${n}`);
    const reads = [
      "XGROUP CREATE jobs mail 0",
      `XREADGROUP GROUP mail ${MARKUP} COUNT 101 STREAMS jobs >`,
    ];
    const { page } = await visit(t, "Keys", [...entries, ...reads]);
    await button(page, "jobs").click();
    await page.getByRole("row", { name: "mail 1 101 19 101-0" }).waitFor();
    await button(page, "mail").click();
    await page.getByText(MARKUP).first().waitFor();
    await look(page, "stream");
    await button(page, "More pending entries").click();
    await page.getByText(MARKUP).nth(100).waitFor();
  });

  test("keys of another database are listed by type, edited, and deleted by pattern", async (t) => {
    const lines = ["SET user:1 kept", "SET user:2 x", "HSET user:3 f v", "SET other x"];
    const moves = [
      "COPY user:1 user:1 DB 3",
      ...["user:2", "user:3", "other"].map((key) => `MOVE ${key} 3`),
    ];
    const { call, page, server } = await visit(t, "Keys", [...lines, ...moves], "--allow-writes");
    await page.getByLabel("Database").selectOption("database 3 (4)");
    await page.getByText("4 keys.").waitFor();
    await button(page, "user:1").click();
    await button(page, "Edit").click();
    await page.getByLabel("New value").fill("Très");
    await button(page, "Save").click();
    await page.locator(".value pre", { hasText: "Très" }).waitFor();
    await button(page, "Command").click();
    await page.getByLabel("Command line").fill("GET user:1");
    await button(page, "Send").click();
    await page.getByRole("log").getByText('"Très"').waitFor();
    await button(page, "Keys").click();
    await page.getByLabel("Pattern").fill("user:*");
    await button(page, "Find").click();
    await page.getByLabel("Kind of key").selectOption("string");
    await page.getByText("2 keys.").waitFor();
    await button(page, "Delete matching keys…").click();
    await page.getByText("2 string keys in database 3 will be deleted").waitFor();
    await look(page, "delete");
    await button(page, "Delete them").click();
    await page.getByRole("alert").getByText("This is dangerous").waitFor();
    await page.getByLabel("Confirmation").fill(`127.0.0.1:${server.port}`);
    await button(page, "Delete them").click();
    await page.getByText("Deleted 2 string keys.").waitFor();
    assert.equal(call("GET user:1"), "kept");
    assert.match(String(call("INFO keyspace")), /db3:keys=2,/);
  });

  test("search results show their fields", async (t) => {
    const { page } = await visit(t, "Indexes", [
      "FT.CREATE i SCHEMA title TEXT year NUMERIC",
      `HSET film:1 title ${MARKUP} year 1959`,
    ]);
    await page.locator(".field", { hasText: `title ${MARKUP}` }).waitFor();
    await page.locator(".field", { hasText: "year 1959" }).waitFor();
    await look(page, "search");
  });

  test("commands and messages appear live, and only while the tab is open", async (t) => {
    const { call, page } = await visit(t, "Live", []);
    await button(page, "Start").click();
    await page.getByText("Watching.").waitFor();
    call(`SET Très ${MARKUP}`);
    await page.getByText(`"SET" "Très" "${MARKUP}"`).waitFor();
    assert.equal(await page.locator(".line").count(), 1, "the console's own commands are left out");
    await page.getByLabel("Filter").fill("très");
    await page.getByLabel("Filter").press("Enter");
    assert.equal(await page.locator(".line").count(), 1);
    await look(page, "live");
    await button(page, "Channels").click();
    await page.getByLabel("Channels").fill("news.*");
    await button(page, "Start").click();
    await page.getByText("Watching.").waitFor();
    for (let n = 0; n < 1000; n++) call(`PUBLISH news.${n} ${MARKUP}`);
    await page.getByText(`news.999 ${MARKUP}`).waitFor();
    assert.ok((await page.locator(".line").count()) <= 500);
    await look(page, "channels");
    await button(page, "Overview").click();
    await eventually(async () => !/flags=[OP]/.test(String(call("CLIENT LIST"))));
  });

  test("the new requests keep to the visitor's permissions, and to a read-only console", async (t) => {
    const rules = "on >secret ~own:* &own +@all -monitor -select";
    const lines = [`ACL SETUSER app ${rules}`, "SET own:1 x", "SET other x"];
    const { call, server, url } = await visit(t, "Keys", lines, "--allow-writes");
    const readOnly = await startConsole(server.port);
    t.after(readOnly.stop);
    const send = async (
      name: string,
      body: object,
      login = "app:secret",
      to = url,
    ): Promise<string> => {
      const request = { method: "POST", headers: { "X-ZeroHop-Login": login } };
      return (await fetch(to + name, { ...request, body: JSON.stringify(body) })).text();
    };
    const all = { pattern: "*", cursor: "0", confirmed: `127.0.0.1:${server.port}` };
    const live = { id: "1", isFirst: true };
    assert.match(await send("live", { ...live, channels: null }), /ACL rule \+monitor/);
    assert.match(await send("live", { ...live, channels: "*" }), /NOPERM/);
    assert.match(await send("live", { ...live, channels: "own" }), /"lines":\[\]/);
    assert.match(await send("live", { id: "1" }, ":"), /has ended/);
    assert.match(await send("delete", { ...all, database: 1 }), /ACL rule \+select/);
    assert.match(await send("delete", { ...all, database: 99 }, ":"), /out of range/);
    assert.match(await send("delete", all, ":", readOnly.url), /read-only/);
    const [own, other] = ["own:1", "other"].map((key) => ({ id: btoa(key), reference: "" }));
    assert.match(await send("row", other!), /NOPERM/);
    assert.match(await send("change", { ...own, kind: "rename", name: "foreign" }), /NOPERM/);
    for (const kind of ["rename", "remove-row"])
      assert.match(await send("change", { ...own, kind }, ":", readOnly.url), /read-only/);
    assert.equal(call("DBSIZE"), 2);
    assert.match(await send("delete", all), /"count":1,/);
    assert.deepEqual(call("KEYS *"), ["other"]);
  });
});

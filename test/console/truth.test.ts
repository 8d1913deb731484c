/** The console shows what is stored, says what it does not know, and does each thing once. */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { eventually } from "../client/load.ts";
import { needs } from "../support/environment.ts";
import { RespClient } from "../support/resp.ts";
import { button, openBrowser, openPage, panel, startConsole } from "./stage.ts";

const VIEWPORT = { width: 1280, height: 800 };

async function look(page: Page, name: string): Promise<void> {
  const folder = process.env["SCREENSHOTS"];
  if (folder) await page.screenshot({ path: `${folder}/${name}.png` });
}

describe("the console tells the truth", needs("chromium"), () => {
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
  });
  after(() => browser?.close());

  async function visit(t: TestContext, port: number, place: string): Promise<Page> {
    const { stop, url } = await startConsole(port, "--allow-writes");
    const page = await openPage(t, browser, `${url}#${place}`, { viewport: VIEWPORT });
    t.after(stop);
    return page;
  }

  async function single(t: TestContext) {
    const server = await startServer();
    t.after(() => server.stop());
    return { port: server.port, store: server.store! };
  }

  test("different data looks different, and is found and edited as it is", async (t) => {
    const { port, store } = await single(t);
    for (const key of ["a b", "a  b", "a b ", "a\nb"]) store.set(key, "line\t1\n");
    const members = ['{"id":1}', '{"id": 1}', "\0", "\\x00"];
    store.sadd("set", ...members);
    store.call("XADD", "stream", "1-0", "a", "1\nb: 2");
    store.call("XADD", "stream", "2-0", "a", "1", "b", "2");
    store.call("XGROUP", "CREATE", "stream", "a-group-with-a-long-name", "0");
    const page = await visit(t, port, "tab=Keys");
    await button(page, "set").click();
    assert.equal(new Set(await page.locator("table.keys code").allInnerTexts()).size, 6);
    const cells = page.locator(".value pre");
    await cells.nth(3).waitFor();
    assert.deepEqual(
      (await cells.allInnerTexts()).sort(),
      ['{"id":1}', '{"id": 1}', "\\x00", "\\x5cx00"].sort(),
    );
    await page.getByLabel("Search within the key").fill("\\x5cx00");
    await button(page, "Search").click();
    await eventually(async () => (await cells.allInnerTexts()).join() === "\\x5cx00");
    await button(page, "stream").click();
    await page.getByText("a-group").waitFor();
    assert.deepEqual(await cells.allInnerTexts(), [
      "2-0",
      "a",
      "1",
      "b",
      "2",
      "1-0",
      "a",
      "1\nb: 2",
    ]);
    await look(page, "entries");
    await button(page, "a b\\x20").click();
    await page.getByText("line\\x091\\x0a").waitFor();
    await button(page, "Edit").click();
    assert.equal(await page.getByLabel("New value").inputValue(), "line\t1\n");
    await page.getByLabel("New value").fill("\\x41");
    await button(page, "Save").click();
    await page.getByText("\\x5cx41").waitFor();
    assert.equal(store.get("a b "), "\\x41");
  });

  test("every view names a primary that does not answer", async (t) => {
    const cluster = await startCluster({ replicas: 0, clusterNodeTimeout: 60_000 });
    t.after(() => cluster.stop());
    const [live, dead] = [cluster.primaryOf("{b}"), cluster.primaryOf("{a}")];
    live.store!.set("{b}", "1");
    const client = await RespClient.connect({ host: "127.0.0.1", port: live.port });
    await client.call("FT.CREATE", "words", "SCHEMA", "title", "TEXT");
    t.after(() => client.close());
    const page = await visit(t, live.port, "tab=Keys");
    await page.getByText("1 key.").waitFor();
    await dead.kill();
    const note = (what: string) => page.getByText(`:${dead.port} does not answer, so its ${what}`);
    await note("keys").waitFor();
    for (const node of cluster.nodes)
      if (node !== dead) node.store!.call("CONFIG", "SET", "cluster-node-timeout", 500);
    await eventually(async () =>
      /state:fail/.test(String((await client.call("CLUSTER", "INFO")).raw)),
    );
    await button(page, "Find").click();
    await panel(page, "Keys").getByText("CLUSTERDOWN").waitFor();
    await look(page, "silent-keys");
    await button(page, "Indexes").click();
    await note("indexes").waitFor();
    assert.equal(await page.getByText("There is no index").count(), 0);
    await button(page, "Live").click();
    await note("commands").waitFor();
    await button(page, "Overview").click();
    await note("figures").waitFor();
    await note("keys").waitFor();
    await look(page, "silent-overview");
    await button(page, "Command").click();
    await page.getByLabel("Node", { exact: true }).selectOption("all primaries");
    await page.getByLabel("Command line").fill("PING");
    await button(page, "Send").click();
    await page
      .locator(".answer", { hasText: `:${dead.port}>` })
      .getByText("not sent")
      .waitFor();
    assert.equal(await page.locator(".answer", { hasText: "PONG" }).count(), 2);
  });

  test("a double click adds one element, and sends one command", async (t) => {
    const { port, store } = await single(t);
    store.rpush("list", "first");
    const page = await visit(t, port, `tab=Keys&key=${btoa("list")}`);
    await button(page, "Add element").click();
    await page.getByLabel("Element").fill("second");
    await button(page, "Add").dblclick();
    await page.locator(".value").getByText("second").first().waitFor();
    await button(page, "Command").click();
    await page.getByLabel("Command line").fill("RPUSH list third");
    await button(page, "Send").dblclick({ delay: 100 });
    await page.getByText("(integer) 3").waitFor();
    assert.deepEqual(store.lrange("list", 0, -1), ["first", "second", "third"]);
  });

  test("a refusal is beside its row, and saving keeps the other edits and pages", async (t) => {
    const { port, store } = await single(t);
    for (let n = 0; n < 150; n++) store.zincrby("scores", -n, `m${n}.`);
    const page = await visit(t, port, `tab=Keys&key=${btoa("scores")}`);
    await button(page, "More").click();
    const edit = async (member: string, text: string) => {
      await page.locator(".value", { hasText: member }).getByText("Edit").click();
      const form = page.locator("form", { hasText: member });
      await form.getByLabel("New value").fill(text);
      return form;
    };
    const [wrong, right] = [await edit("m70.", "12,5"), await edit("m140.", "-140.5")];
    await wrong.getByText("Save").click();
    await wrong.getByRole("alert").getByText("not a valid float").waitFor();
    await look(page, "refusal");
    await right.getByText("Save").click();
    await page.locator(".value").getByText("-140.5").waitFor();
    assert.equal(await wrong.getByLabel("New value").inputValue(), "12,5");
    assert.equal(await page.locator(".value").count(), 149);
  });

  test("a deletion goes on in another tab, and says how far it got", async (t) => {
    const { port, store } = await single(t);
    for (let n = 0; n < 30_000; n++) store.set(`k${n}`, "");
    const page = await visit(t, port, "tab=Keys&pattern=k*");
    let gate = Promise.withResolvers<void>();
    await page.route("**/delete", async (route) => {
      if (route.request().postDataJSON().cursor !== "0") await gate.promise;
      await route.continue();
    });
    const start = async (): Promise<void> => {
      await button(page, "Delete matching keys…").click();
      await page.getByLabel("Confirmation").fill(`127.0.0.1:${port}`);
      await button(page, "Delete them").click();
      await page.getByText("Deleting: ").waitFor();
    };
    await start();
    await button(page, "Stop deleting").click();
    gate.resolve();
    const report = await page.getByText("Stopped after deleting").textContent();
    assert.equal(Number(report!.replace(/\D/g, "")), 30_000 - store.dbsize());
    gate = Promise.withResolvers();
    await start();
    await button(page, "Live").click();
    await look(page, "deleting");
    gate.resolve();
    await page.getByText(/^Deleted [\d,]+ keys/).waitFor();
    assert.equal(store.dbsize(), 0);
  });

  test("in a cluster, one key is counted by its name, and a series keeps its rule", async (t) => {
    const cluster = await startCluster({ replicas: 0 });
    t.after(() => cluster.stop());
    const store = cluster.primaryOf("{a}").store!;
    for (const key of ["{a}raw", "{a}mean"]) store.call("TS.CREATE", key);
    store.call("TS.CREATERULE", "{a}raw", "{a}mean", "AGGREGATION", "avg", 1000);
    const page = await visit(t, cluster.seeds[0]!.port, "tab=Keys");
    for (const key of ["{a}raw", "{a}mean"]) {
      await button(page, key).click();
      await page.locator(".sunk").getByText(key).waitFor();
      await button(page, "Rename…").click();
      await page.getByLabel("New name").fill("{b}");
      await button(page, "Rename").click();
      await page.getByRole("alert").getByText("compaction rule").waitFor();
    }
    assert.equal(store.dbsize(), 2);
    await page.getByLabel("Pattern").fill("{a}raw");
    await button(page, "Find").click();
    await button(page, "Delete matching keys…").click();
    await page.getByText("1 key in database 0 will be deleted").waitFor();
  });

  test("JSON is indented also with tabs, a final line break or unseen characters", async (t) => {
    const { port, store } = await single(t);
    store.set("json", '{\r\n\t"a":"1\u00a0kg"}\n');
    const page = await visit(t, port, `tab=Keys&key=${btoa("json")}`);
    await page.getByLabel("Indent JSON").check();
    const cell = page.locator(".value pre");
    await eventually(async () => (await cell.textContent()) === '{\n  "a": "1\\xc2\\xa0kg"\n}');
  });

  test("a row does not take over the question or the format of a removed one", async (t) => {
    const { port, store } = await single(t);
    store.rpush("list", "a", "b", "c");
    store.call("HSET", "hash", "vector", Buffer.alloc(8), "blob", Buffer.alloc(6));
    const page = await visit(t, port, `tab=Keys&key=${btoa("list")}`);
    const rows = page.locator(".value");
    const removeFirst = async (left: number): Promise<void> => {
      await rows.first().getByText("Remove").click();
      await rows.first().getByText("Remove for good").click();
      await eventually(async () => (await rows.count()) === left);
    };
    await rows.nth(1).getByText("Remove").click();
    await removeFirst(2);
    assert.equal(await rows.nth(1).getByText("for good").count(), 0, "c was never chosen");
    await button(page, "hash").click();
    await page.getByLabel("Format of vector").selectOption("FLOAT64");
    await removeFirst(1);
    assert.equal(await page.getByLabel("Format of blob").inputValue(), "bytes");
  });

  test("an expiry keeps a value that is shown in full, and every draft", async (t) => {
    const { port, store } = await single(t);
    store.hset("h", { big: `${"y".repeat(5000)}END`, lease: "1", other: "2" });
    store.call("HEXPIRE", "h", 3000, "FIELDS", 1, "lease");
    store.set("s", "v", { EX: 3000 });
    store.call("JSON.SET", "j", "$", '{"a":1}');
    store.call("EXPIRE", "j", 3000);
    const page = await visit(t, port, "tab=Keys");
    // The page reads every expiry as imminent, and the test decides when it happens.
    await page.route("**/value", async (route) => {
      const json = await (await route.fetch()).json();
      await route.fulfill({ json: { ...json, ttlMs: json.type === "none" ? -2 : 1 } });
    });
    const draft = page.getByLabel("New value");
    await button(page, "h").click();
    await button(page, "Show all").click();
    await page.getByText("yEND").waitFor();
    await page.locator(".value", { hasText: "lease" }).getByText("Edit").click();
    await draft.fill("typed");
    store.call("HPEXPIRE", "h", 1, "FIELDS", 1, "lease");
    store.hset("h", { big: `${"y".repeat(5000)}NEW` });
    await page.getByText("hash, 2 fields").waitFor();
    assert.equal(await button(page, "Show all").count(), 0);
    await page.getByText("yNEW").waitFor();
    assert.equal(await draft.inputValue(), "typed");
    for (const [key, tool, box] of [
      ["s", "Edit", draft],
      ["j", "Edit $.a", draft],
      ["h", "Add field", page.getByLabel("Field value")],
    ] as const) {
      await button(page, key).click();
      await page.locator(".sunk").getByText(key, { exact: true }).waitFor();
      await button(page, tool).click();
      await box.fill("7");
      store.call("PEXPIRE", key, 1);
      await page.getByText("This key is gone.").waitFor();
      assert.equal(await box.inputValue(), "7");
      assert.equal(await page.locator(".value, .tree .line").count(), 0);
    }
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  test("saving one element of a list does not outdate the draft of a twin", async (t) => {
    const { port, store } = await single(t);
    store.rpush("list", "a", "b", "a");
    const page = await visit(t, port, `tab=Keys&key=${btoa("list")}`);
    const drafts = page.getByLabel("New value");
    for (const text of ["first", "second"]) {
      await button(page, "Edit").click();
      await drafts.last().fill(text);
    }
    for (const text of ["second", "first"]) {
      await page.getByText("Save").last().click();
      await page.locator(".value").getByText(text).or(page.getByRole("alert")).waitFor();
    }
    assert.deepEqual(store.lrange("list", 0, -1), ["first", "second", "a"]);
  });

  test("a row of a list keeps the focus when saved, and its draft when it gets a twin", async (t) => {
    const { port, store } = await single(t);
    store.rpush("list", "a", "b", "c");
    const page = await visit(t, port, `tab=Keys&key=${btoa("list")}`);
    const rows = page.locator(".value");
    await rows.nth(2).getByText("Edit").click();
    await page.getByLabel("New value").fill("typed");
    await rows.nth(1).getByText("Edit").click();
    await page.getByLabel("New value").first().fill("c");
    await button(page, "Save").click();
    await rows.getByText("c", { exact: true }).first().waitFor();
    assert.deepEqual(await page.locator(".value:focus pre").allTextContents(), ["1", "c"]);
    assert.equal(await page.getByLabel("New value").inputValue(), "typed");
    await button(page, "Save").click();
    await rows.getByText("typed").waitFor();
    assert.deepEqual(store.lrange("list", 0, -1), ["a", "c", "typed"]);
  });

  test("a JSON edit depends on its own element, unless that has a twin", async (t) => {
    const { port, store } = await single(t);
    const page = await visit(t, port, `tab=Keys&key=${btoa("doc")}`);
    for (const [list, line, isSaved] of [
      ['{"q":1},{"q":2}', "JSON.NUMINCRBY doc $.l[1].q 1", true],
      ['{"q":1},{"q":1}', "JSON.ARRPOP doc $.l 0", false],
      ['{"q":1},{"q":2}', 'JSON.ARRINSERT doc $.l 0 {"q":1}', false],
    ] as const) {
      store.call("JSON.SET", "doc", "$", `{"l":[${list}]}`);
      await page.reload();
      await button(page, "Edit $.l[0].q").click();
      store.call(...(line.split(" ") as [string]));
      await page.getByLabel("New value").fill("50");
      await button(page, "Save").click();
      await page.locator(".tree pre").getByText("50").or(page.getByRole("alert")).waitFor();
      assert.equal(String(store.call("JSON.GET", "doc")).includes("50"), isSaved, line);
    }
  });

  test("the expiry counts down, but not while its box has the focus", async (t) => {
    const { port, store } = await single(t);
    store.set("k", "v", { EX: 3600 });
    const page = await visit(t, port, `tab=Keys&key=${btoa("k")}`);
    const box = page.getByLabel("Seconds to live");
    const first = await box.inputValue();
    await eventually(async () => Number(await box.inputValue()) < Number(first));
    await button(page, "Set expiry").focus();
    await page.keyboard.press("Shift+Tab");
    for (let rounds = 0; rounds < 3; rounds++) await page.waitForResponse("**/view");
    await page.keyboard.type("600\n");
    await eventually(async () => store.ttl("k") <= 600);
  });

  test("the arrow keys go through any number of keys, and Back undoes that at once", async (t) => {
    const { port, store } = await single(t);
    for (let n = 0; n < 4; n++) store.set(`k${n}`, `value ${n}`);
    const page = await visit(t, port, "tab=Keys");
    await button(page, "k0").click();
    for (let n = 0; n < 3; n++) await page.keyboard.press("ArrowDown");
    await page.getByText("value 3").waitFor();
    await page.goBack();
    await page.getByText("Choose a key.").waitFor();
    // Browsers ignore or refuse changes of the URL that come too fast.
    await page.evaluate("history.pushState = history.replaceState = () => {}");
    await button(page, "k1").click();
    await page.getByText("value 1").waitFor();
  });

  test("links, reload and Back lead to the same place", async (t) => {
    const { port, store } = await single(t);
    store.set(Buffer.from([0xff, 0x2a]), "x".repeat(5000));
    store.call("FT.CREATE", "films", "SCHEMA", "title", "TEXT");
    store.hset("film:1", { title: "north", year: "1959" });
    store.hset("film:2", { title: "south" });
    const page = await visit(t, port, "tab=Keys&type=hash&db=3");
    await button(page, "Overview").click();
    await button(page, "\\xff*").click();
    await page.getByText("1 key.").waitFor();
    await page.getByText("string, 5,000 bytes").waitFor();
    await button(page, "Switch between light and dark").click();
    await button(page, "Indexes").click();
    await page.getByLabel("Query").fill("north");
    await page.keyboard.press("Enter");
    await page.getByText("1 match.").waitFor();
    await button(page, "film:1").click();
    await page.getByLabel("Search within the key").fill("year");
    await page.keyboard.press("Enter");
    const rows = page.locator(".value");
    await eventually(async () => (await rows.count()) === 1);
    await page.reload();
    await page.getByText("1 match.").waitFor();
    await rows.getByText("1959").waitFor();
    assert.equal(await rows.count(), 1);
    assert.equal(await page.evaluate("document.documentElement.dataset.theme"), "dark");
    await look(page, "reloaded");
    await page.goBack();
    await rows.getByText("north").waitFor();
    assert.equal(await page.getByLabel("Search within the key").inputValue(), "");
    for (let steps = 0; steps < 3; steps++) await page.goBack();
    await page.getByText("string, 5,000 bytes").waitFor();
  });
});

/** An action changes only what the page shows, and different data looks different. */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { CHANGED } from "../../src/console/picture.ts";
import { eventually } from "../client/load.ts";
import { makeCertificate } from "../support/certificate.ts";
import { needs } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { textOf } from "../support/resp-parser.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { look } from "./deployments.ts";
import { button, openBrowser, openPage, panel, type Served, startConsole } from "./stage.ts";

const VIEWPORT = { width: 1280, height: 800 };
const binary = (text: string): Buffer => Buffer.from(text, "latin1");

describe("the console over TLS", needs("chromium", "openssl"), () => {
  const folder = temporaryFolder();
  let [browser, server, served, client] = [] as unknown as [Browser, Server, Served, RespClient];
  let words: (string | number)[];
  const raw = async (...line: Argument[]) => (await client.call(...line)).raw.toString("latin1");
  const text = async (...line: Argument[]) => textOf((await client.call(...line)).reply);
  const keyPlace = (key: string): string => `tab=Keys&key=${encodeURIComponent(btoa(key))}`;
  const visit = (t: TestContext, place: string, { url }: Served = served): Promise<Page> =>
    openPage(t, browser, `${url}#${place}`, { viewport: VIEWPORT });

  before(async () => {
    const [certificate, port] = [makeCertificate(folder), await freePort()];
    const options = { ...certificate, "tls-port": port, "tls-auth-clients": "no" };
    server = await startZeroHop({ port: await freePort(), threads: 1, ...options });
    words = [port, "--tls", "--ca", certificate["tls-ca-cert-file"]];
    [browser, served, client] = await Promise.all([
      openBrowser(),
      startConsole(...words, "--allow-writes"),
      server.connect(),
    ]);
  });
  after(async () => {
    await Promise.all([browser?.close(), served?.stop(), server?.stop()]);
    removeFolder(folder);
  });

  test("a change in a large array is refused once the array has shifted", async (t) => {
    const long = (id: number) => ({ q: 1, list: [], text: String(id % 10).repeat(40_000) });
    const large = Array.from({ length: 40 }, (_, id) => long(id));
    const twins = Array.from({ length: 60 }, (_, id) => ({
      q: 1,
      text: `${id > 2 && id}`.repeat(9999).slice(0, 20_000),
    }));
    const page = await visit(t, keyPlace("doc"));
    for (const [elements, tool, shift] of [
      [large, "Edit $[1].q", "pop"],
      [large, "Remove $[1].q", "pop"],
      [large, "Add member $[1]", "rotate"],
      [large, "Append $[1].list", "rotate"],
      [twins, "Edit $[1].q", "rotate"],
      [large, "Edit $[1].q", "append"],
      [twins, "Edit $[1].q", "append"],
    ] as const) {
      await client.call("JSON.SET", "doc", "$", JSON.stringify(elements));
      await page.reload();
      await button(page, "$[1]").click();
      await button(page, "Edit $[1].q").waitFor();
      await button(page, tool).click();
      if (shift !== "append") await client.call("JSON.ARRPOP", "doc", "$", 0);
      if (shift !== "pop") await client.call("JSON.ARRAPPEND", "doc", "$", JSON.stringify(long(0)));
      const stored = await text("JSON.GET", "doc");
      if (tool.startsWith("Remove")) await button(page, "Remove for good $[1].q").click();
      else {
        await page.getByLabel("New value").fill("50");
        await page.locator(".json-editor [type=submit]").click();
      }
      const saved = page.locator(".tree pre").getByText("50", { exact: true });
      await page.getByRole("alert").getByText(CHANGED).or(saved).waitFor();
      if (shift === "append") assert.equal(await text("JSON.GET", "doc", "$[1].q"), "[50]");
      else assert.ok((await text("JSON.GET", "doc")) === stored, `${tool} after a ${shift}`);
    }
  });

  test("a deletion takes a range of bytes as KEYS does, and spares a draft", async (t) => {
    for (const key of ["k:\x90", "k:\xff", "k:-dash"]) await client.call("SET", binary(key), "v");
    const page = await visit(t, keyPlace("k:-dash"));
    await button(page, "Edit").click();
    await page.getByLabel("New value").fill("draft");
    await page.getByLabel("Pattern").fill("k:[\\x80-\\xff]*");
    await button(page, "Find").click();
    await button(page, "Delete matching keys…").click();
    await page.getByLabel("Confirmation").fill(`127.0.0.1:${words[0]}`);
    await button(page, "Delete them").click();
    await page.getByText("Deleted 2 keys.").waitFor();
    assert.equal(await raw("KEYS", "k:*"), "*1\r\n$7\r\nk:-dash\r\n");
    await panel(page, "Keys").getByText("0 keys.").waitFor();
    assert.equal(await page.getByLabel("New value").inputValue(), "draft");
  });

  test("new members and channels take escapes, and an input takes one line", async (t) => {
    await client.call("SADD", "set", "a");
    await client.call("JSON.SET", "object", "$", "{}");
    const page = await visit(t, keyPlace("set"));
    await button(page, "Add member").click();
    await page.getByLabel("Member").fill("t\\x09b");
    await button(page, "Add").click();
    await page.getByText("set, 2 members").waitFor();
    assert.equal(await raw("SISMEMBER", "set", "t\tb"), ":1\r\n");
    await button(page, "object").click();
    await page.getByText("{ 0 members }").waitFor();
    await button(page, "Add member").click();
    await page.getByLabel("Member name").fill("t\\x09b");
    await page.getByLabel("New value").fill("1");
    await button(page, "Add").click();
    await page.getByText("{ 1 member }").waitFor();
    assert.equal(await text("JSON.GET", "object"), '{"t\\tb":1}');

    await button(page, "Live").click();
    await button(page, "Channels").click();
    await page.getByLabel("Channels").fill("t\\x09*");
    await button(page, "Start").click();
    await page.getByText("Watching.").waitFor();
    assert.equal(await raw("PUBLISH", "t\tb", "m"), ":1\r\n");

    await button(page, "Command").click();
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await page.evaluate("navigator.clipboard.writeText('DEL set\\nGET object')");
    await page.getByLabel("Command line").press("ControlOrMeta+v");
    await page.getByRole("alert").getByText("takes one line").waitFor();
    assert.equal(await page.getByLabel("Command line").inputValue(), "");
  });

  test("every name in the list can be read, and differs from the others", async (t) => {
    const long = (middle: string): string => `bull:${"x".repeat(1500)}${middle}${"y".repeat(99)}`;
    const names = Array.from({ length: 12 }, (_, n) => `bull:email-notifications:${n + 1}`);
    names.push(`bull:${"0123456789".repeat(9)}`, "bull:й", "bull:и\u0306", long("a"), long("b"));
    for (const name of names) await client.call("SET", Buffer.from(name), "v", "EX", 7200);
    const page = await visit(t, "tab=Keys&pattern=bull:*");
    await page.getByText("17 keys.").waitFor();
    const cells = page.locator("table.keys code");
    const shown = await cells.allInnerTexts();
    assert.equal(new Set(shown.map((name) => name.normalize())).size, names.length);
    const isCut =
      "[...document.querySelectorAll('table.keys code')].some((c) => c.scrollWidth > c.clientWidth)";
    assert.equal(await page.evaluate(isCut), false);
    await cells.filter({ hasText: "xxx" }).first().click();
    await page
      .locator(".sunk")
      .getByText(/x[ab]y{99}$/)
      .waitFor();
    await look(page, "names");
  });

  test("a vector's numbers are those of VEMB, and a bitmap is no vector", async (t) => {
    const numbers = [1234, 5678, 3, 4, 5, 6, 7, 0.125];
    await client.call("VADD", "vectors", "VALUES", 8, ...numbers.map(String), "e", "NOQUANT");
    await client.call("SET", "bits", Buffer.alloc(64).fill(0x40, 63));
    const exact = (await raw("VEMB", "vectors", "e")).match(/(?<=\n)[\d.]+(?=\r)/g)!;
    const page = await visit(t, keyPlace("vectors"));
    await page.getByText(`[${exact.slice(0, 6).join(", ")}, …]`).waitFor();
    await button(page, "Show all").click();
    await page.getByText(`[${exact.join(", ")}]`).waitFor();
    await look(page, "vector");
    await button(page, "bits").click();
    assert.equal(await page.getByLabel("Format of the value").inputValue(), "bytes");
  });

  test("a renewed expiry is listed, and a read-only console shows it exactly", async (t) => {
    for (const key of ["lease:kept", "lease:lost"]) await client.call("SET", key, "v", "EX", 7200);
    const reader = await startConsole(...words);
    t.after(reader.stop);
    const page = await visit(t, keyPlace("lease:kept"), reader);
    await page.getByText(/expires in 2 h \(7,\d{3} s\)/).waitFor();
    // The list is told an expiry that has been renewed since.
    await page.route("**/keys", async (route) => {
      const json = await (await route.fetch()).json();
      await client.call("DEL", "lease:lost");
      for (const key of json.keys) key.ttlMs = 1;
      await route.fulfill({ json });
    });
    await page.getByLabel("Pattern").fill("lease:*");
    await button(page, "Find").click();
    await page.getByRole("row", { name: /lease:lost string expired/ }).waitFor();
    await page.getByRole("row", { name: /lease:kept string in 2 h/ }).waitFor();
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  test("a reload keeps the pages, a failed search rests, and a query keeps its index", async (t) => {
    await client.pipeline(Array.from({ length: 600 }, (_, n) => ["SET", `many:${n}`, "v"]));
    await client.call("RPUSH", "rows", ...Array(2100).fill("v"));
    const page = await visit(t, "tab=Keys&pattern=many:*");
    const rows = page.locator("table.keys tbody tr");
    await eventually(async () => (await rows.count()) >= 100);
    const first = await rows.count();
    await button(page, "Look further").click();
    await eventually(async () => (await rows.count()) > first);
    const listed = await rows.count();
    await page.reload();
    await eventually(async () => (await rows.count()) === listed);

    let failures = 0;
    await page.route("**/value", (route) => {
      if (route.request().postDataJSON().cursor === "0") return route.continue();
      failures++;
      return route.fulfill({ status: 502, body: "Out of order" });
    });
    await page.goto(`${served.url}#${keyPlace("rows")}&key-search=absent`);
    await page.getByText("Out of order").waitFor();
    await page.waitForResponse("**/view");
    assert.equal(failures, 1);

    for (const name of ["a", "b"])
      await client.call("FT.CREATE", name, "PREFIX", 1, `${name}:`, "SCHEMA", "t", "TEXT");
    await button(page, "Indexes").click();
    await page.getByLabel("Query").fill("word");
    await button(page, "Search").click();
    await client.call("FT.DROPINDEX", "a");
    await page.getByText("The chosen index is not listed any more.").waitFor();
    assert.equal(await page.getByLabel("Query").count(), 0);
  });

  test("what a user may not see is called so", async (t) => {
    await client.call("FT.CREATE", "products", "PREFIX", 1, "p:", "SCHEMA", "t", "TEXT");
    for (const key of ["p:1", "p:2"]) await client.call("HSET", key, "t", "word");
    await client.call("ACL", "SETUSER", "ada", "on", ">secret", "~p:1*", "+@all");
    await client.call("CONFIG", "SET", "requirepass", "other");
    t.after(() => client.call("CONFIG", "SET", "requirepass", ""));
    const page = await visit(t, "tab=Indexes&pattern=p:*");
    await page.getByLabel("User").fill("ada");
    await page.getByLabel("Password").fill("secret");
    await button(page, "Log in").click();
    await panel(page, "Indexes").getByText("not permitted to see").waitFor();
    assert.equal(await page.getByText("There is no index").count(), 0);
    await button(page, "Keys").click();
    await page.getByText("1 key. This user is not permitted to see 1 other key.").waitFor();
  });
});

/** What the console says and does while the deployment or its data changes under it. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { slotOf } from "../../src/client/routing/directory.ts";
import { eventually } from "../client/load.ts";
import { addressOf, ask } from "../cluster/nodes.ts";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { needs } from "../support/environment.ts";
import { textOf } from "../support/resp-parser.ts";
import { done, keysIn } from "../tool/driver.ts";
import { DEPLOYMENTS, look, pointAt, startPair, visit } from "./deployments.ts";
import { button, openBrowser, panel } from "./stage.ts";

async function planMove(page: Page, slots: string, to: string): Promise<void> {
  await page.getByLabel("Slots to move").fill(slots);
  await page.getByLabel("New owner").selectOption(to);
  await button(page, "Plan").click();
  await page.getByText(`Reshard to ${to}`).waitFor();
}

function event(page: Page, text: RegExp): Promise<void> {
  const entries = panel(page, "What happened").getByRole("listitem");
  return entries.filter({ hasText: text }).first().waitFor();
}

describe("the console under changes", needs("chromium"), () => {
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
  });
  after(() => browser?.close());

  test("through 300 polls, Live equals MONITOR without the console's connections", async (t) => {
    const { home } = await DEPLOYMENTS["a server"]!(t);
    const [client, monitor] = [await home.connect(), await home.connect()];
    await client.pipeline(Array.from({ length: 3000 }, (_, n) => ["SET", `k${n}`, "v"]));
    const { page, view } = await visit(t, browser, home.port);
    await button(page, "Live").click();
    await button(page, "Start").click();
    await page.getByText("Watching.").waitFor();
    await eventually(async () => (await view()).nodes[0]!.clients === 2);
    await monitor.call("MONITOR");
    let polls = 0;
    page.on("response", (response) => void (polls += Number(response.url().endsWith("/live"))));
    // The page polls without its pause.
    await page.evaluate(
      "{ const wait = setTimeout; setTimeout = (run, ms) => wait(run, ms === 500 ? 0 : ms); }",
    );
    for (let n = 0; n < 60; n++) {
      await eventually(() => polls >= 5 * (n + 1));
      const visitor = await home.connect();
      await visitor.call(n % 2 === 0 ? "GET" : "TYPE", `theirs:${n}`);
      visitor.close();
    }
    await client.call("SET", "theirs:last", "v");
    const expected: string[] = [];
    while (!expected[0]?.includes("theirs:last")) {
      const line = textOf((await monitor.next()).reply);
      if (line.includes("theirs:")) expected.unshift(line.replace(/^\S+ \[0 (\S+)\]/, "$1"));
    }
    await page.getByText("theirs:last").waitFor();
    const lines = await page.locator(".line").allTextContents();
    assert.equal(expected.length, 61);
    assert.deepEqual(
      lines.map((line) => line.replace(/^\S+ /, "")),
      expected,
    );
  });

  test("a key and a field expire in view, and a draft follows its element", async (t) => {
    const { home } = await DEPLOYMENTS["a server"]!(t);
    const client = await home.connect();
    for (const line of ["HSET h f v", "HEXPIRE h 3000 FIELDS 1 f", "RPUSH l a b c", "SET k v"])
      await client.call(...line.split(" "));
    const { open, page } = await visit(t, browser, home.port);
    await open("h");
    await page.getByText(/^expires in \d+ min/).waitFor();
    await open("l");
    const rows = page.locator(".value");
    await rows.nth(2).getByText("Edit").click();
    await page.getByLabel("New value").fill("draft");
    await rows.first().getByText("Remove").click();
    await rows.first().getByText("Remove for good").click();
    await page.getByText("list, 2 elements").waitFor();
    await button(page, "Save").click();
    await rows.getByText("draft").waitFor();
    assert.equal(await ask(home, "LINDEX l 1"), "draft");
    await open("k");
    await page.getByText("string, 1 byte").waitFor();
    await page.getByLabel("Seconds to live").fill("2");
    await button(page, "Set expiry").click();
    await page.getByText("This key is gone.").waitFor();
  });

  test("in a cluster", async (t) => {
    const { all, home } = await startPair(t);
    const other = all[1]!;
    const to = addressOf(other);
    const client = await home.connect();
    await client.pipeline(Array.from({ length: 300 }, (_, n) => ["SET", `{b}${n}`, "v"]));
    const { page, view } = await visit(t, browser, home.port);
    const confirm = () => page.getByLabel("Confirmation").fill(addressOf(home));

    await t.test("a plan belongs to its form and to its cluster", async () => {
      await button(page, "Move slots…").click();
      await planMove(page, "200-209", to);
      await page.getByLabel("Slots to move").fill("3300");
      await eventually(() => button(page, "Start").isDisabled());
      await eventually(async () => (await view()).keys.tags[0]?.figure === "300");
      await planMove(page, "3300", to);
      await done(`reshard ${home.port} --to ${to} --slots 334`);
      await confirm();
      await button(page, "Start").click();
      await page.getByText("The cluster has changed since this plan.").waitFor();
      await look(page, "outdated plan");
      assert.equal(await ask(home, "GET {b}0"), "v");
      await button(page, "Plan again").click();
      await button(page, "Start").click();
      await page.getByText(`Reshard to ${to}: done`).waitFor();
    });

    await t.test("a moved slot has its new owner, and its keys are counted once", async () => {
      await eventually(async () => (await pointAt(page, 334)).includes(`slot 334 of ${to}`));
      await eventually(async () => (await view()).keys.tags[0]?.figure === "300");
    });

    await t.test("a hot slot is named whatever else it holds, and gets no plan", async () => {
      const slot = slotOf("hot");
      let twin = 0;
      while (slotOf(`k${twin}`) !== slot) twin++;
      await client.call("SET", `k${twin}`, "v");
      const finding = page.getByRole("listitem").filter({ hasText: `slot ${slot}` });
      let text = "";
      await eventually(async () => {
        await client.pipeline(Array(5000).fill(["INCR", "hot"]));
        text = (await finding.allTextContents()).join();
        return text.includes("The key hot puts");
      });
      assert.doesNotMatch(text, /Plan a/);
    });

    await t.test("a failed move stays in view, and a dead primary's keys are unknown", async () => {
      await button(page, "Move slots…").click();
      await planMove(page, "4000-4099", to);
      await confirm();
      // The source takes ten minutes for each key, so the move cannot end.
      await ask(home, "CONFIG SET rdb-key-save-delay 600000000");
      const tag = keysIn(4000, 4000, 1)[0]!;
      for (let n = 0; n < 1000; n++) await client.call("SET", `{${tag}}${n}`, "v");
      await button(page, "Start").click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
      await other.end("SIGKILL");
      await panel(page, "Running now").getByText("Not moved: 100 of 100 slots.").waitFor();
      await ask(home, "CONFIG SET cluster-node-timeout 500");
      await eventually(async () =>
        /no answer\), keys: unknown. The whole cluster is down/.test(await pointAt(page, 12_000)),
      );
      await look(page, "failed move");
    });
  });

  test("the loss of a quorum's primary is a failover", async (t) => {
    const [primary, other] = await writerFirst(await startTrio(t, { threads: 1 }));
    const { page, view } = await visit(t, browser, other.port);
    await eventually(async () => (await view()).nodes.some((node) => node.isUp && node.isPrimary));
    // The test has one connection to each member.
    await eventually(async () => (await view()).nodes.every(({ clients }) => clients === 1));
    await primary.kill();
    await event(page, new RegExp(`Failover${primary.id} → `));
  });

  test("with scopes, a move, a failover and a return have their names", async (t) => {
    const members = await startTrio(t, { threads: 1, scopes: "bill:=a|b" });
    const [a, b, c] = members;
    await writerFirst(members);
    await a.untilSays("DEL bill:0", ":0");
    const { page } = await visit(t, browser, c.port);
    const scope = (name: RegExp) => panel(page, "Scopes").getByRole("row", { name }).waitFor();
    await scope(/bill:\* a a b stable/);
    await a.kill();
    await event(page, /Failover of bill:\*a → b/);
    await a.start();
    await event(page, /Return of bill:\*b → a/);
    await a.untilSays("MOVE-SCOPE bill: FROM a TO b", "+OK");
    await event(page, /Move of bill:\*a → b/);
    await Promise.all([a.kill(), b.kill()]);
    await scope(/bill:\* nobody .* no quorum/);
    await look(page, "no quorum");
  });
});

/** A figure covers every node or says what it leaves out, and a move follows its shards. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { slotOf } from "../../src/client/routing/directory.ts";
import { eventually } from "../client/load.ts";
import { addressOf, ask } from "../cluster/nodes.ts";
import { planTrio, writerFirst } from "../quorum/members.ts";
import { needs } from "../support/environment.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { keysIn } from "../tool/driver.ts";
import { replace, startShards } from "../tool/two-shards.ts";
import { look, type Visit, visit } from "./deployments.ts";
import { button, openBrowser, panel } from "./stage.ts";

const total = (page: Page, name: string) => page.locator(".totals div", { hasText: name });

/** Sends these calls again and again, until the page shows something. */
async function untilUnderLoad(
  client: RespClient,
  calls: Argument[][],
  isShown: () => Promise<boolean>,
): Promise<void> {
  await eventually(async () => {
    await client.pipeline(calls);
    return isShown();
  });
}

/** Two primaries and their replicas. `writer` and `reader` are the only clients. */
async function checkReplicaFigures(
  { page, view }: Visit,
  writer: RespClient,
  reader: RespClient,
): Promise<void> {
  const callsOf = async (isPrimary: boolean): Promise<number> =>
    Math.max(
      ...(await view()).nodes.map((node) => (node.isPrimary === isPrimary && node.calls) || 0),
    );
  await untilUnderLoad(writer, Array(200).fill(["SET", "{b}0", "v"]), async () => {
    assert.equal(await callsOf(false), 0, "replicated writes are no calls");
    return (await callsOf(true)) > 0;
  });
  await eventually(async () => (await callsOf(true)) === 0);
  await total(page, "Clients").getByTitle("2", { exact: true }).waitFor();
  await reader.call("READONLY");
  await untilUnderLoad(reader, Array(200).fill(["GET", "{b}0"]), async () => {
    const calls = await total(page, "Calls").locator("span").getAttribute("title");
    return calls !== "0" && (await panel(page, "Nodes").getByText("calls a second").count()) === 1;
  });
}

describe("the console covers every node", needs("chromium"), () => {
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
  });
  after(() => browser?.close());

  test("in a cluster of ZeroHop", async (t) => {
    const { from, fromReplica } = await startShards(t, "ours");
    const [writer, reader] = [await from.connect(), await fromReplica.connect()];
    const keys = Array.from({ length: 50 }, (_, n) => `{b}${n}`);
    const visited = await visit(t, browser, from.port);
    const { page, view } = visited;

    await t.test("a replica's calls and clients count", () =>
      checkReplicaFigures(visited, writer, reader),
    );

    await t.test("a slot is hot by the sum of its calls, also on a replica", async () => {
      await writer.pipeline(keys.map((key) => ["SET", key, "v"]));
      const finding = page.getByText(RegExp(`The tag .b. puts .* into slot ${slotOf("{b}")}`));
      const reads = [...keys, ...keys, ...keys, ...keys].map((key) => ["GET", key]);
      await untilUnderLoad(reader, reads, async () => (await finding.count()) > 0);
      const { hottest } = (await view()).keys;
      assert.ok(hottest.some(({ what }) => what.includes(addressOf(fromReplica))));
      await look(page, "hot slot");
    });
  });

  test("in a cluster of Redis", needs("redis-server"), async (t) => {
    const { from, fromReplica, to, toReplica } = await startShards(t, "theirs");
    const [writer, reader] = [await from.connect(), await fromReplica.connect()];
    const visited = await visit(t, browser, fromReplica.port);
    const { page, view } = visited;

    await t.test("a replica's calls and clients count", () =>
      checkReplicaFigures(visited, writer, reader),
    );

    await t.test("a paused move outlives the console's node and its destination", async () => {
      const keys = keysIn(0, 5463, 40);
      await writer.pipeline(keys.map((key) => ["SET", key, key]));
      await button(page, "Move slots…").click();
      await page.getByLabel("Slots to move").fill("0-5463");
      await page.getByLabel("New owner").selectOption(addressOf(to));
      await button(page, "Plan").click();
      await page.getByText("Reshard to").waitFor();
      await page.getByLabel("Confirmation").fill(addressOf(fromReplica));
      const pause = (isPaused: boolean) =>
        fetch(new URL("pause", page.url()), {
          method: "POST",
          headers: { "X-ZeroHop-Login": ":" },
          body: JSON.stringify({ isPaused }),
        });
      // A click could come after the last of the batches.
      await page.route("**/run", async (route) => {
        const response = await route.fetch();
        await pause(true);
        await route.fulfill({ response });
      });
      await button(page, "Start").click();
      await eventually(async () => (await view()).running?.isPaused === true);
      await fromReplica.end("SIGKILL");
      await replace(to, toReplica);
      await pause(false);
      await page.getByText(/Reshard to \S+: (done|failed)/).waitFor();
      assert.equal((await view()).failed, null);
      for (const key of keys) assert.equal(await ask(toReplica, `GET ${key}`), key);
      await page.getByText("5,464 slots moved").waitFor();
      await page.getByText("Nothing is moving.").waitFor();
      await total(page, "Clients").getByText("≥").waitFor();
      await look(page, "moved on Redis");
    });
  });

  test("in a quorum whose members follow only some scopes", async (t) => {
    const options = { threads: 1, scopes: "x:=a, y:=b, z:=c|a", "slowlog-log-slower-than": 0 };
    const members = await planTrio(t, options);
    const [a, b, c] = members;
    for (const member of members) member.options["scope-follow"] = member === a ? "c" : "none";
    await Promise.all(members.map((member) => member.start()));
    for (const key of ["probe", "x:0", "y:0", "z:0"]) await writerFirst(members, key);
    for (const key of ["x:1", "x:2"]) await a.untilSays(`SET ${key} v`, "+OK");
    await b.untilSays(`SET y:big ${"v".repeat(9999)}`, "+OK");
    await c.kill();
    await a.untilSays("DEL z:0", ":0");
    const [primary] = await writerFirst([a, b]);
    const { page, view } = await visit(t, browser, a.port);
    await panel(page, "Keys").getByText("y:big").waitFor();
    await panel(page, "Keys").getByText("x:1").waitFor();
    await total(page, "Keys").getByText("≥").waitFor();
    await total(page, "Clients").getByTitle("2", { exact: true }).waitFor();
    await panel(page, "What happened").getByText("Failover of z:*").waitFor();
    const others = RegExp(`all other keys ${primary.id}`);
    await panel(page, "Scopes").getByRole("row", { name: others }).waitFor();
    assert.doesNotMatch(JSON.stringify((await view()).events), /replconf/i);
    await look(page, "scattered scopes");
  });
});

/** The client's messages and events with unequal settings, few permissions or no majority. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ClusterClient } from "../../src/entries/client.ts";
import { listen, startTrio, untilEqual, writerFirst } from "../quorum/members.ts";
import { eventually } from "./load.ts";

test("a client of scopes", async (t) => {
  const members = await startTrio(t, { threads: 1, scopes: "bill:=b|c" });
  const [a, b, c] = members;
  await writerFirst([b], "bill:0");
  await writerFirst([a]);
  for (const member of members) await member.say("ACL SETUSER app on >p ~* &* +@all -config -eval");
  const connect = async (login = {}): Promise<ClusterClient> => {
    const client = await ClusterClient.connect("127.0.0.1", a.port, {
      timeoutMs: 60_000,
      ...login,
    });
    t.after(() => client.close());
    return client;
  };
  const admin = await connect();
  const app = await connect({ username: "app", password: "p" });

  for (const [title, client, atWriter, event] of [
    ["hears the primary if the writer reports fewer events", admin, "Ex", "set"],
    ["hears the primary if the writer reports none, without CONFIG", app, "", "set"],
    ["hears the writer's expiries, without CONFIG", app, "EA", "expired"],
  ] as const) {
    await t.test(title, async (t) => {
      await a.client.call("CONFIG", "SET", "notify-keyspace-events", "EA");
      await b.client.call("CONFIG", "SET", "notify-keyspace-events", atWriter);
      await untilEqual(members);
      const keys: string[] = [];
      const events = await client.subscribeKeyspace(`__keyevent@0__:${event}`, (key) =>
        keys.push(key),
      );
      t.after(() => events.close());
      await b.say(event === "set" ? "SET bill:k 1" : "SET bill:k 1 PX 1");
      await eventually(() => keys.length > 0);
      assert.deepEqual(keys, ["bill:k"]);
    });
  }

  await t.test("keeps the order of messages without EVAL", async (t) => {
    const heard = await listen(t, b, "bill:news");
    const texts = Array.from({ length: 200 }, (_, i) => String(i));
    const calls: Promise<number>[] = [];
    for (const text of texts) {
      calls.push(app.spublish("bill:news", text));
      if (calls.length % 4 === 0) await nextTurn();
    }
    await Promise.all(calls);
    await eventually(() => heard.length === texts.length);
    assert.deepEqual(heard, texts);
  });

  await t.test("publishes without waiting for a majority", { timeout: 20_000 }, async (t) => {
    await listen(t, b, "bill:news");
    await Promise.all([a.kill(), c.kill()]);
    await b.untilSays("DEL bill:0", /^-NOREPLICAS/);
    assert.equal(await admin.spublish("bill:news", "alone"), 1);
  });
});

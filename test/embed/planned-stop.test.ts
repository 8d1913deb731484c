/** A store that is a quorum's primary closes while its followers lack a write. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { open, type Store } from "../../src/entries/index.ts";
import { planTrio, writerFirst } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { memberOptions } from "./member-options.ts";

for (const appendonly of [false, true]) {
  test(`the others ${appendonly ? "wait for a store with" : "replace a store without"} persistence`, async (t) => {
    let owner: Store | undefined;
    t.after(() => owner?.close());
    const [a, b, c] = await planTrio(t);
    const store = open({ ...memberOptions(a), appendonly, save: "", shutdownTimeout: 1 });
    owner = store;
    for (const member of [b, c])
      member.options = { ...member.options, threads: 1, "replica-priority": 0 };
    await Promise.all([b.start(), c.start()]);
    await until("a writes", () => store.callAsync("SET", "k", "old").then(Boolean, () => false));
    for (const member of [b, c]) {
      await member.untilSays("GET k", "old");
      assert.equal(await member.say("CONFIG SET masterauth wrong replica-priority 100"), "+OK");
    }
    await store.callAsync("CLIENT", "KILL", "TYPE", "replica");
    store.set("k", "new");
    await store.close();
    if (appendonly) await b.untilSays("INFO quorum", /may have more data: a/);
    else assert.equal(await (await writerFirst([b, c]))[0].say("GET k"), "old");
  });
}

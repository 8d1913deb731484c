/** `backup` and `restore` with a server that is in no cluster. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { done, tool } from "./driver.ts";

const root = temporaryFolder();
after(() => removeFolder(root));

test("a single server is saved with all its databases, and restored where they fit", async (t) => {
  const source = await startServer({ data: { a: "1", b: ["x"] } });
  const target = await startServer();
  const small = await startServer({ databases: 2 });
  const cluster = await startCluster({ primaries: 2, replicas: 0 });
  t.after(() => Promise.all([source, target, small, cluster].map((each) => each.stop())));
  const verb = (name: string, { port }: { port: number }, folder: string): string =>
    `${name} 127.0.0.1:${port} ${root}/${folder}`;

  await done(verb("backup", source, "one"));
  await done(verb("restore", cluster.nodes[0]!, "one"));
  assert.deepEqual(cluster.primaryOf("b").store.lrange("b", 0, -1), ["x"]);

  source.store.db(3).set("a", "other", { EX: 1000 });
  assert.match(await done(verb("backup", source, "all")), /holds 3 keys/);
  for (const [to, reason] of [
    [small, /database 3/],
    [cluster.nodes[0]!, /database 3/],
    [source, /the server is not empty/],
  ] as const) {
    const { code, text } = await tool(`${verb("restore", to, "all")} --yes`);
    assert.equal(code, 2);
    assert.match(text, reason);
  }
  assert.equal(small.store.dbsize(), 0);
  await done(verb("restore", target, "all"));
  const { store } = target;
  assert.deepEqual([store.dbsize(), store.get("a"), store.db(3).get("a")], [2, "1", "other"]);
  assert.ok(store.db(3).ttl("a") > 0);
});

/** The client follows the settings of shard owners that can change while it runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterClient } from "../../src/entries/client.ts";
import { startZeroHop } from "../support/servers.ts";

test("keys are counted once, and calls span slots, by the present settings", async (t) => {
  const server = await startZeroHop({ "shard-owners": 3, threads: 1, save: "" });
  t.after(() => server.end("SIGKILL"));
  const client = await ClusterClient.connect("127.0.0.1", server.ownerPorts[0]!);
  t.after(() => client.close());
  const set = (name: string, value: string) =>
    client.callAny("CONFIG", "SET", `shard-owners-${name}`, value);
  const keys = ["a", "b", "c"];
  for (const key of keys) await client.set(key, key);
  for (const value of ["all", "own", "all"]) {
    await set("keyspace", value);
    assert.equal(await client.dbsize(), 3, value);
  }
  await set("keyspace", "own");
  const scanned: string[] = [];
  for await (const key of client.scanIterator()) scanned.push(key);
  assert.deepEqual(scanned.sort(), keys);

  await set("cross-slot", "yes");
  assert.equal(await client.callAny("MSET", "a", "a", "b", "b"), "OK");
  await set("cross-slot", "no");
  assert.deepEqual(await client.mget(keys), keys);
  await assert.rejects(client.callAny("MSET", "a", 1, "b", 2), { code: "CROSSSLOT" });
});

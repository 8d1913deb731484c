/** A source gives its last slot away, follows the destination, and then replaces it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { PORT } from "../nodes/server.ts";
import { moveSlot } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

const KEY = "{b}";

for (const mode of [[], ["FORCE"], ["TAKEOVER"]]) {
  for (const waitMs of [0, 10 * TIMEOUT_MS]) {
    const command = ["CLUSTER", "FAILOVER", ...mode];
    test(`an emptied source gets all slots by ${command.join(" ")} after ${waitMs} ms`, () => {
      const { primary, replica: source, rest, servers, stage } = cluster(4);
      assert.equal(source.ask("CLUSTER", "RESET"), "OK");
      for (const node of servers.slice(0, 3)) source.ask("CLUSTER", "MEET", node.host, PORT);
      stage.time.run(TIMEOUT_MS);
      moveSlot(KEY, primary, source);
      stage.time.run(TIMEOUT_MS);
      moveSlot(KEY, source, primary);
      stage.until(() => (source.replication("role") === "slave" ? unlinked(servers) : "a primary"));
      stage.time.run(waitMs);

      assert.equal(source.ask(...command), "OK");
      stage.until(() => (source.ask("SET", KEY, "new") === "OK" ? null : "no failover"));
      stage.time.run(200);
      const role = primary.replication("role");
      stage.time.run(3 * TIMEOUT_MS);
      rest();
      assert.equal(source.ask("GET", KEY), "new");
      assert.equal(role, "slave", "the old primary has not followed at once");
    });
  }
}

/** BGSAVE fixes its point in time before it answers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure } from "./pair.ts";

const STARTED = "Background saving started";

function single(): { server: SimServer; stage: Stage; saved(): boolean } {
  const stage = new Stage("snapshot start");
  const server = new SimServer(stage, 1, { save: "" }, 2);
  stage.time.run(100);
  server.ask("SET", "precious", 1);
  const saved = (): boolean => {
    stage.until(() => (figure(server, "rdb_saves") === "1" ? null : "no snapshot"));
    return server.disk.files.get("/data/dump.rdb")!.bytes.includes("precious");
  };
  return { saved, server, stage };
}

for (const hasReplica of [false, true]) {
  for (const thread of [0, 1]) {
    test(`a DEL behind BGSAVE misses it, on thread ${thread}${hasReplica ? " of a primary" : ""}`, () => {
      const { saved, server, stage } = single();
      if (hasReplica) new SimServer(stage, 2, { replicaof: `${server.host} ${PORT}` });
      stage.time.run(500);
      const line = server.open(thread);
      line.send([["BGSAVE"], ["DEL", "precious"]]);
      assert.ok(saved());
      assert.deepEqual(line.values, [STARTED, "1"]);
    });
  }
}

test("BGSAVE answers at once in a transaction, and behind a rewrite", () => {
  const first = single();
  const line = first.server.open(0);
  line.send([["MULTI"], ["BGSAVE"], ["EXEC"]]);
  assert.deepEqual(line.values.at(-1), [STARTED]);
  assert.ok(first.saved());
  const { saved, server, stage } = single();
  server.ask("DEBUG", "POPULATE", 5);
  server.ask("CONFIG", "SET", "rdb-key-save-delay", 1e6);
  server.ask("BGREWRITEAOF");
  stage.time.run(300);
  assert.equal(server.askWithin(10, ["BGSAVE"]), STARTED);
  assert.equal(figure(server, "aof_rewrite_in_progress"), "1");
  assert.ok(saved());
});

test("BGSAVE answers if its file cannot be made, and INFO reports the failure", () => {
  const { server } = single();
  server.disk.refuses = (call) => call === "open";
  assert.equal(server.ask("BGSAVE"), STARTED);
  assert.equal(figure(server, "rdb_last_bgsave_status"), "err");
});

/** A primary that cannot write its log hands over to a replica. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";

for (const [mode, start] of Object.entries({ cluster: () => cluster(6, {}, 1), quorum })) {
  test(`${mode}: a replica takes over from a primary whose disk stays full`, () => {
    const { primary, stage, writer } = start();
    primary.disk.state = "full";
    primary.askWithin(10, ["SET", "{b}x", "unconfirmed"]);
    stage.time.run(1000);
    assert.match(String(primary.ask("SET", "{b}", "new")), /^-MISCONF/);
    stage.time.run(4000);
    assert.equal(primary.replication("role"), "slave");
    assert.equal(writer().ask("SET", "{b}", "new", "GET"), "old");
  });

  test(`${mode}: a primary whose disk is full for a moment stays`, () => {
    const { primary, stage, writer } = start();
    primary.disk.state = "full";
    primary.askWithin(500, ["SET", "{b}", "new"]);
    primary.disk.state = "sound";
    stage.time.run(5000);
    assert.equal(writer().name, primary.name);
  });
}

for (const scopes of ["p:=n1|n2,q:=n1|n3", "=n1|n2"]) {
  for (const replicas of [0, 1]) {
    test(`${scopes}, min-sync-replicas ${replicas}: the fallback covers for a full disk`, () => {
      const stage = new Stage("full disk");
      const directives = { ...DIRECTIVES, scopes, "min-sync-replicas": replicas };
      const servers = [1, 2, 3].map(
        (n) => new SimServer(stage, n, { ...directives, "quorum-node-id": `n${n}` }),
      );
      const [writer, fallback] = [servers[0]!, servers[1]!];
      stage.time.run(4000);
      assert.equal(writer.ask("SET", "p:a", "old"), "OK");
      writer.disk.state = "full";
      writer.askWithin(10, ["SET", "p:b", "unconfirmed"]);
      stage.time.run(5000);
      assert.equal(fallback.ask("SET", "p:a", "new", "GET"), "old");
      for (let n = 1; n <= 50; n++) {
        stage.time.run(200);
        assert.equal(fallback.ask("INCR", "p:n"), String(n));
      }
      writer.disk.state = "sound";
      stage.time.run(8000);
      assert.equal(writer.ask("SET", "p:a", "newer", "GET"), "new");
      assert.equal(writer.ask("INCR", "p:n"), "51");
    });
  }
}

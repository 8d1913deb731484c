/** Stories of a follower of scopes that has too much data to save it with all shards locked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";

for (const change of ["FLUSHALL", "new copy"]) {
  test(`WAIT counts a follower once a ${change} is in its snapshot, however long that takes`, () => {
    const stage = new Stage("scope snapshots");
    const all = { ...QUORUM, scopes: "x:=n1", appendonly: "no", save: "900 1", "repl-timeout": 3 };
    const member = (n: number): SimServer =>
      new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1);
    const [owner, follower] = [member(1), member(2), member(3)];
    stage.time.run(2500);
    assert.equal(owner.ask("MSET", "x:gone", 1, "gone", 1), "OK");
    assert.equal(owner.ask("WAIT", 2, 0), "2");
    follower.ask("SAVE");
    const slow = { "rdb-key-save-delay": 2_500_000 };
    follower.ask("CONFIG", "SET", ...Object.entries(slow).flat());
    follower.directives = { ...follower.directives, ...slow };
    if (change === "new copy") follower.kill();
    const line = owner.open(0);
    const large = ["x:large", "large"].map((key) => ["SETRANGE", key, 8 << 20, "v"]);
    line.send([["MULTI"], ["FLUSHALL"], ...large, ["EXEC"]]);
    stage.time.run(10);
    if (change === "new copy") follower.start();
    assert.equal(owner.askWithin(30_000, ["WAIT", 2, 0]), "2");
    const { bytes } = follower.disk.files.get("/data/dump.rdb")!;
    assert(!bytes.includes("gone") && bytes.includes("x:large"));
    assert(!stage.events.some((event) => event.includes("it is silent")));
  });
}

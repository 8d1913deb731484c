/** A quorum's primary goes silent while a member loads its snapshot from the socket. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { quorum } from "./members.ts";
import { figure } from "./pair.ts";

for (const way of ["flushdb", "on-empty-db"]) {
  test(`${way}: half a snapshot holds up neither the election nor the next sync`, () => {
    const { stage, primary, replica, sibling } = quorum({
      "repl-diskless-load": way,
      rdbcompression: "no",
    });
    sibling.kill();
    sibling.disk.files.clear();
    for (let n = 0; n < 100; n++) primary.ask("SET", `{b}${n}`, "x".repeat(10_000));
    primary.ask("CONFIG", "SET", "rdb-key-save-delay", 30_000);
    sibling.start();
    stage.until(() => (sibling.phase === "running" ? null : "it has not started"));
    stage.until(() => (figure(sibling, "loading") === "1" ? null : "it does not load"));
    primary.pause();
    const frozenMs = stage.time.nowMs;
    stage.until(() => (replica.takesWrite("{b}") ? null : "nobody writes"));
    stage.until(() => unlinked([replica, sibling]));
    assert.ok(stage.time.nowMs - frozenMs < 15_000, `it took ${stage.time.nowMs - frozenMs} ms`);
    assert.equal(replica.ask("WAIT", 1, 1000), "1");
    assert.equal(sibling.ask("DBSIZE"), replica.ask("DBSIZE"));
  });
}

/** The winner of an election dies right after its first write. There are no files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";
import { cluster } from "./shard.ts";

const NO_FILES = { appendonly: "no", save: "" };
const KEY = "{b}first";

/** Returns the server that has acknowledged it. */
function writeAtOnce(stage: Stage, candidates: readonly SimServer[]): SimServer {
  for (let ms = 0; ms < 5000; ms++) {
    const winner = candidates.find((one) => one.ask("SET", KEY, "v") === "OK");
    if (winner !== undefined) return winner;
    stage.time.run(1);
  }
  return assert.fail("nobody is elected");
}

function quorum(directives: Record<string, string>) {
  const stage = new Stage("first write");
  stage.network.delayMs = () => 5;
  const all = { ...QUORUM, ...NO_FILES, ...directives };
  const members = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }),
  );
  return { members, stage };
}

for (const cause of ["a crash", "CLUSTER FAILOVER"]) {
  test(`cluster: the first write after ${cause} outlives the winner`, () => {
    const { primary, replica, sibling, stage, writer } = cluster(7, NO_FILES);
    stage.network.delayMs = () => 5;
    if (cause === "a crash") primary.kill();
    else replica.ask("CLUSTER", "FAILOVER");
    writeAtOnce(stage, [replica, sibling]).kill();
    assert.equal(writer().ask("GET", KEY), "v");
  });
}

for (const [nodes, limitMs] of [
  [6, 200],
  [7, 500],
] as const) {
  test(`cluster of ${nodes}: a winner that nobody can follow writes within ${limitMs} ms`, () => {
    const { primary, replica, sibling, stage } = cluster(nodes, NO_FILES);
    for (const one of [replica, sibling]) one.ask("CONFIG", "SET", "masterauth", "wrong");
    const killedMs = stage.time.nowMs;
    primary.kill();
    writeAtOnce(stage, [replica, sibling]);
    assert.ok(stage.time.nowMs - killedMs < limitMs, `${stage.time.nowMs - killedMs} ms`);
  });
}

for (const [mode, directives] of Object.entries({ quorum: {}, scopes: { scopes: "{b}=n1|n2" } })) {
  test(`${mode}: the first write of fresh members outlives the winner`, () => {
    const { members, stage } = quorum(directives);
    const winner = writeAtOnce(stage, members);
    winner.kill();
    stage.time.run(6000);
    assert.equal(members.find((one) => one !== winner)!.ask("GET", KEY), "v");
  });

  test(`${mode}: a write to a winner that nobody can follow waits, and is not refused`, () => {
    const { members, stage } = quorum({ ...directives, masterauth: "wrong" });
    const elected = mode === "quorum" ? "n1: Quorum: elected" : "n1: Scope '{b}': elected";
    stage.until(() => (stage.events.some((one) => one.includes(elected)) ? null : "no election"));
    stage.time.run(30);
    assert.equal(members[0]!.askWithin(600, ["SET", KEY, "v"]), "OK");
  });
}

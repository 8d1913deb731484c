import assert from "node:assert/strict";
import { test } from "node:test";
import { PORT, SimServer } from "../nodes/server.ts";
import { cluster } from "./shard.ts";

test("replicas of each other that wait for each other cause no storm of pings", () => {
  const { primary, stage } = cluster(4);
  const pair = [8, 9].map((n) => new SimServer(stage, n, { "cluster-enabled": "yes" }));
  for (const node of pair) assert.equal(primary.ask("CLUSTER", "MEET", node.host, PORT), "OK");
  stage.time.run(10_000);
  stage.cut((from, to) => pair.includes(from as never) && pair.includes(to as never));
  const ids = pair.map((node) => String(node.ask("CLUSTER", "MYID")));
  const lines = pair.map((node) => node.open(0));
  for (const [i, line] of lines.entries()) line.send([["CLUSTER", "REPLICATE", ids[1 - i]!]]);
  const pings = (): number =>
    Number(/ping_sent:(\d+)/.exec(String(primary.ask("CLUSTER", "INFO")))![1]);
  const before = pings();
  stage.time.run(10_000);
  assert.deepEqual(
    lines.map(({ values }) => values.at(-1)),
    ["OK", "OK"],
  );
  assert(pings() - before < 200, `${pings() - before} pings in 10 s`);
});

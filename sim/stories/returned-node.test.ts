/** The cluster tool meets a node that runs again, while its peers still mark it as failed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PORT } from "../nodes/server.ts";
import { findProblems } from "../nodes/tool.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

test("check advises removing a failed replica only while that does not answer", async (t) => {
  const { primary, replica, servers, stage } = cluster(6, {}, 1);
  const advice = async (): Promise<string> =>
    (await findProblems(stage, `${primary.host}:${PORT}`))
      .map(({ what, why }) => `${what} ${why}`)
      .join("\n");
  replica.kill();
  stage.time.run(2 * TIMEOUT_MS);
  assert.match(await advice(), /remove/);
  const isPeer = (machine: unknown): boolean => servers.some((one) => one === machine);
  stage.cut((from, to) => isPeer(from) && isPeer(to) && (from === replica || to === replica));
  replica.start();
  stage.time.run(100);
  expectMark(t, "check finds that a node marked as failed answers");
  const text = await advice();
  assert.match(text, /answers here, but its peers say that it has failed/);
  assert.doesNotMatch(text, /remove/);
});

/** A job goes on when nodes die under it, and says what became of it. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { readView } from "../../src/client/cluster-view.ts";
import { Peers, type Request } from "../../src/client/peers.ts";
import { startCluster } from "../../src/entries/testing.ts";
import { type Context, runJob } from "../../src/tool/cluster/job.ts";
import { VERBS } from "../../src/tool/cluster/verbs/all.ts";
import { Flags } from "../../src/tool/flags.ts";
import { addressOf, ask } from "../cluster/nodes.ts";
import { needsOurs } from "../support/environment.ts";
import { done, keysIn, tool } from "./driver.ts";
import { replace, startShards } from "./two-shards.ts";

/** Runs the `acts` in turn, each just before the tool sends this subcommand of CLUSTER. */
function before(t: TestContext, subcommand: string, ...acts: (() => unknown)[]): void {
  const { send } = Peers.prototype;
  async function intercepted(this: Peers, address: string, requests: Request[], ms?: number) {
    if (requests[0]?.join(" ").startsWith(`CLUSTER ${subcommand}`)) await acts.shift()?.();
    return send.call(this, address, requests, ms);
  }
  t.mock.method(Peers.prototype, "send", intercepted);
}

test("a move outlives its seed and both primaries", needsOurs(), async (t) => {
  const { from, fromReplica, to, toReplica } = await startShards(t, "ours");
  const keys = keysIn(0, 3499, 40);
  const client = await from.connect();
  await client.pipeline([...keys.map((key) => ["SET", key, key]), ["WAIT", 1, 0]]);
  const pass = (): void => {};
  const [loseTarget, loseSource] = [() => replace(to, toReplica), () => replace(from, fromReplica)];
  before(t, "MIGRATION IMPORT", pass, loseTarget, pass, loseSource);
  const text = await done(`reshard ${to.port} --to ${to.port} --slots 0-3499`);
  assert.match(text, /After a failover, the move goes on/);
  assert.match(await ask(toReplica, "CLUSTER NODES"), /myself,master .* 0-3499 8192-16383/);
  for (const key of keys) assert.equal(await ask(toReplica, `GET ${key}`), key);
});

test("a move outlives the primary of another shard, which was its seed", async (t) => {
  const cluster = await startCluster();
  t.after(() => cluster.stop());
  const [to, seed] = [cluster.primaryOf("{c}"), cluster.primaryOf("{a}")];
  const loseSeed = (): unknown => seed.kill();
  before(t, "MIGRATION IMPORT", () => {}, loseSeed);
  await done(`reshard ${seed.port} --to ${to.port} --slots 0-3499`);
  await cluster.settled();
  assert.equal(cluster.primaryOf("{b}"), to);
});

test("the slots that are left are counted by shard", needsOurs(), async (t) => {
  const { from, to, toReplica } = await startShards(t, "ours");
  const peers = new Peers({}, 20_000);
  t.after(() => peers.close());
  const context: Context = {
    ...{ peers, seed: addressOf(from), bytesPerSecond: Infinity, openSlots: [] },
    ...{ isStopping: false, isPaused: false, note() {}, rescue() {} },
    progress: () => void (context.isStopping = true),
  };
  const verb = VERBS.get("reshard")!;
  const words = [context.seed, "--to", addressOf(to), "--slots", "0-1367"];
  const job = await verb.plan(context, new Flags("cluster", words, verb.flags));
  await assert.rejects(runJob(context, job, () => {}));
  await replace(to, toReplica);
  assert.equal(job.steps[0]!.slotsLeft!(await readView(peers, context.seed)), 344);
});

test("a failover that was ordered is not reported as stopped", needsOurs(), async (t) => {
  const { from, fromReplica } = await startShards(t, "ours");
  let interrupt = (): void => {};
  before(t, "FAILOVER", () => interrupt());
  const { code, text } = await tool(`failover ${from.port} ${fromReplica.port} --yes`, {
    onInterrupt: (run) => (interrupt = run),
  });
  assert.equal(code, 0, text);
  assert.match(text, /Stopping.*Done/s);
  assert.match(await ask(fromReplica, "INFO replication"), /role:master/);
});

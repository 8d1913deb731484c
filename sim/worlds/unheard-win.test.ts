/** Stories of a replica that wins an election, and is gone before anybody has heard of that. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Role } from "../../src/cluster/state/role.ts";
import { unlinked, writersOf } from "../nodes/checks.ts";
import type { SimServer } from "../nodes/server.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

type Shard = ReturnType<typeof cluster>;

/** Runs until the replica wins, and cuts `side` off in that moment. Returns the repair. */
function cutAtWin(t: TestContext, { stage }: Shard, side: readonly SimServer[]): () => void {
  let heal: (() => void) | null = null;
  const { takeOver } = Role.prototype;
  t.mock.method(Role.prototype, "takeOver", function (this: Role, epoch: number) {
    heal ??= stage.cut((from, to) => side.includes(from as never) !== side.includes(to as never));
    takeOver.call(this, epoch);
  });
  stage.until(() => (heal === null ? "nobody has won" : null));
  stage.time.run(100);
  return heal!;
}

const CAUSES: Record<string, (shard: Shard) => () => void> = {
  "a crash": ({ primary }) => {
    primary.kill();
    return () => primary.start();
  },
  "a stop": ({ primary }) => {
    primary.pause();
    return () => primary.resume();
  },
  "CLUSTER FAILOVER": ({ replica }) => {
    replica.ask("CLUSTER", "FAILOVER");
    return () => {};
  },
};

for (const [name, cause] of Object.entries(CAUSES)) {
  test(`the old primary keeps what it writes when an unheard winner returns, after ${name}`, (t) => {
    const shard = cluster(6);
    const { primary, replica, rest, stage, writer } = shard;
    const comeBack = cause(shard);
    const heal = cutAtWin(t, shard, [replica]);
    replica.kill();
    comeBack();
    assert.equal(writer().name, primary.name);
    assert.equal(primary.ask("SET", "{b}", "new"), "OK");
    heal();
    replica.start();
    stage.time.run(TIMEOUT_MS);
    rest();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("the data of an unheard winner does not outrank what the old primary writes later", (t) => {
  const shard = cluster(6);
  const { primary, replica, stage, writer } = shard;
  primary.kill();
  const heal = cutAtWin(t, shard, [replica]);
  replica.kill();
  primary.start();
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  // It follows again, but gets no data.
  stage.network.isRefused = (from, to) => from === replica && to === primary;
  heal();
  replica.start();
  stage.time.run(TIMEOUT_MS);
  primary.kill();
  stage.network.isRefused = () => false;
  primary.start();
  stage.time.run(TIMEOUT_MS);
  stage.until(() => unlinked([primary, replica]));
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a shard has one writer when the network splits its voters as the replica wins", (t) => {
  const shard = cluster(6, { "cluster-require-full-coverage": "no" });
  const { primary, replica, rest, servers, stage, writer } = shard;
  primary.pause();
  const heal = cutAtWin(t, shard, [replica, servers[1]!]);
  primary.resume();
  for (let ms = 0; ms < 5 * TIMEOUT_MS; ms += 250) {
    stage.time.run(250);
    assert.equal(primary.takesWrite("{b}probe"), false, `after ${ms} ms`);
  }
  heal();
  rest();
  assert.deepEqual(writersOf(servers, "{b}"), [writer()]);
  assert.equal(writer().name, replica.name);
});

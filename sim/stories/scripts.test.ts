/** Stories of scripts that stand still on one thread while the world goes on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Request } from "../../src/testing/exchange.ts";
import { unequalReplica, writersOf } from "../nodes/checks.ts";
import { type Directives, SimServer, STALL } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";

const CLUSTER = { "cluster-enabled": "yes", "cluster-node-timeout": 1000 };
const PAUSE = `redis.log(redis.LOG_WARNING, '${STALL}')`;
const FIRST = "redis.call('SET', '{b}1', 'x')";
const SECOND = "redis.call('SET', '{b}2', redis.call('GET', '{b}1'))";

const DEPLOYMENTS: Record<string, Directives> = {
  cluster: CLUSTER,
  quorum: QUORUM,
  "quorum with min-sync-replicas": { ...QUORUM, "min-sync-replicas": 1 },
  scope: { ...QUORUM, scopes: "{b}=n1" },
};

const WRITES: Record<string, Request[]> = {
  script: [["EVAL", `${FIRST} ${PAUSE} ${SECOND}`, 1, "{b}1"]],
  transaction: [
    ["MULTI"],
    ["SET", "{b}1", "x"],
    ["EVAL", PAUSE, 0],
    ["EVAL", SECOND, 1, "{b}2"],
    ["EXEC"],
  ],
};

function deploy(directives: Directives) {
  const stage = new Stage("scripts");
  const isCluster = directives === CLUSTER;
  const servers = [1, 2, 3].map((number) => {
    const own = isCluster ? {} : { "quorum-node-id": `n${number}` };
    return new SimServer(stage, number, { ...directives, ...own }, 2);
  });
  if (isCluster) found(stage, servers);
  const writer = (): SimServer => {
    stage.until(() => (isCluster ? discord(servers) : unequalReplica(servers)));
    stage.until(() => (writersOf(servers, "{b}").length === 1 ? null : "nobody writes"));
    return writersOf(servers, "{b}")[0]!;
  };
  /** No other node can take over meanwhile. */
  const loseMajority = (): (() => void) => {
    const repair = stage.cut(() => true);
    stage.time.run(2500);
    return repair;
  };
  return { loseMajority, writer };
}

for (const [place, directives] of Object.entries(DEPLOYMENTS)) {
  for (const [kind, requests] of Object.entries(WRITES)) {
    test(`${place}: a ${kind} that has written runs to its end though the lease ends`, () => {
      const { loseMajority, writer } = deploy(directives);
      const server = writer();
      let repair = (): void => {};
      server.stall(server.open(1), requests, () => (repair = loseMajority()));
      repair();
      const [first, second] = writer().ask("MGET", "{b}1", "{b}2") as unknown[];
      assert.equal(second, first);
    });
  }

  test(`${place}: a script that has not written is refused once the lease ends`, () => {
    const { loseMajority, writer } = deploy(directives);
    const server = writer();
    let repair = (): void => {};
    server.stall(
      server.open(1),
      [["EVAL", `${PAUSE} ${FIRST}`, 0]],
      () => (repair = loseMajority()),
    );
    repair();
    assert.equal(writer().ask("EXISTS", "{b}1"), "0");
  });
}

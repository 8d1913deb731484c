import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Config } from "../config/config.ts";
import { testConfigHost } from "../config/test-host.ts";
import { SLOTS } from "../limits.ts";
import { controlWords } from "../memory/layout.ts";
import { ClusterMap, type ClusterRow, type FormerCluster } from "./cluster-map.ts";
import { nodeLeases, SERVING_LEASE, storeLease } from "./lease.ts";
import { redirectOf } from "./redirect.ts";
import { ROUTE_ASKING, ROUTE_CHANNEL, ROUTE_MIGRATE, ROUTE_WRITES } from "./route-bits.ts";
import { SLOT_IMPORTING, SLOT_MIGRATING, SLOT_STABLE, slotRow } from "./slot-map.ts";

const PLAIN = { node: 0, local: "", isUnix: false, readonlyMode: false };

const NOW = 1_700_000_000_000;
const DOWN = "CLUSTERDOWN The cluster is down";

function row(index: number, primary = -1): ClusterRow {
  const id = String(index).repeat(40);
  const address = { ip: `10.0.0.${index}`, hostname: "", tcpPort: 7000 + index, tlsPort: 0 };
  return { index, id, shardId: id, ...address, primary, hasFailed: false, offset: 0 };
}

/** Slot 1 is ours, 2 is node 1's, 3 goes to node 1, 4 comes from it, 5 is nobody's. */
function cluster(
  settings: Record<string, string> = {},
  own: ClusterRow = row(0),
  former?: FormerCluster,
) {
  const config = new Config(testConfigHost(1));
  config.apply(Object.entries(settings).map(([name, text]) => ({ name, text })));
  const slots = new Int32Array(SLOTS);
  slots[1] = slotRow(SLOT_STABLE, 0, 0);
  slots[2] = slotRow(SLOT_STABLE, 1, 0);
  slots[3] = slotRow(SLOT_MIGRATING, 0, 1);
  slots[4] = slotRow(SLOT_IMPORTING, 1, 1);
  const control = new Int32Array(new SharedArrayBuffer(controlWords(1) * 4));
  const serveUntil = (monotonicMs: number): void =>
    storeLease(nodeLeases(control.buffer), SERVING_LEASE, { monotonicMs, unixMs: Infinity });
  serveUntil(NOW + 1000);
  const clock = { unixMs: 2 * NOW, monotonicMs: () => NOW } as never;
  const sync = { isDone: true };
  const map = new ClusterMap(slots, control, {
    config,
    clock,
    hasDataOf: () => sync.isDone,
    // Node 1 is heard of when it is first met.
    catchUp: () => map.setNodes(former ? [own] : [own, row(1)], former),
  });
  map.setNodes([own]);
  const viewer = { node: 0, isUnix: false, local: "", readonlyMode: false };
  const decide = (slot: number, routing = 0, readonlyMode = false): string | null =>
    redirectOf(map, { ...viewer, readonlyMode }, slot, routing);
  return { map, decide, serveUntil, sync };
}

test("only a primary's closed slots of another node count as given to that node", () => {
  const { map } = cluster();
  const given = (id: string): number[] => [1, 2, 3, 4, 5].filter((slot) => map.isGivenTo(slot, id));
  map.setNodes([row(0), row(1)]);
  assert.deepEqual([given(row(0).id), given(row(1).id), given("other")], [[], [2], []]);
  map.setNodes([{ ...row(0), primary: 1 }, row(1)]);
  assert.deepEqual(given(row(1).id), []);
});

describe("before the locks", () => {
  test("own slots are served, others are led away, nobody's are down", () => {
    const { decide } = cluster();
    assert.equal(decide(1), null);
    assert.equal(decide(2), "MOVED 2 10.0.0.1:7001");
    assert.equal(decide(5), "CLUSTERDOWN Hash slot not served");
  });

  test("a slot that comes lets in who was told to ask, one that goes everybody", () => {
    const { decide } = cluster();
    assert.equal(decide(3, ROUTE_WRITES), null);
    assert.equal(decide(4), "MOVED 4 10.0.0.1:7001");
    assert.equal(decide(4, ROUTE_ASKING), null);
    assert.equal(decide(4, ROUTE_MIGRATE), null);
  });

  test("a replica serves reads of its primary's slots to who wants them, and shard channels", () => {
    const { decide } = cluster({}, row(0, 1));
    assert.equal(decide(2, 0, false), "MOVED 2 10.0.0.1:7001");
    assert.equal(decide(2, 0, true), null);
    assert.equal(decide(2, ROUTE_CHANNEL), null);
    assert.equal(decide(2, ROUTE_WRITES, true), "MOVED 2 10.0.0.1:7001");
  });

  test("a replica redirects reads until it has the keys of its shard", () => {
    const { decide, map, sync } = cluster({}, row(0, 1));
    sync.isDone = false;
    assert.equal(decide(2, 0, true), "MOVED 2 10.0.0.1:7001");
    assert.equal(decide(2, ROUTE_CHANNEL), null);
    // After a failover in the shard, the keys from the earlier primary will do.
    map.setNodes([{ ...row(0, 1), offset: 5 }, row(1)]);
    assert.equal(decide(2, 0, true), null);
  });

  test("a replaced primary redirects even while a script keeps its slots from changing", () => {
    const { decide, map, serveUntil } = cluster({}, row(0, 1));
    assert.equal(map.shownOwner(map.slots[1]!), 1);
    serveUntil(NOW);
    assert.equal(decide(1, ROUTE_WRITES), "MOVED 1 10.0.0.1:7001");
    assert.equal(decide(1), "MOVED 1 10.0.0.1:7001");
    assert.equal(decide(2), DOWN);
  });

  test("a cluster that is down serves what the directives allow", () => {
    const strict = cluster();
    strict.serveUntil(NOW);
    assert.equal(strict.decide(1), DOWN);
    assert.equal(strict.decide(2), DOWN);
    assert.equal(strict.decide(1, ROUTE_CHANNEL), null);
    const reading = cluster({
      "cluster-allow-reads-when-down": "yes",
      "cluster-allow-pubsubshard-when-down": "no",
    });
    reading.serveUntil(0);
    assert.equal(reading.decide(1), null);
    assert.equal(reading.decide(1, ROUTE_WRITES), `${DOWN} and only accepts read commands`);
    assert.equal(reading.decide(1, ROUTE_CHANNEL), DOWN);
  });
});

test("under the locks the keys that are here decide about a slot on its way", () => {
  const { map } = cluster();
  map.setNodes([row(0), row(1)]);
  const tryAgain = "TRYAGAIN Multiple keys request during rehashing of slot";
  assert.equal(map.decideOpen(PLAIN, 3, 0, 1, 0), null);
  assert.equal(map.decideOpen(PLAIN, 3, 0, 0, 1), "ASK 3 10.0.0.1:7001");
  assert.equal(map.decideOpen(PLAIN, 3, 0, 0, 2), "ASK 3 10.0.0.1:7001");
  assert.equal(map.decideOpen(PLAIN, 3, 0, 1, 1), tryAgain);
  assert.equal(map.decideOpen(PLAIN, 3, ROUTE_MIGRATE, 1, 1), null);
  assert.equal(map.decideOpen(PLAIN, 4, ROUTE_ASKING, 0, 1), null);
  assert.equal(map.decideOpen(PLAIN, 4, ROUTE_ASKING, 0, 2), tryAgain);
  assert.equal(map.decideOpen(PLAIN, 4, ROUTE_ASKING, 2, 0), null);
});

describe("while the rows still name a node that has been forgotten", () => {
  const UNBOUND = "CLUSTERDOWN Hash slot not served";

  test("its slots have no owner, and a slot on its way to it has no target", () => {
    const { decide, map } = cluster();
    map.slots[2] = slotRow(SLOT_STABLE, 7, 0);
    map.slots[3] = slotRow(SLOT_MIGRATING, 0, 7);
    assert.equal(decide(2), UNBOUND);
    assert.equal(map.decideOpen(PLAIN, 3, 0, 0, 1), UNBOUND);
    assert.equal(map.decideOpen(PLAIN, 3, 0, 1, 0), null);
  });

  test("a replica whose primary is not known has nobody to name", () => {
    const { decide, serveUntil } = cluster({}, row(0, 7));
    serveUntil(NOW);
    assert.equal(decide(1), UNBOUND);
  });

  for (const isTaken of [true, false]) {
    test(`a removed node redirects ${isTaken ? "after" : "before"} its thread has heard`, () => {
      const runs = [{ first: 0, end: 5, row: slotRow(SLOT_STABLE, 2, 0) }];
      for (const slot of [1, 2, 3, 4, 5]) {
        const { decide, map, serveUntil } = cluster({}, row(0), { nodes: [row(3), row(2)], runs });
        if (isTaken) assert.equal(decide(2), "MOVED 2 10.0.0.2:7002");
        else map.setNodes([row(0), row(1)]);
        serveUntil(NOW);
        // A member knows more about a slot without an owner.
        assert.equal(decide(slot), `MOVED ${slot} ${slot < 5 ? "10.0.0.2:7002" : "10.0.0.3:7003"}`);
      }
    });
  }
});

test("a refusal within a script or a transaction applies no settings under its locks", () => {
  const { map } = cluster();
  const viewer = { node: 0, isUnix: false, local: "", readonlyMode: false };
  assert.equal(map.refuse({ ...viewer, isNested: true }, 0, "DOWN"), "DOWN");
  assert.equal(map.nodes.length, 1);
  map.refuse(viewer, 0, "DOWN");
  assert.equal(map.nodes.length, 2);
});

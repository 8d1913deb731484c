import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { SLOTS } from "../../limits.ts";
import { ClusterNode, hasBit } from "./node.ts";
import { SlotTable } from "./slots.ts";

function newNodes(): [ClusterNode, ClusterNode, ClusterNode] {
  const make = (name: string): ClusterNode => new ClusterNode(name.repeat(40), "", 1, 0);
  return [make("a"), make("b"), make("c")];
}

test("slots have the owners of a naive model", () => {
  seeded(601, (random) => {
    const table = new SlotTable();
    const nodes = newNodes();
    const model: (ClusterNode | null)[] = new Array(SLOTS).fill(null);
    for (let round = 0; round < 400; round++) {
      const to = random.chance(0.2) ? null : random.pick(nodes);
      if (random.chance(0.02)) {
        const from = random.pick(nodes);
        for (const slot of table.slotsOf(from)) table.assign(slot, to);
        for (let slot = 0; slot < SLOTS; slot++) if (model[slot] === from) model[slot] = to;
      } else {
        const first = random.below(SLOTS);
        for (let slot = first; slot < Math.min(first + random.below(500), SLOTS); slot++) {
          table.assign(slot, to);
          model[slot] = to;
        }
      }
    }
    for (const node of nodes) {
      const slots = [...model.keys()].filter((slot) => model[slot] === node);
      assert.deepEqual(table.slotsOf(node), slots);
      assert.equal(node.slotCount, slots.length);
      assert.ok(model.every((owner, slot) => hasBit(node.slots, slot) === (owner === node)));
    }
    const covered: (ClusterNode | null)[] = new Array(SLOTS).fill(null);
    let before: ClusterNode | null = null;
    let end = -1;
    for (const [first, last, owner] of table.ranges()) {
      assert.ok(
        first > end && (owner !== before || first > end + 1),
        "ranges are as long as they can be",
      );
      covered.fill(owner, first, last + 1);
      [before, end] = [owner, last];
    }
    assert.deepEqual(covered, model);
  });
});

test("a slot that its owner has given up is free, until somebody claims it", () => {
  const table = new SlotTable();
  const [a, b] = newNodes();
  assert.ok(table.isFree(7));
  table.assign(7, a);
  assert.ok(!table.isFree(7));
  table.noteClaims(a, b.slots);
  assert.equal(table.claimCount(a), 0);
  table.noteClaims(a, a.slots);
  assert.equal(table.claimCount(a), 1);
  assert.ok(!table.isFree(7));
  table.noteClaims(a, b.slots);
  assert.ok(table.isFree(7) && table.ownerOf(7) === a && !hasBit(table.claimsOf(a), 7));
  table.assign(7, b);
  assert.ok(!table.isFree(7) && hasBit(table.claimsOf(b), 7));
});

test("changes are noted once, and only changes", () => {
  const table = new SlotTable();
  const [a, b] = newNodes();
  const changes = (run: () => void): number[] => {
    table.takeChanged(null);
    run();
    return table.takeChanged(null);
  };
  assert.deepEqual(
    changes(() => table.assign(1, a)),
    [1],
  );
  assert.deepEqual(
    changes(() => table.assign(1, a)),
    [],
  );
  assert.deepEqual(
    changes(() => table.setMigrating(1, b)),
    [1],
  );
  assert.deepEqual(
    changes(() => table.setMigrating(1, b)),
    [],
  );
  assert.deepEqual(
    changes(() => table.setImporting(2, b)),
    [2],
  );
  assert.deepEqual(
    changes(() => table.closeWith(a)),
    [],
  );
  assert.deepEqual(
    changes(() => table.closeWith(b)),
    [1, 2],
  );
  table.setMigrating(1, b);
  table.assign(1, b);
  assert.equal(table.migrating.size, 0, "a slot that has left is not on its way any more");
});

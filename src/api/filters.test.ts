import assert from "node:assert/strict";
import { after, test } from "node:test";
import { open } from "../entries/index.ts";

const store = open({ memoryChunk: "16mb", shards: 16 });
after(() => store.close());

test("Bloom and Cuckoo filters", () => {
  assert.equal(store.bfReserve("b", 0.001, 3, { NONSCALING: true }), "OK");
  assert.deepEqual([store.bfAdd("b", "x"), store.bfMadd("b", "x", "y")], [true, [false, true]]);
  assert.throws(() => store.bfInsert("b", ["z", "more"], { NOCREATE: true }), /is full/);
  for (
    let step = store.bfScanDump("b", 0);
    step.chunk !== null;
    step = store.bfScanDump("b", step.iterator)
  )
    store.bfLoadChunk("b2", step.iterator, step.chunk);
  assert.deepEqual(store.bfMexists("b2", "z", "more"), [true, false]);
  assert.deepEqual([store.bfCard("b2"), store.bfInfo("b2")["Expansion rate"]], [3, null]);

  assert.equal(store.cfReserve("c", 100, { BUCKETSIZE: 4 }), "OK");
  assert.deepEqual(
    [store.cfInsert("c", ["x", "x"]), store.cfInsertNx("c", ["x", "y"])],
    [
      [true, true],
      [0, 1],
    ],
  );
  for (
    let step = store.cfScanDump("c", 0);
    step.chunk !== null;
    step = store.cfScanDump("c", step.iterator)
  )
    store.cfLoadChunk("c2", step.iterator, step.chunk);
  assert.deepEqual(
    [store.cfDel("c2", "x"), store.cfCount("c2", "x"), store.cfAddNx("c2", "x")],
    [true, 1, false],
  );
  assert.equal(store.cfInfo("c2")["Bucket size"], 4);
  assert.throws(() => store.cfReserve("d", 9, { SIZE: 1 } as never), /SIZE/);
});

test("sketches", () => {
  for (const key of ["m", "sum"]) store.cmsInitByProb(key, 0.01, 0.01);
  assert.deepEqual(store.cmsIncrBy("m", ["x", 2], ["y", 1]), [2, 1]);
  store.cmsMerge("sum", ["m", "m"], [1, 2]);
  assert.deepEqual([store.cmsQuery("sum", "x"), store.cmsInfo("sum")["count"]], [[6], 9]);

  store.topkReserve("k", 1, 50, 3, 0.9);
  assert.deepEqual([store.topkAdd("k", "x"), store.topkIncrBy("k", ["y", 5])], [[null], ["x"]]);
  assert.deepEqual(
    [store.topkListWithCount("k"), store.topkQuery("k", "x")],
    [[{ item: "y", count: 5 }], [false]],
  );

  store.tdigestCreate("t", { COMPRESSION: 200 });
  assert.equal(store.tdigestMin("t"), Number.NaN);
  store.tdigestAdd("t", 1, 2, 3, 4, 5);
  store.tdigestMerge("u", ["t"], { OVERRIDE: true });
  assert.deepEqual(
    [store.tdigestQuantile("u", 0.5), store.tdigestByRank("u", 1, 9)],
    [[3], [2, Infinity]],
  );
  assert.deepEqual(
    [store.tdigestTrimmedMean("u", 0, 1), store.tdigestInfo("u")["Compression"]],
    [3, 200],
  );
});

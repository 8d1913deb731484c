import assert from "node:assert/strict";
import { test } from "node:test";
import { LOCK_PARKED } from "./layout.ts";

test("on Arm a release reads the parked threads with an atomic load", async (t) => {
  const { arch } = process;
  Object.defineProperty(process, "arch", { value: "arm64" });
  t.after(() => Object.defineProperty(process, "arch", { value: arch }));
  const { release } = await import("./lock.ts");
  const load = t.mock.method(Atomics, "load");
  assert.equal(release(new Int32Array(new SharedArrayBuffer(128)), 0), 0);
  assert.deepEqual(
    load.mock.calls.map((call) => call.arguments[1]),
    [LOCK_PARKED],
  );
});

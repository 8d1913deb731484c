import assert from "node:assert/strict";
import { test } from "node:test";
import { Refusal } from "../../base/refuse.ts";
import { type Caller, retrying } from "./all-primaries.ts";

/** Runs attempts of `attemptMs` each, of which the first `refusals` get TRYAGAIN. */
function run(attemptMs: number, refusals: number) {
  let [nowMs, attempts] = [0, 0];
  const server = {
    random: { below: () => 0 },
    store: { clock: { monotonicMs: () => nowMs } },
    services: { nodes: { after: (ms: number) => (nowMs += ms) } },
  };
  const flow = retrying({ server } as unknown as Caller, 500, function* () {
    yield () => (nowMs += attemptMs);
    if (++attempts <= refusals) throw new Refusal("TRYAGAIN later");
  });
  try {
    for (const wait of flow) wait(() => {});
  } catch (error) {
    assert.ok(error instanceof Refusal);
    return { attempts, isRefused: true };
  }
  return { attempts, isRefused: false };
}

test("an attempt that outlasts the patience is still repeated once", () => {
  assert.deepEqual(run(600, 1), { attempts: 2, isRefused: false });
  assert.deepEqual(run(600, 2), { attempts: 2, isRefused: true });
});

test("quick attempts are repeated until the patience ends", () => {
  assert.deepEqual(run(9, 1000), { attempts: 51, isRefused: true });
});

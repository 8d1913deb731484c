import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { realTime } from "../../env/real-time.ts";
import type { Report } from "./node-report.ts";
import { Succession } from "./succession.ts";
import type { Survey } from "./survey.ts";

const GRACE_MS = 5000;

/** A server with the history "old", in the process that is named after its address. */
function server(address: string, parts: Partial<Report> = {}): Report {
  const usual = { kind: "single", slots: null, scopes: null, follows: null, replicas: [] } as const;
  return { address, ...usual, run: address, marks: ["old", address], ...parts };
}

/** The client has found the primary "a" with the replicas "b" and "c". */
async function stage(t: TestContext, seeds: readonly string[] = ["a"]) {
  let nowMs = 0;
  t.mock.method(realTime, "nowMs", () => nowMs);
  const succession = new Succession("a", seeds, GRACE_MS);
  /** Lets time pass, and returns the primary after a survey with these answers. */
  const after = async (ms: number, ...answers: Report[]): Promise<string> => {
    nowMs += ms;
    const survey: Survey = {
      ask: async (address) => answers.find((each) => each.address === address) ?? null,
      reject() {},
      adopt: async () => true,
      replace: async () => true,
    };
    const report = await succession.find(survey);
    if (report !== null) await succession.adopt(survey, report);
    return succession.primary;
  };
  await after(0, server("a", { replicas: ["b", "c"] }));
  return after;
}

const orphan = server("b", { follows: "a" });
const promoted = server("b", { marks: ["new", "old", "b"] });
const restarted = server("a", { run: "a2", marks: ["old", "a2"] });

test("a promoted replica succeeds at once only if it has outlived the primary", async (t) => {
  assert.equal(await (await stage(t))(0, { ...promoted, wasOrphaned: true }), "b");
  assert.equal(await (await stage(t))(0, server("b", { wasOrphaned: true, marks: ["x"] })), "a");
  const unseen = await stage(t);
  assert.deepEqual([await unseen(0, promoted), await unseen(GRACE_MS, promoted)], ["a", "b"]);
  const seen = await stage(t);
  assert.deepEqual([await seen(0, orphan), await seen(0, restarted, promoted)], ["a", "b"]);
});

test("an answer of the primary cancels what was seen during its outage", async (t) => {
  const after = await stage(t);
  await after(0, orphan);
  await after(0, server("a"), orphan);
  await after(0, promoted);
  assert.equal(await after(100_000, promoted, server("c", { follows: "b" })), "a");
});

test("a replaced primary is taken only after a minute without its successor", async (t) => {
  const after = await stage(t);
  await after(0, orphan);
  await after(0, promoted);
  assert.equal(await after(100_000, restarted, promoted), "b");
  const answers = [restarted, server("c", { follows: "a" })];
  const primaries = [0, 59_000, 1000].map((ms) => () => after(ms, ...answers));
  assert.deepEqual(await Array.fromAsync(primaries, (next) => next()), ["b", "b", "a"]);
});

test("a given address counts again when it leads to the successor's history", async (t) => {
  const after = await stage(t);
  await after(0, orphan);
  await after(0, promoted);
  const moved = server("a", { run: "b2", marks: ["new", "b2"] });
  assert.deepEqual([await after(0, moved), await after(GRACE_MS, moved)], ["b", "a"]);
});

test("a replica's own IDs count, and so does the primary that it names", async (t) => {
  const renamed = await stage(t);
  await renamed(0, server("b", { follows: "a", marks: ["other", "b"] }));
  assert.equal(await renamed(0, server("b", { marks: ["new", "other", "b"] })), "b");
  const unlisted = await stage(t);
  const answers = [server("b", { follows: "d" }), server("d")];
  assert.deepEqual(
    [await unlisted(0, ...answers), await unlisted(GRACE_MS, ...answers)],
    ["a", "d"],
  );
  const given = await stage(t, ["a", "e"]);
  const others = [server("e", { follows: "f", marks: ["x"] }), server("f", { marks: ["x"] })];
  assert.deepEqual([await given(0, ...others), await given(GRACE_MS, ...others)], ["a", "f"]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { destroys, type Files, type HeldWrite, type Mishap } from "./mishaps.ts";

const ALL: readonly Files[] = ["none", "snapshots", "everysec", "always"];
const NO_AOF = ALL.slice(0, 2);

/** The kinds of files that lose a replica's write of so long ago. */
function losers(
  kind: Mishap["kind"],
  ageMs: number,
  write: Partial<HeldWrite> = {},
  isRefilling = false,
): Files[] {
  const held = { isOwn: false, earliestMs: 0, latestMs: 0, hadDiskFault: false, ...write };
  return ALL.filter((files) => destroys({ kind, atMs: ageMs, files, isRefilling }, held));
}

test("a clean stop destroys a copy only without persistence", () => {
  assert.deepEqual(losers("clean stop", 0, { hadDiskFault: true }), ["none"]);
});

test("a crash takes from an AOF only what a replica had yet to write", () => {
  assert.deepEqual(losers("crash", 0, { isOwn: true, hadDiskFault: true }, true), NO_AOF);
  assert.deepEqual(losers("crash", 100), NO_AOF);
  assert.deepEqual(losers("crash", 1), ALL);
  assert.deepEqual(losers("crash", 100, { hadDiskFault: true }), ALL);
  assert.deepEqual(losers("crash", 100, {}, true), ALL);
});

test("a power cut takes from an AOF only what was not synced", () => {
  assert.deepEqual(losers("power cut", 0, { isOwn: true }), ALL.slice(0, 3));
  assert.deepEqual(losers("power cut", 1000), ALL.slice(0, 3));
  assert.deepEqual(losers("power cut", 3000), NO_AOF);
  assert.deepEqual(losers("power cut", 3000, { hadDiskFault: true }), ALL);
});

test("no kind of files survives its own loss", () => {
  for (const kind of ["erased files", "cut log"] as const)
    assert.deepEqual(losers(kind, 60_000, { isOwn: true }), ALL);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ControlEntry } from "./control-entry.ts";
import { ControlHistory } from "./control-history.ts";

function after(...entries: ControlEntry[]): ControlHistory {
  const history = new ControlHistory();
  for (const entry of entries) history.note(entry);
  return history;
}

test("the password and the default user keep their order", () => {
  const user: ControlEntry = { kind: "user", name: "default", rules: ["reset", "on"] };
  const change = { name: "requirepass", text: "pw" };
  const password: ControlEntry = { kind: "config", changes: [change] };
  assert.deepEqual(after(user, password).entries(), [user, password]);
  assert.deepEqual(after(user, password, user).entries(), [password, user]);
});

test("what is undone, and events, leave nothing", () => {
  const history = after(
    { kind: "user", name: "ann", rules: [] },
    { kind: "user-gone", name: "ann" },
    { kind: "pause", nowMs: 0, endMs: 9, isAll: true },
    { kind: "unpause" },
    { kind: "close-clients" },
    { kind: "config", changes: [{ name: "hz", text: "20" }] },
    { kind: "config", changes: [{ name: "hz", text: "10" }] },
  );
  assert.deepEqual(history.entries(), []);
  assert.deepEqual(history.config(), [{ name: "hz", text: "10" }]);
});

test("pauses and changes of replication are merged, and the last ring is kept", () => {
  const ring: ControlEntry = { kind: "journal", ring: new SharedArrayBuffer(8), thread: 0 };
  const noRing: ControlEntry = { kind: "journal", ring: null, thread: 0 };
  const history = after(
    { kind: "pause", nowMs: 0, endMs: 90, isAll: true },
    { kind: "pause", nowMs: 5, endMs: 20, isAll: false },
    { kind: "replication", changes: { id: "a", hasBacklog: true } },
    { kind: "replication", changes: { id: "b" } },
    noRing,
    ring,
    noRing,
  );
  assert.deepEqual(history.entries(), [
    { kind: "pause", nowMs: 5, endMs: 90, isAll: true },
    { kind: "replication", changes: { id: "b", hasBacklog: true } },
    ring,
    noRing,
  ]);
});

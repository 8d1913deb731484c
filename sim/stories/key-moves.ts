/** The steps with which redis-cli moves a slot, for a slot that has one key. */
import assert from "node:assert/strict";
import { slotOf } from "../../src/testing/dataset.ts";
import { PORT, type SimServer } from "../nodes/server.ts";

/** In two slots of the second of three primaries. */
export const KEYS_OF_SECOND = Array.from({ length: 20 }, (_, n) => `{k${n}}`)
  .filter((key) => slotOf(key) > 6000 && slotOf(key) < 10_000)
  .slice(0, 2) as [string, string];

export function idOf(node: SimServer): string {
  return String(node.ask("CLUSTER", "MYID"));
}

function askSetSlot(node: SimServer, key: string, words: readonly string[]): unknown {
  return node.askWithin(1000, ["CLUSTER", "SETSLOT", slotOf(key), ...words]);
}

export function setSlot(node: SimServer, key: string, ...words: string[]): void {
  assert.equal(askSetSlot(node, key, words), "OK");
}

/** Every step before SETSLOT NODE. */
export function migrate(key: string, from: SimServer, to: SimServer): void {
  setSlot(to, key, "IMPORTING", idOf(from));
  setSlot(from, key, "MIGRATING", idOf(to));
  assert.equal(from.ask("MIGRATE", to.host, PORT, key, 0, 5000), "OK");
}

export function moveSlot(key: string, from: SimServer, to: SimServer): void {
  migrate(key, from, to);
  setSlot(to, key, "NODE", idOf(to));
  // It refuses if it has heard the claim, and is a replica already.
  askSetSlot(from, key, ["NODE", idOf(to)]);
}

/** An operator takes a key's slot from its owner, without a move. */
export function override(taker: SimServer, key: string): void {
  for (const verb of ["DELSLOTS", "ADDSLOTS"])
    assert.equal(taker.ask("CLUSTER", verb, slotOf(key)), "OK");
  assert.match(String(taker.ask("CLUSTER", "BUMPEPOCH")), /^(BUMPED|STILL)/);
}

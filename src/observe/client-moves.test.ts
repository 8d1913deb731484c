import assert from "node:assert/strict";
import { test } from "node:test";
import { destinationOf, rowOfTicket } from "./client-moves.ts";
import { ClientTable, clientTableBytes } from "./client-table.ts";

function claimed(thread: number) {
  const table = new ClientTable(new SharedArrayBuffer(clientTableBytes(600)));
  return { table, moves: table.moves, row: table.claim(thread) };
}

test("an offer ends once: it is taken or called off", () => {
  const { moves, row, table } = claimed(126);
  const first = moves.offer(row, 125);
  assert.deepEqual([rowOfTicket(first), destinationOf(first)], [row, 125]);
  assert.deepEqual([moves.sourceOf(first), table.threadOf(row)], [126, 126]);
  assert.equal(table.isOn(126, { id: 0, row }), false);
  moves.callOff(first);
  assert.equal(table.isOn(126, { id: 0, row }), true);
  const second = moves.offer(row, 125);
  assert.equal(moves.take(first), false);
  assert.equal(moves.take(second), true);
  moves.callOff(second);
  assert.equal(table.isOn(125, { id: 0, row }), true);
});

test("a ticket of an earlier client in the row is worthless", () => {
  const { moves, row, table } = claimed(0);
  const stale = moves.offer(row, 1);
  moves.callOff(stale);
  table.free(row);
  assert.equal(table.claim(0), row);
  moves.offer(row, 1);
  assert.equal(moves.take(stale), false);
});

test("a pin ends an offer, and prevents later ones", () => {
  const { moves, row } = claimed(0);
  const ticket = moves.offer(row, 1);
  moves.pin(row);
  assert.equal(moves.take(ticket), false);
  assert.equal(moves.take(moves.offer(row, 1)), false);
});

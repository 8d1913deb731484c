/** A load replays a long transaction in pieces, and still applies all of it or nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../src/base/random.ts";
import { Transaction } from "../../src/commands/core/transaction.ts";
import { encodeRequests, type Request } from "../../src/testing/exchange.ts";
import { seedText, testSeed } from "../../test/support/random.ts";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

const seed = testSeed(1);
const ROUNDS = 12;

type Entry = { readonly bytes: Buffer; readonly pushes: number };

function pushesOf(random: Random, count: number): Request[] {
  // An argument may look like the end of the transaction.
  const values = ["*1\r\n$4\r\nEXEC\r\n", "v".repeat(300), "v".repeat(random.below(5000))];
  const requests = Array.from({ length: count }, () => ["RPUSH", "list", random.pick(values)]);
  if (random.chance(0.3)) random.pick(requests)[2] = "v".repeat(random.below(400_000));
  return requests;
}

function entryOf(random: Random): Entry {
  const count = random.pick([1, 5, 50, 400]);
  const end = random.pick([null, "EXEC", "EXEC", "exec", "DISCARD"]);
  const pushes = pushesOf(random, end === null ? 1 : count);
  const bytes = Buffer.from(encodeRequests(end === null ? pushes : [["MULTI"], ...pushes, [end]]));
  const note = Buffer.from(random.pick(["", "#TS:1\r\n"]));
  return { bytes: Buffer.concat([note, bytes]), pushes: end === "DISCARD" ? 0 : pushes.length };
}

/** A running server whose log had these bytes. */
function loaded(log: Uint8Array, name: string): SimServer {
  const stage = new Stage(name);
  const server = new SimServer(stage, 1, { appendonly: "yes", save: "" });
  const running = (): void => stage.until(() => (server.phase === "running" ? null : "it loads"));
  running();
  server.kill();
  server.disk.files.get("/data/appendonlydir/appendonly.aof.1.incr.aof")!.append(log);
  server.start();
  running();
  return server;
}

test(`a log that is cut anywhere yields its whole entries (${seedText(seed)})`, () => {
  const random = new Random(String(seed));
  for (let round = 0; round < ROUNDS; round++) {
    const entries = Array.from({ length: 6 }, () => entryOf(random));
    const last = entryOf(random).bytes;
    const torn = last.subarray(0, random.pick([0, random.below(last.length), last.length - 1]));
    const zeros = Buffer.alloc(torn.length > 0 && torn.length < last.length - 99 ? 50 : 0);
    const log = Buffer.concat([...entries.map(({ bytes }) => bytes), torn, zeros]);
    const wanted = entries.reduce((sum, { pushes }) => sum + pushes, 0);
    assert.equal(loaded(log, `${seed} ${round}`).ask("LLEN", "list"), String(wanted));
  }
});

const LONG: Buffer = Buffer.from(
  encodeRequests([
    ["MULTI"],
    ...new Array(2000).fill(["RPUSH", "list", "v".repeat(500)]),
    ["EXEC"],
  ]),
);

test("a long transaction is not queued, whether it is whole or torn", (t) => {
  const queued = t.mock.method(Transaction.prototype, "queue");
  assert.equal(loaded(LONG, "whole").ask("LLEN", "list"), "2000");
  assert.equal(loaded(LONG.subarray(0, -3), "torn").ask("LLEN", "list"), "0");
  assert.ok(queued.mock.callCount() > 0 && queued.mock.callCount() < 100);
});

test("damage within a long transaction stops the start", () => {
  const log = Buffer.from(LONG);
  log[log.lastIndexOf("*3")] = "?".charCodeAt(0);
  assert.throws(() => loaded(log, "damaged"), /cannot be part of a command, at offset 0/);
});

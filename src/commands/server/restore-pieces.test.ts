import assert from "node:assert/strict";
import { test } from "node:test";
import { requestBytes } from "../../protocol/request.ts";
import { COMMANDS } from "../all.ts";
import { TestStore } from "../test-store.ts";

function piecesOf(...commands: string[]): string {
  return Buffer.concat(commands.map((line) => requestBytes(line.split(" ")))).toString("latin1");
}

test("RESTORE-PIECES runs only whole commands that add to its own key, which must exist", () => {
  const t = new TestStore({ commands: COMMANDS });
  const run = (key: string, pieces: string): string => t.call("RESTORE-PIECES", key, pieces);
  t.call("RPUSH", "list", "a");
  t.call("RPUSH", "other", "a");
  const whole = piecesOf("RPUSH list b");
  const bad = ["RPUSH other b", "DEL list", "RPUSH list", "NONE list b"].map((one) =>
    piecesOf(one),
  );
  for (let length = 1; length < whole.length; length++) bad.push(whole.slice(0, length));
  for (const pieces of bad) assert.match(run("list", pieces), /Bad data format/);
  assert.match(run("gone", piecesOf("RPUSH gone a")), /no such key/);
  assert.match(run("list", piecesOf("RPUSH list b", "SADD list c", "RPUSH list d")), /WRONGTYPE/);
  assert.equal(t.call("LRANGE", "list", "0", "-1"), piecesOf("a b"));
  assert.equal(t.call("LRANGE", "other", "0", "-1"), piecesOf("a"));
  t.check();
});

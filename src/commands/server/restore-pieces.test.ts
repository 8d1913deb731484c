import assert from "node:assert/strict";
import { test } from "node:test";
import { requestBytes } from "../../protocol/request.ts";
import { COMMANDS } from "../all.ts";
import { TestStore } from "../test-store.ts";

const COPY = "{a}:migrating:zerohop:1";
const GONE = "{a}:migrating:zerohop:2";

function piecesOf(...commands: string[]): string {
  return Buffer.concat(commands.map((line) => requestBytes(line.split(" ")))).toString("latin1");
}

test("RESTORE-PIECES runs only whole commands that add to its own key, which must exist", () => {
  const t = new TestStore({ commands: COMMANDS });
  const run = (key: string, pieces: string): string => t.call("RESTORE-PIECES", key, pieces);
  t.call("RPUSH", COPY, "a");
  t.call("RPUSH", "other", "a");
  const whole = piecesOf(`RPUSH ${COPY} b`);
  const bad = ["RPUSH other b", `DEL ${COPY}`, `RPUSH ${COPY}`, `NONE ${COPY} b`].map((one) =>
    piecesOf(one),
  );
  for (let length = 1; length < whole.length; length++) bad.push(whole.slice(0, length));
  for (const pieces of bad) assert.match(run(COPY, pieces), /Bad data format/);
  assert.match(run(GONE, piecesOf(`RPUSH ${GONE} a`)), /no such key/);
  assert.match(
    run(COPY, piecesOf(`RPUSH ${COPY} b`, `SADD ${COPY} c`, `RPUSH ${COPY} d`)),
    /WRONGTYPE/,
  );
  assert.equal(t.call("LRANGE", COPY, "0", "-1"), piecesOf("a b"));
  assert.equal(t.call("LRANGE", "other", "0", "-1"), piecesOf("a"));
  assert.match(run(COPY, piecesOf(`PEXPIRE ${COPY} 0`, `RPUSH ${COPY} e`)), /no such key/);
  t.check();
});

test("RESTORE-PIECES and RESTORE-RENAME take only the copy of a moving value", () => {
  const t = new TestStore({ commands: COMMANDS });
  for (const name of ["list", "{a}:migrating:1", "a}:migrating:zerohop:1"]) {
    t.call("RPUSH", name, "a");
    assert.match(t.call("RESTORE-PIECES", name, piecesOf(`RPUSH ${name} b`)), /not the copy/);
    assert.match(t.call("RESTORE-RENAME", name, "key", "1", "0", "NX"), /not the copy/);
    assert.equal(t.call("LRANGE", name, "0", "-1"), piecesOf("a"));
  }
  t.check();
});

test("RESTORE-RENAME needs a whole copy, and replaces a key only if told to", () => {
  const t = new TestStore({ commands: COMMANDS });
  const run = (words: string): string => t.call("RESTORE-RENAME", COPY, "key", ...words.split(" "));
  assert.match(run("2 0 NX"), /no such key/);
  t.call("RPUSH", COPY, "a", "b");
  t.call("PEXPIRE", COPY, "60000");
  t.call("SET", "key", "old");
  assert.match(run("3 0 REPLACE"), /incomplete/);
  assert.match(run("2 -1 REPLACE"), /invalid expire/);
  assert.match(run("2 0 XX"), /syntax/);
  assert.match(run("2 0 NX"), /BUSYKEY/);
  assert.equal(t.call("PTTL", COPY), ":60000\r\n");
  assert.equal(run("2 0 REPLACE"), "+OK\r\n");
  assert.equal(t.call("LRANGE", "key", "0", "-1"), piecesOf("a b"));
  assert.equal(t.call("PTTL", "key"), ":-1\r\n");
  assert.equal(t.call("DBSIZE"), ":1\r\n");
  t.check();
});

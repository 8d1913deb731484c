import assert from "node:assert/strict";
import { test } from "node:test";
import type { Terminal } from "../../env/process/terminal.ts";
import { readOptions } from "./options.ts";

function read(url: string): unknown[] {
  const terminal = { words: ["-u", url], variable: () => undefined } as unknown as Terminal;
  const { db, host, isTls, password, port, socket, user } = readOptions(terminal);
  return [socket || `${host}:${port}`, db, user, password, isTls];
}

test("-u takes the URLs that the client takes", () => {
  for (const password of ["p@ss", "50%off", "a#b"])
    assert.deepEqual(read(`rediss://u:${password}@h:1/2`), ["h:1", 2, "u", password, true]);
  assert.deepEqual(read("redis://u@h?db=3&password=p"), ["h:6379", 3, "u", "p", false]);
  assert.deepEqual(read("unix:///s?db=1"), ["/s", 1, "", "", false]);
});

test("one word before the host is the password", () => {
  assert.deepEqual(read("redis://word@"), ["127.0.0.1:6379", 0, "", "word", false]);
});

test("the refusal of a URL does not show its password", () => {
  for (const url of ["http://:secret@h", "redis://:secret@h/x", "redis://:secret@h:*", "secret"])
    assert.throws(() => read(url), {
      message: "the URL is not like redis://user:password@host:port/db",
    });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseRedisUrl } from "./redis-url.ts";

const EMPTY = {
  isTls: false,
  username: "",
  password: null,
  host: "",
  port: "",
  socket: "",
  db: "",
};

test("reads each part", () => {
  for (const [text, parts] of Object.entries({
    "redis://": {},
    "h:1": { host: "h", port: "1" },
    "//h:*": { host: "h", port: "*" },
    "REDISS://u@[::1]:1/2/": { isTls: true, username: "u", host: "::1", port: "1", db: "2" },
    " redis://h:1\r\n": { host: "h", port: "1" },
    "redis://[fe80::1%eth0]:1": { host: "fe80::1%eth0", port: "1" },
    "valkey://:p%3Aw@h": { password: "p:w", host: "h" },
    "redis://h?password=p@q#x": { host: "h", query: { password: "p@q" } },
    "redis://h?db=1&password=p@q": { host: "h", query: { db: "1", password: "p@q" } },
    "unix://:p@/a@b%20c?db=1": { password: "p", socket: "/a@b c", query: { db: "1" } },
  }))
    assert.deepEqual(parseRedisUrl(text), { ...EMPTY, query: {}, ...parts }, text);
});

test("a password means the same with and without escapes", () => {
  for (const password of [
    "p@ss",
    "50%off",
    "a#b",
    "a/b?c",
    "a:b",
    "pässword",
    "a b",
    "a&password=b",
  ])
    for (const written of [password, encodeURIComponent(password)])
      assert.deepEqual(parseRedisUrl(`redis://u:${written}@h:1/2`), {
        ...EMPTY,
        ...{ username: "u", password, host: "h", port: "1", db: "2", query: {} },
      });
});

test("other schemes and malformed hosts are no URL of a server", () => {
  for (const text of ["http://h:1", "redis://h:port", "redis://a b", "redis://[h]", "unix://s"])
    assert.equal(parseRedisUrl(text), null, text);
});

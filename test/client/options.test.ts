/** The addresses and options of `ClusterClient.connect`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { settingsOf } from "../../src/client/routing/client-settings.ts";
import { ClusterClient } from "../../src/entries/client.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { startScripted } from "../support/scripted-server.ts";

function summary(...args: unknown[]): string {
  const { db, login, seeds, tls } = settingsOf(args);
  const { password, username } = login.current();
  return [seeds.join(), db, username, password, tls && JSON.stringify(tls)].join(" ").trim();
}

test("the forms of an address", () => {
  const forms: [unknown[], string][] = [
    [["redis://h"], "h:6379 0"],
    [["rediss://u:p%40@h:1/2"], "h:1 2 u p@ {}"],
    [["valkey://:a/b#c@d?e@[::1]:1/"], "::1:1 0  a/b#c@d?e"],
    [[" redis://h?db=4&password=p\n"], "h:6379 4  p"],
    [["redis://h?family=0"], "h:6379 0"],
    [["h", 1, { family: 0 }], "h:1 0"],
    [["redis://h/3", { db: 0, password: "p", tls: false }], "h:6379 3  p"],
    [["rediss://h", { tls: { ca: "c" } }], 'h:6379 0   {"ca":"c"}'],
    [["unix:///tmp/a%20b?db=1"], "/tmp/a b 1"],
    [["/tmp/s", 0], "/tmp/s 0"],
    [["unix:///job@2/s"], "/job@2/s 0"],
    [["unix://:p@q@/job@2/@s"], "/job@2/@s 0  p@q"],
    [["redis://h:1?password=p@q"], "h:1 0  p@q"],
    [["redis://u@h:1?db=1&password=p@q"], "h:1 1 u p@q"],
    [["./s", 0], "./s:0 0"],
    [["run/s", 0], "run/s:0 0"],
    [[{ path: "s" }], "./s:0 0"],
    [["h/2"], "h:6379 2"],
    [["bücher.test", 1], "bücher.test:1 0"],
    [["123456789012", 1], "123456789012:1 0"],
    [["h", 1, { seeds: new Set(["i:2"]), readFrom: false, addressMap: false }], "h:1,i:2 0"],
    [["h", 1, { seeds: [""] }], "h:1 0"],
    [["h:1"], "h:1 0"],
    [["::1", "7", { database: "5", tls: true }], "::1:7 5   {}"],
    [[7, "h"], "h:7 0"],
    [["h", 1, null], "h:1 0"],
    [["h", 1, { host: "localhost", port: 6379, keyPrefix: "", sentinels: null }], "h:1 0"],
    [["h", 1, { url: "redis://:p@h:1/2" }], "h:1 2  p"],
    [
      ["h", 1, { seeds: ["::1:2", "redis://:p@i", "3", { host: "j", port: 4 }] }],
      "h:1,::1:2,i:6379,127.0.0.1:3,j:4 0",
    ],
    [[{ socket: { host: "h", port: 1, tls: true, ca: "c" } }], 'h:1 0   {"ca":"c"}'],
    [[{ url: "rediss://h", socket: { ca: "c" } }], 'h:6379 0   {"ca":"c"}'],
    [["rediss://h", { socket: { ca: "c", family: 4 } }], 'h:6379 0   {"ca":"c"}'],
    [[{ url: "redis://h", socket: { tls: false, rejectUnauthorized: false } }], "h:6379 0"],
    [[{ socket: { port: 1, tls: true } }], "localhost:1 0   {}"],
    [[{ port: 1, db: 2 }], "127.0.0.1:1 2"],
  ];
  for (const [args, expected] of forms) assert.equal(summary(...args), expected);
  assert.equal(settingsOf(["redis://h?family=6"]).family, 6);
  assert.equal(settingsOf(["h", { readFrom: "master" }]).readFrom, "primary");
});

test("what would touch other data is refused, and no error shows the password", () => {
  const url = "redis://:secret@h:1/1";
  const refused: [unknown[], RegExp][] = [
    [[url, { keyPrefix: "a:" }], /keyPrefix is not supported/],
    [[`${url}?keyPrefix=a`], /keyPrefix is not supported/],
    [[url, { sentinels: [{}], name: "main" }], /sentinels is not supported/],
    [[url, { redisOptions: { db: 2 } }], /redisOptions is not supported/],
    [[url, { db: 2 }], /given twice/],
    [["h", 1, { db: "one" }], /db must be a number/],
    [["h", 1, { db: 1.5 }], /whole number/],
    [["i", 1, { url }], /different servers/],
    [[url, { host: "i" }], /different servers/],
    [["h", 1, { path: "/app" }], /different servers/],
    [["h", 1, { prefix: "app" }], /prefix is not supported/],
    [["h", 1, { url: "https://u:secret@i" }], /no URL like/],
    [["h:1", { path: "/tmp/s" }], /different servers/],
    [[url.replace(":", "s:"), { tls: false }], /asks for TLS/],
    [[url, { readFrom: "nearest" }], /readFrom must be/],
    [[url, { socket: { ca: "c" } }], /socket.ca needs a rediss/],
    [[url, { family: 5 }], /family must be/],
    [[url, { name: "two words" }], /name must be/],
    [["http://u:secret@h"], /no URL like/],
    [["redis://u:secret"], /no URL like/],
    [["redis://:secret@h/one"], /no URL like/],
    [["redis://:secret@h:70000"], /port must be/],
    [["h", Number.NaN], /port must be/],
    [[undefined, { password: "secret" }], /address is undefined/],
    [[""], /address is empty/],
  ];
  for (const [args, message] of refused)
    assert.throws(
      () => settingsOf(args),
      (error: Error) => message.test(error.message) && !inspect(error).includes("secret"),
      inspect(args),
    );
});

test("an unknown option is refused, wherever it is given", () => {
  const refused: [unknown[], string][] = [
    [["h", 1, { password: "p", ssl: true }], "ssl; did you mean tls?"],
    [["h", 1, { TLS: {} }], "TLS; did you mean tls?"],
    [[{ host: "h", useTLS: true }], "useTLS; did you mean tls?"],
    [["redis://:p@h?ssl=true"], "ssl; did you mean tls?"],
    [["h", 1, { pasword: "p" }], "pasword; did you mean password?"],
    [["h", 1, { lazyConnect: false }], "lazyConnect"],
    [[{ socket: { host: "h", ssl: true } }], "socket.ssl"],
    [[{ socket: { tls: false, ssl: true } }], "socket.ssl"],
  ];
  for (const [args, text] of refused)
    assert.throws(() => settingsOf(args), { name: "TypeError", message: `unknown option ${text}` });
  assert.equal(summary("h", 1, { ssl: undefined, lazyConnect: null }), "h:1 0");
});

test("a node of the kit's cluster serves as an address", async (t) => {
  const cluster = await startCluster({ replicas: 0 });
  t.after(() => cluster.stop());
  const client = await ClusterClient.connect(cluster.primaryOf("a"));
  t.after(() => client.close());
  assert.equal(await client.incr("b"), 1);
});

test("every connection uses the database, also after a reconnect", async (t) => {
  const server = await startServer({ requirepass: "secret", data: { k: "other" } });
  t.after(() => server.stop());
  const client = await ClusterClient.connect(`${server.url}/3`, { tls: false });
  t.after(() => client.close());
  await client.flushdb();
  await client.rpush("k", "a", "b", "c");
  assert.deepEqual(await client.blpop("k"), ["k", "a"]);
  assert.deepEqual(await (await client.watch("k")).multi().lpop("k").exec(), ["b"]);
  await client.callAny("CLIENT", "KILL", "SKIPME", "no").catch(() => {});
  assert.deepEqual(await client.lrange("k", 0, -1), ["c"]);
  assert.equal(server.store.get("k"), "other");
  await assert.rejects(ClusterClient.connect(server.url, { db: 99 }), /DB index is out of range/);
  const { host, port } = server;
  await assert.rejects(ClusterClient.connect(host, port), { name: "ReplyError", code: "NOAUTH" });
  await assert.rejects(ClusterClient.connect(host, port, { password: "x" }), { code: "WRONGPASS" });
});

test("a server that repeats the password does not get it into an error", async (t) => {
  const server = await startScripted(t);
  server.script = (line) => `-ERR unknown command 'AUTH', with args beginning with: '${line}'`;
  await assert.rejects(ClusterClient.connect(`redis://:secret@${server.address}`), {
    message: "ERR unknown command 'AUTH'",
  });
});

/** Upstash's REST protocol, byte by byte, on servers of the kit. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, get, type IncomingMessage, request } from "node:http";
import { connect } from "node:net";
import { after, beforeEach, test } from "node:test";
import { Redis } from "ioredis";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { REST_BODY_BYTES_MAX, REST_REFUSED_MAX } from "../../src/limits.ts";
import { ask, bearer, said, until } from "./support.ts";

const server = await startServer({ http: true });
const { url } = server.http;
const { store } = server;
beforeEach(() => server.restore());
after(() => server.stop());

async function events(path: string): Promise<{ response: IncomingMessage; text(): string }> {
  const [response] = (await once(get(url + path), "response")) as [IncomingMessage];
  let text = "";
  response.on("error", () => {}).on("data", (part) => (text += part));
  return { response, text: () => text };
}

test("a command is a JSON array, and its reply has the shape of RESP2", async () => {
  assert.equal(await said(url, ["HSET", "h", "é", "😀"]), '200 {"result":1}');
  assert.equal(await said(url, ["HGETALL", "h"]), '200 {"result":["é","😀"]}');
  assert.equal(await said(url, '["HGET","h","\\u00e9"]'), '200 {"result":"😀"}');
  assert.equal(await said(url, ["GET", "none"]), '200 {"result":null}');
  assert.match(await said(url, ["GET", "h"]), /^400 {"error":"WRONGTYPE /);
  assert.match(await said(url, ["NOPE"]), /^400 {"error":"ERR unknown command/);
});

test("arguments that are not strings, and integers in replies, lose no digit", async () => {
  const body = '[ "RPUSH", "l,]\\"", 9007199254740993 ,1.0,true, {"a": [1, "]"]}, "x", -2e3 ]';
  await ask(url, body);
  const stored = ["9007199254740993", "1.0", "true", '{"a": [1, "]"]}', "x", "-2e3"];
  assert.deepEqual(store.lrange('l,]"', 0, -1), stored);
  assert.equal(
    await said(`${url}/pipeline`, '[["SET","n",9007199254740992],["INCRBY","n",1]]'),
    '200 [{"result":"OK"},{"result":9007199254740993}]',
  );
});

test("a command may be in the path, with its last value in the body", async () => {
  assert.equal(await said(`${url}/set/a%2Fb/%FF`), '200 {"result":"OK"}');
  assert.deepEqual(store.getBuffer("a/b"), Buffer.of(255));
  await ask(`${url}/set/k?EX=100&NX`, Buffer.of(0, 254));
  assert.deepEqual([store.getBuffer("k"), store.ttl("k")], [Buffer.of(0, 254), 100]);
});

test("an empty body is the value if the path lacks one", async () => {
  store.set("k", "kept");
  assert.equal(await said(`${url}/set/k?NX`, ""), '200 {"result":null}');
  assert.equal(await said(`${url}/get/k`, ""), '200 {"result":"kept"}');
  assert.match(await said(`${url}/set/k`), /^400 .*wrong number of arguments/);
  await ask(`${url}/SET/k`, "");
  await ask(`${url}/set/other/v?EX=100`, "");
  assert.deepEqual([store.get("k"), store.get("other"), store.ttl("other")], ["", "v", 100]);
});

test("base64 covers every string except a plain OK, and RESP2 can be asked for", async () => {
  const commands = [["SET", "k", "OK"], ["MGET", "k", "none"], ["PING"], ["INCR", "k"]];
  assert.equal(
    await said(`${url}/pipeline`, commands, { headers: { "upstash-encoding": "base64" } }),
    '200 [{"result":"OK"},{"result":["T0s=",null]},{"result":"UE9ORw=="},' +
      '{"error":"ERR value is not an integer or out of range"}]',
  );
  const headers = { "upstash-response-format": "resp2" };
  assert.equal(
    await said(`${url}/pipeline`, commands.slice(0, 2), { headers }),
    "200 +OK\r\n*2\r\n$2\r\nOK\r\n$-1\r\n",
  );
});

test("a transaction runs whole or not at all", async () => {
  const run = (commands: string[][], token = ""): Promise<string> =>
    said(`${url}/multi-exec`, commands, bearer(token));
  const incr = ["INCR", "n"];
  assert.match(await run([incr, ["LPOP", "n"]]), /^200 \[{"result":1},{"error":"WRONGTYPE/);
  assert.match(await run([incr, ["GET"]]), /^400 {"error":"ERR wrong number of arguments/);
  assert.match(await run([incr, ["EXEC"], incr]), /^400 .*EXEC needs a lasting connection/);
  for (const denied of ["-multi", "-exec"]) {
    store.call("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all", denied);
    assert.match(await run([incr], "app:pw"), /^400 .*NOPERM/);
  }
  assert.equal(await said(url, ["GET", "n"]), '200 {"result":"1"}');
});

test("commands that would change the connection for later requests are refused", async () => {
  const refused = ["SELECT 1", "multi", "HELLO 3", "SUBSCRIBE c", "client REPLY off", "SYNC"];
  const commands = [...refused.map((line) => line.split(" ")), ["INCR", "n"], ["QUIT"]];
  const replies = JSON.parse((await ask(`${url}/pipeline`, commands)).text);
  assert.deepEqual(replies.splice(-2, 1), [{ result: 1 }]);
  assert.equal(replies.length, refused.length + 1);
  for (const { error } of replies) assert.match(error, /needs a lasting connection/);
});

test("a bad request gets an error that says what is wrong, and runs nothing", async () => {
  const cases: [string, unknown, RegExp][] = [
    ["", '["SET", "k"', /^400 .*not JSON/],
    ["", "", /^400 .*body is empty/],
    ["", {}, /^400 .*Not a command/],
    ["", [], /^400 .*Not a command/],
    ["", ["SET", "k", null], /^400 .*null/],
    ["", Buffer.from('["SET","k","\xff"]', "latin1"), /^400 .*not UTF-8/],
    ["/pipeline", [["SET", "k", "v"], "GET"], /^400 .*Not a command/],
    ["/multi-exec", [], /^400 .*No commands/],
    ["/pipeline", "[".repeat(2_000_000), /^413 .*values/],
    ["", `["${"[".repeat(2_000_000)}`, /^400 .*not JSON/],
  ];
  for (const [path, body, expected] of cases) assert.match(await said(url + path, body), expected);
  assert.match(await said(`${url}/flushall`, undefined, { method: "DELETE" }), /^405 /);
  assert.equal(store.dbsize(), 0);
});

test("a body over the limit is refused before it has all arrived", async () => {
  for (const headers of [{ "content-length": REST_BODY_BYTES_MAX + 1 }, {}]) {
    const asking = request(`${url}/set/k`, { method: "POST", headers }).on("error", () => {});
    asking.write(Buffer.alloc("content-length" in headers ? 1 : REST_BODY_BYTES_MAX + 1));
    const [response] = await once(asking, "response");
    assert.equal(response.statusCode, 413);
    asking.destroy();
  }
  assert.equal(store.dbsize(), 0);
});

test("a long reply arrives whole, and one over the limit is an error", async () => {
  store.set("long", "x".repeat(17 << 20));
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const [response] = await once(get(`${url}/get/long`, { agent }), "response");
  // The server notices meanwhile that the client does not read.
  await server.advance(2000);
  assert.equal(Buffer.concat(await response.toArray()).length, (17 << 20) + '{"result":""}'.length);
  const four = ["MGET", "long", "long", "long", "long"];
  assert.match(await said(url, four, { agent }), /^413 .*request ran/);
  assert.equal(await said(url, ["EXISTS", "long"]), '200 {"result":1}');
});

test("each request logs in, also on a connection that has before", async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const whoami = (token: string): Promise<string> =>
    said(url, ["ACL", "WHOAMI"], { agent, ...bearer(token) });
  store.call("ACL", "SETUSER", "a:b", "on", ">p:w", "+acl|whoami");
  assert.equal(await whoami("anything"), '200 {"result":"default"}');
  assert.match(await whoami("a:b:wrong"), /^401 .*WRONGPASS/);
  store.call("CONFIG", "SET", "requirepass", "se:cret");
  assert.match(await whoami("anything"), /^401 .*WRONGPASS/);
  assert.equal(await whoami("a:b:p:w"), '200 {"result":"a:b"}');
  assert.match(await said(url, ["GET", "k"], { agent, ...bearer("a:b:p:w") }), /^400 .*NOPERM/);
  assert.equal(await whoami("se:cret"), '200 {"result":"default"}');
  assert.match(await said(url, ["PING"], { agent }), /^401 .*NOAUTH/);
  assert.equal(await said(`${url}/ping?_token=se%3Acret`), '200 {"result":"PONG"}');
  assert.match(
    JSON.stringify(
      (store.call("ACL", "LOG") as Map<string, unknown>[]).map((entry) => entry.get("reason")),
    ),
    /auth/,
  );
  agent.destroy();
});

test("guessing tokens on one connection ends it", async () => {
  store.call("CONFIG", "SET", "requirepass", "secret");
  const socket = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => {});
  let text = "";
  socket.on("data", (part) => (text += part));
  socket.write(
    "GET /ping HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer x\r\n\r\n".repeat(500),
  );
  await once(socket, "close");
  assert.ok(text.split("401 Unauthorized").length < 100);
});

test("a web page cannot use the port", async () => {
  for (const headers of [
    { origin: "https://example.com" },
    { "sec-fetch-site": "cross-site" },
    { "user-agent": "Mozilla/5.0" },
    { host: "rebound.example.com", authorization: "Bearer any" },
  ]) {
    const answer = await ask(`${url}/set/k/v`, undefined, { headers });
    assert.equal(answer.status, 403);
    assert.equal(answer.headers["access-control-allow-origin"], undefined);
  }
  assert.equal(store.dbsize(), 0);
  store.call("CONFIG", "SET", "requirepass", "secret");
  const headers = { host: "cache.internal", authorization: "Bearer secret" };
  assert.equal(await said(url, ["PING"], { headers }), '200 {"result":"PONG"}');
});

test("a subscription is a stream of events, in which no message can pose as another", async () => {
  const stream = await events("/subscribe/news");
  assert.match(stream.response.headers["content-type"]!, /^text\/event-stream/);
  store.call("PUBLISH", "news", "one\n\ndata: message,news,forged");
  await until(() => stream.text().includes("forged"));
  assert.equal(
    stream.text(),
    "data: subscribe,news,1\n\ndata: message,news,one\ndata:\ndata:data: message,news,forged\n\n",
  );
  stream.response.destroy();
  await until(() => store.call("PUBLISH", "news", "") === 0);
  const monitor = await events("/monitor");
  await ask(url, ["GET", "watched"]);
  await until(() => /^data: "OK"\n\ndata: .* "GET" "watched"\n\n/.test(monitor.text()));
  monitor.response.destroy();
});

test("a subscriber that does not read is dropped at the output limit", async () => {
  store.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0");
  const { response } = await events("/psubscribe/*");
  response.pause();
  await until(() => store.call("PUBLISH", "news", "x".repeat(200_000)) === 0);
  assert.match(String(store.call("INFO", "stats")), /output_buffer_limit_disconnections:1/);
  response.destroy();
});

test("a request may block; one that is given up takes nothing, one that is killed is told", async () => {
  const blocked = (count: number): Promise<void> =>
    until(() => String(store.call("INFO", "clients")).includes(`blocked_clients:${count}`));
  const served = said(url, ["BLPOP", "q", 0]);
  await blocked(1);
  store.rpush("q", "a");
  assert.equal(await served, '200 {"result":["q","a"]}');
  const leaving = get(`${url}/blpop/q/0`).on("error", () => {});
  await blocked(1);
  leaving.destroy();
  await blocked(0);
  const killed = said(url, ["BLPOP", "q", 0]);
  await blocked(1);
  store.call("CLIENT", "KILL", "TYPE", "normal");
  assert.match(await killed, /^503 .*may have run/);
});

test("requests that are sent together are answered in order", async () => {
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  const line = (path: string, more = ""): string =>
    `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${more}\r\n`;
  socket.write(line("/blpop/q/0.01") + line("/incr/n") + line("/incr/n", "Connection: close\r\n"));
  const text = (await socket.toArray()).join("");
  assert.deepEqual(text.match(/(?<="result":)\w+/g), ["null", "1", "2"]);
});

test("maxmemory and maxclients apply", async () => {
  store.call("CONFIG", "SET", "maxmemory", "1");
  assert.match(await said(url, ["SET", "k", "v"]), /^400 .*OOM/);
  store.call("CONFIG", "SET", "maxclients", "1");
  // These take the places of refused connections that may wait for their request.
  const silent = Array.from({ length: REST_REFUSED_MAX }, () =>
    connect(Number(new URL(url).port), "127.0.0.1"),
  );
  await Promise.all(silent.map((socket) => once(socket, "connect")));
  const burst = Array.from({ length: 30 }, () => [
    said(url, ["PING"], { agent: false }).catch(String),
    fetch(url, { method: "POST", body: '["PING"]' }).then(
      async (response) => `${response.status} ${await response.text()}`,
      (error) => String(error.cause),
    ),
  ]);
  const answers = new Set(await Promise.all(burst.flat()));
  store.call("CONFIG", "SET", "maxclients", "1000");
  for (const socket of silent) socket.destroy();
  assert.deepEqual([...answers], ['503 {"error":"ERR max number of clients reached"}']);
});

test("Upstash's script flag is accepted over HTTP only", async (t) => {
  const script = "#!lua flags=allow-key-locking\nreturn 7";
  const sha = JSON.parse((await ask(url, ["SCRIPT", "LOAD", script])).text).result;
  assert.equal(await said(url, ["EVALSHA", sha, 0]), '200 {"result":7}');
  assert.equal(await said(url, ["EVAL", script, 0]), '200 {"result":7}');
  const redis = new Redis(server);
  t.after(() => redis.disconnect());
  await assert.rejects(redis.eval(script, 0), /Unexpected flag/);
  await assert.rejects(redis.script("LOAD", script), /Unexpected flag/);
});

test("a write survives a kill, and the server comes back on its URL", async (t) => {
  const own = await startServer({ http: true, appendonly: true, requirepass: "pw" });
  t.after(() => own.stop());
  const { token, url } = own.http;
  await ask(url, ["SET", "k", "v"], { agent: false, ...bearer(token) });
  await own.restart();
  assert.equal(await said(url, ["GET", "k"], bearer(token)), '200 {"result":"v"}');
  const plain = await startServer();
  t.after(() => plain.stop());
  assert.throws(() => plain.http, /http: true/);
});

test("in a cluster, a key of another node gets an error that names the node", async (t) => {
  const cluster = await startCluster({ http: true, primaries: 2, replicas: 0 });
  t.after(() => cluster.stop());
  const owner = cluster.primaryOf("k");
  const other = cluster.nodes.find((node) => node !== owner)!;
  const moved = new RegExp(`^400 {"error":"MOVED \\d+ 127.0.0.1:${owner.port}"}`);
  assert.match(await said(other.http.url, ["GET", "k"]), moved);
  assert.match(await said(`${other.http.url}/multi-exec`, [["GET", "k"]]), moved);
  assert.equal(await said(owner.http.url, ["GET", "k"]), '200 {"result":null}');
});

test("a quiet stream of events gets a comment now and then", async () => {
  const stream = await events("/subscribe/quiet");
  await server.advance(31_000);
  await until(() => stream.text().endsWith(":\n\n"));
  assert.match(stream.text(), /^data: subscribe,quiet,1\n\n(:\n\n)+$/);
  stream.response.destroy();
  assert.equal(await said(`${url}/subscribe/quiet`, undefined, { method: "HEAD" }), "200 ");
});

test("odd formats are refused, and a whole URL is a path", async () => {
  const as = (format: string, more = {}) => ({
    headers: { "upstash-response-format": format, ...more },
  });
  assert.match(await said(url, ["PING"], as("xml")), /^400 /);
  assert.match(await said(url, ["PING"], as("resp2", { "upstash-encoding": "base64" })), /^400 /);
  assert.equal(await said(`${url}/multi-exec`, [["PING"]], as("resp2")), '200 [{"result":"PONG"}]');
  assert.equal(await said(url, undefined, { path: `${url}/echo/a` }), '200 {"result":"a"}');
});

test("a page needs a named origin, or * and a secret", async () => {
  const origin = "http://localhost:3000";
  const tried = async (token: string, method = "POST"): Promise<unknown[]> => {
    const headers = { origin, authorization: `Bearer ${token}` };
    const answer = await ask(url, method === "POST" ? ["PING"] : undefined, { headers, method });
    return [answer.status, answer.headers["access-control-allow-origin"]];
  };
  const set = (...words: string[]): unknown => store.call("CONFIG", "SET", ...words);
  const [allowed, denied] = [
    [200, origin],
    [403, undefined],
  ];
  assert.deepEqual(await tried("", "OPTIONS"), [204, origin]);
  assert.deepEqual([await tried(server.http.token), await tried("zerohop")], [allowed, denied]);
  assert.equal(await said(url, ["PING"], bearer("zerohop")), '200 {"result":"PONG"}');
  set("http-page-token", "");
  assert.deepEqual(await tried(""), denied);
  set("http-allow-origin", `https://example.com ${origin}`, "http-page-token", server.http.token);
  assert.deepEqual(await tried("any"), allowed);
  set("http-allow-origin", "https://example.com");
  assert.deepEqual(await tried(server.http.token), denied);
  set("http-allow-origin", "*", "requirepass", "secret");
  assert.deepEqual(await tried("secret"), allowed);
  assert.deepEqual(await tried(server.http.token), [401, origin]);
  set("http-allow-origin", "");
  assert.deepEqual([await tried("secret"), await tried("", "OPTIONS")], [denied, denied]);
});

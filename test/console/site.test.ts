/**
 * The console's program without a browser: what it allows, and what it makes of each kind of
 * server.
 */
import assert from "node:assert/strict";
import { get } from "node:http";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { type Api, STATUS } from "../../src/console/picture.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { eventually } from "../client/load.ts";
import { ask, startNode } from "../cluster/nodes.ts";
import { Folder } from "../folder/support.ts";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { makeCertificate } from "../support/certificate.ts";
import { needs } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { done } from "../tool/driver.ts";
import { startConsole } from "./stage.ts";

function visitor(url: string, login = ":") {
  const send = (name: string, body: object) =>
    fetch(url + name, {
      method: "POST",
      headers: { "X-ZeroHop-Login": login },
      body: JSON.stringify(body),
    });
  const status = async (name: string, body: object = {}): Promise<number> => {
    const response = await send(name, body);
    await response.text();
    return response.status;
  };
  return {
    status,
    command: (line: string, confirmed = "") => status("command", { node: "key", line, confirmed }),
    async post<Name extends keyof Api>(name: Name, body: Api[Name][0]): Promise<Api[Name][1]> {
      const response = await send(name, body);
      if (!response.ok) assert.fail(await response.text());
      return response.json() as Promise<Api[Name][1]>;
    },
  };
}

async function single(t: TestContext) {
  const server = await startServer();
  const { url, stop } = await startConsole(server.port);
  t.after(() => Promise.all([stop(), server.stop()]));
  return { server, store: server.store!, url };
}

test("other sites get nothing, and the page is small", async (t) => {
  const { url } = await single(t);
  assert.equal(
    await new Promise((resolve) =>
      get(url, { headers: { host: "evil.example" } }, (answer) =>
        resolve(answer.resume().statusCode),
      ),
    ),
    421,
  );
  for (const method of ["POST", "OPTIONS"])
    assert.equal((await fetch(`${url}view`, { method })).status, 403);
  assert.equal((await fetch(`${url}view`)).status, 404);
  assert.match((await fetch(url)).headers.get("content-security-policy")!, /^default-src 'none'/);
  const files = await Promise.all(
    ["", "page.js", "page.css"].map(async (name) => (await fetch(url + name)).text()),
  );
  assert.ok(gzipSync(files.join("")).length < 90_000);
});

test("a page that has seen a round gets the next one", async (t) => {
  const { post } = visitor((await single(t)).url);
  const { round } = await post("view", {});
  assert.ok((await post("view", { after: round })).round > round);
});

test("read-only is the program's rule, not the page's", async (t) => {
  const { server, store, url } = await single(t);
  const { command, status } = visitor(url);
  const confirmed = `127.0.0.1:${server.port}`;
  for (const line of [
    "set k v",
    "getex k ex 1",
    "FLUSHALL",
    "config set maxmemory 1",
    "eval_ro x 0",
    "publish a b",
    "keys *",
    "shutdown",
    "client kill type normal",
    "slowlog reset",
    "debug help",
  ]) {
    assert.equal(await command(line, confirmed), 403, line);
  }
  for (const line of ["monitor", "blpop k 0", "nonsense", "config nonsense", "get 'k"])
    assert.equal(await command(line), 400, line);
  for (const line of ["get k", "info", "config get port", "module list"])
    assert.equal(await command(line), 200, line);
  assert.equal(await status("run", { words: ["fix", ""], confirmed }), 403);
  assert.equal(await status("plan", { words: ["add", "", "127.0.0.1:1"] }), 400);
  assert.equal(await status("command", { node: "127.0.0.1:1", line: "ping" }), 404);
  assert.equal(store.dbsize(), 0);
});

test("it has the visitor's rights: a new password counts at once, and a panel names its rule", async (t) => {
  const { store, url } = await single(t);
  store.set("k", "v");
  assert.equal(await visitor(url).status("view"), 200);
  store.call("ACL", "SETUSER", "ada", "on", ">pw", "+info");
  store.call("CONFIG", "SET", "requirepass", "other");
  for (const login of [":", "ada:no"]) assert.equal(await visitor(url, login).status("view"), 401);
  const { nodes, keys, missing } = await visitor(url, "ada:pw").post("view", {});
  assert.deepEqual(
    [nodes[0]!.keys, keys.biggest, missing.keys],
    [1, [], "This needs the ACL rule +scan."],
  );
});

test("keys and values of every type come page by page", async (t) => {
  const { store, url } = await single(t);
  for (let i = 0; i < 700; i++) {
    for (const line of [
      `hset t:h ${i} v`,
      `sadd t:s m${i}`,
      `zadd t:z 1 ${i}`,
      `rpush t:l ${i}`,
      "xadd t:x * f v",
    ])
      store.call(...(line.split(" ") as [string]));
  }
  store.set(Buffer.from([255]), Buffer.from([0, 97]));
  const { post } = visitor(url);
  const { keys } = await post("keys", { pattern: "*", cursor: "0" });
  assert.equal(keys.length, 6);
  for (const { node, id, name } of keys) {
    const rows: string[] = [];
    for (let cursor: string | null = "0"; cursor !== null;) {
      const page: Api["value"][1] = await post("value", { node, id, cursor });
      assert.ok(page.rows.length < 700, name);
      rows.push(...page.rows.map(String));
      cursor = page.next;
    }
    if (name === "\\xff") assert.deepEqual(rows, ["\\x00a"]);
    else assert.equal(new Set(rows).size, 700, name);
  }
});

test("an edit keeps expiries, and needs the right to write and the value that was seen", async (t) => {
  const { server, store, url: readOnly } = await single(t);
  const { url, stop } = await startConsole(server.port, "--allow-writes");
  t.after(stop);
  const { post, status } = visitor(url);
  for (const line of ["set s 1 ex 900", "hset h f 1", "hexpire h 900 fields 1 f", "rpush l 1"])
    store.call(...(line.split(" ") as [string]));
  store.call("zadd", "z", 1, "m");
  const { keys } = await post("keys", { pattern: "*", cursor: "0" });
  for (const { node, id } of keys) {
    const [part] = (await post("value", { node, id, cursor: "0" })).parts;
    const edit = { node, id, kind: "edit", part, old: "1", text: "2" };
    assert.equal(await visitor(readOnly).status("change", edit), 403);
    assert.equal(await status("change", edit), 200);
    assert.equal(await status("change", { ...edit, text: "3" }), STATUS.refused);
    assert.equal((await post("value", { node, id, cursor: "0" })).rows[0]!.at(-1), "2");
  }
  assert.equal(keys.length, 4);
  assert.ok(Number(store.call("ttl", "s")) > 0);
  assert.ok(Number(store.call("httl", "h", "fields", 1, "f")) > 0);
  const { node, id } = keys.find(({ name }) => name === "s")!;
  assert.equal(await status("change", { node, id, kind: "expire", seconds: "0" }), 400);
  await post("change", { node, id, kind: "expire", seconds: "" });
  assert.equal(store.call("ttl", "s"), -1);
  store.set("s", Buffer.from([255]));
  assert.deepEqual((await post("value", { node, id, cursor: "0" })).parts, [null]);
});

test("a primary is found from its replica", async (t) => {
  const { store, url } = await single(t);
  const primary = await startServer();
  t.after(() => primary.stop());
  store.call("REPLICAOF", "127.0.0.1", primary.port);
  await eventually(
    async () =>
      (await visitor(url).post("view", {})).nodes.map(({ state }) => state).join("; ") ===
      "primary; replica, in sync",
  );
});

test("the admin port serves it as admin-console says, with the hot keys of shard owners", async () => {
  const server = await startZeroHop({ "admin-port": "auto", threads: 2, "shard-owners": 2 });
  const { post, command, status } = visitor(`http://${server.listeners.get("admin")}/console/`);
  const client = await server.connect();
  for (let i = 0; i < 1000; i++) await client.call("GET", i % 3 === 0 ? "foo" : `cold:${i}`);
  for (let i = 0; i < 300; i++) await client.call("TYPE", "watched");
  const { kind, keys, findings, name } = await post("view", {});
  assert.deepEqual([kind, findings], ["ZeroHop · 2 shard owners", []]);
  assert.deepEqual(
    keys.hottest.map((line) => [line.name, line.hue]),
    [["foo", 1]],
  );
  assert.equal(await command("set foo 1"), 403);
  await ask(server, "CONFIG SET admin-console write");
  await eventually(async () => (await command("set foo 1")) === 200);
  assert.equal(await ask(server, "GET foo"), "1");
  assert.deepEqual([await command("flushall"), await command("flushall", name)], [428, 200]);
  await ask(server, "CONFIG SET admin-console no");
  await eventually(async () => (await status("view")) === 404);
  await server.stop();
});

test("behind a unix socket without a password it shows figures but no keys", async () => {
  const folder = temporaryFolder();
  const server = await startZeroHop({
    port: 0,
    unixsocket: `${folder}/s`,
    "admin-port": "auto",
    threads: 1,
  });
  await ask(server, "SET hidden-name v");
  for (const login of [":", "default:anything"]) {
    const { post, command, status } = visitor(
      `http://${server.listeners.get("admin")}/console/`,
      login,
    );
    const picture = await post("view", {});
    assert.equal(picture.nodes[0]!.keys, 1);
    assert.doesNotMatch(JSON.stringify(picture), /hidden-name/);
    assert.deepEqual([await command("get hidden-name"), await status("keys")], [403, 403]);
  }
  await server.stop();
  removeFolder(folder);
});

/** Makes, lists, edits, renames and deletes a key by the requests of the page. */
async function workOn(url: string, login: string, name: string): Promise<void> {
  const { post } = visitor(url, login);
  const key = await post("create", { database: 0, name, type: "string", part: "", text: "old" });
  const list = async (pattern: string): Promise<string[]> => {
    const { keys } = await post("keys", { pattern, cursor: "0" });
    return keys.map((each) => each.name);
  };
  for (const pattern of [name, `${name}*`]) assert.deepEqual(await list(pattern), [name]);
  await post("change", { ...key, kind: "edit", part: "", old: "old", text: "new" });
  assert.deepEqual((await post("value", { ...key, cursor: "0" })).rows, [["new"]]);
  await post("change", { ...key, kind: "rename", name: `${name}2` });
  const confirmed = (await post("view", {})).name;
  assert.equal((await post("delete", { pattern: `${name}2`, cursor: "0", confirmed })).count, 1);
  assert.deepEqual(await list(`${name}*`), []);
}

test("it works over TLS, by itself and on the admin port", needs("openssl"), async (t) => {
  const [folder, port] = [temporaryFolder(), await freePort()];
  const certificate = makeCertificate(folder);
  const server = await startZeroHop({
    ...{ port: 0, threads: 1 },
    ...{ ...certificate, "tls-port": port, "tls-auth-clients": "no" },
    ...{ "admin-port": "auto", "admin-console": "write" },
  });
  const trusted = certificate["tls-ca-cert-file"];
  const { url, stop } = await startConsole(port, "--tls", "--ca", trusted, "--allow-writes");
  t.after(() => Promise.all([stop(), server.stop()]).then(() => removeFolder(folder)));
  await workOn(url, ":", "key");
  await workOn(`http://${server.listeners.get("admin")}/console/`, ":", "key");
});

test("a visitor without a login polls on open connections, and fails no AUTH", async (t) => {
  const { store, url } = await single(t);
  const { status } = visitor(url);
  const stat = (name: string) => RegExp(`${name}:(\\d+)`).exec(String(store.call("INFO")))![1];
  await visitor(url).post("view", { after: (await visitor(url).post("view", {})).round });
  const before = stat("total_connections_received");
  for (let n = 0; n < 5; n++) assert.equal(await status("view"), 200);
  assert.equal(stat("total_connections_received"), before);
  store.call("CONFIG", "SET", "requirepass", "secret");
  for (let n = 0; n < 2; n++) assert.equal(await status("view"), STATUS.login);
  assert.equal(stat("acl_access_denied_auth"), "0");
});

test("a certificate's login fails no AUTH, and ends with its user", needs("openssl"), async (t) => {
  const [folder, port] = [temporaryFolder(), await freePort()];
  const files = makeCertificate(folder);
  const server = await startZeroHop({
    ...{ ...files, threads: 1 },
    ...{ "tls-port": port, "tls-auth-clients-user": "CN" },
  });
  const client = await server.connect();
  await client.call(..."ACL SETUSER a on ~* +@all".split(" "));
  await client.call("CONFIG", "SET", "requirepass", "secret");
  const [cert, key] = [files["tls-cert-file"], files["tls-key-file"]];
  const { url, stop } = await startConsole(
    port,
    "--tls",
    "--ca",
    cert,
    "--cert",
    cert,
    "--key",
    key,
  );
  t.after(() => Promise.all([stop(), server.end("SIGKILL")]).then(() => removeFolder(folder)));
  const { status } = visitor(url);
  for (let n = 0; n < 4; n++) assert.equal(await status("view"), 200);
  assert.match(String((await client.call("INFO", "stats")).raw), /acl_access_denied_auth:0\b/);
  await client.call("ACL", "SETUSER", "a", "off");
  assert.equal(await status("view"), STATUS.login);
});

test("help keeps its indents, and another status shows its leading space", async (t) => {
  const { server } = await single(t);
  const { url, stop } = await startConsole(server.port, "--allow-writes");
  t.after(stop);
  const confirmed = `127.0.0.1:${server.port}`;
  const reply = async (line: string): Promise<string> =>
    (await visitor(url).post("command", { node: "key", line, confirmed }))[0]!.text;
  assert.match(await reply("OBJECT HELP"), /\) {5}\w/);
  assert.match(await reply(`EVAL "return {{ok=' a'}}" 0`), /\\x20a/);
});

test("an element with a twin is changed unless an equal one may have taken its index", async (t) => {
  const { server, store } = await single(t);
  const { url, stop } = await startConsole(server.port, "--allow-writes");
  t.after(stop);
  const { post, status } = visitor(url);
  const place = { id: btoa("l"), node: "" };
  for (const [elements, lines, expected] of [
    ["a b a", "RPUSH l z", 200],
    ["a a a", "LPOP l", STATUS.refused],
    ["a a a", "LPUSH l a", STATUS.refused],
    ["a b", "LPUSH l a", STATUS.refused],
    ["a b a", "LPUSH l b a", STATUS.refused],
    ["a a b", "LREM l 1 a", STATUS.refused],
    ["a b a c", "LPOP l 2,RPUSH l a d", STATUS.refused],
  ] as const) {
    store.call("DEL", "l");
    store.rpush("l", ...(elements.split(" ") as [string]));
    const { handles, parts } = await post("value", { ...place, cursor: "0" });
    const row = { ...place, reference: handles![0]!.reference };
    for (const line of lines.split(",")) store.call(...(line.split(" ") as [string]));
    assert.deepEqual((await post("row", row)).row, ["0", "a"]);
    const edit = { ...row, kind: "edit", part: parts[0], old: "a", text: "x" };
    assert.equal(await status("change", edit), expected, `${elements}: ${lines}`);
    assert.equal(await status("change", { ...row, kind: "remove-row" }), STATUS.refused);
  }
});

test("a plan that waits holds no connection, and can still be started", async (t) => {
  const cluster = await startCluster({ replicas: 0, clusterNodeTimeout: 60_000 });
  const [source, target] = [cluster.primaryOf("{b}"), cluster.primaryOf("{a}")];
  const { url, stop } = await startConsole(source.port, "--allow-writes");
  t.after(() => Promise.all([stop(), cluster.stop()]));
  const { post } = visitor(url);
  const { name, round } = await post("view", {});
  await post("view", { after: round });
  const count = () => String(source.store!.call("CLIENT", "LIST")).split("zerohop-console").length;
  const before = count();
  const words = ["reshard", "", "--to", `127.0.0.1:${target.port}`, "--slots", "3300"];
  const { id } = await post("plan", { words });
  for (let n = 0; n < 3; n++) await post("plan", { words });
  await eventually(() => count() <= before);
  await post("run", { id, confirmed: name });
  await eventually(async () => /Reshard to \S+ done/.test(JSON.stringify(await post("view", {}))));
});

test("behind a unix socket with a password it works on keys", async (t) => {
  const folder = temporaryFolder();
  const server = await startZeroHop({
    ...{ port: 0, unixsocket: `${folder}/s`, threads: 1 },
    ...{ "admin-port": "auto", "admin-console": "write" },
  });
  t.after(() => server.stop().then(() => removeFolder(folder)));
  await ask(server, "CONFIG SET requirepass secret");
  const url = `http://${server.listeners.get("admin")}/console/`;
  assert.equal(await visitor(url).status("view"), STATUS.login);
  await workOn(url, ":secret", "key");
});

test("with a folder's token it works on keys", async (t) => {
  const folder = new Folder(t);
  await folder.ensure();
  const { stop, token, url } = await startConsole("--dir", folder.dir, "--allow-writes");
  try {
    await workOn(url, `:${token}`, "key");
  } finally {
    stop();
  }
});

test("on a quorum with scopes it works on every writer's keys, also without one member", async (t) => {
  const members = await startTrio(t, { scopes: "a:=a,b:=b,c:=c" });
  for (const member of members) await writerFirst([member], `${member.id}:probe`);
  const [primary, other, lost] = await writerFirst(members);
  const { url, stop } = await startConsole(lost.port, "--allow-writes");
  t.after(stop);
  for (const name of ["a:key", "b:key", "c:key", "key"]) await workOn(url, ":", name);
  await lost.kill();
  await eventually(async () => {
    const { findings } = await visitor(url).post("view", {});
    return findings.some(({ what }) => what === `${lost.id} does not answer.`);
  });
  for (const { id } of [primary, other]) await workOn(url, ":", `${id}:key`);
});

test("a quorum that has lost its primary does not seem to have no keys", async (t) => {
  const [primary, other, last] = await writerFirst(await startTrio(t));
  await primary.say("SET k v");
  await last.untilSays("GET k", "v");
  await other.kill();
  await primary.kill();
  const { url, stop } = await startConsole(last.port);
  t.after(stop);
  const { post, status } = visitor(url);
  assert.ok((await post("view", {})).silent.includes(primary.id));
  assert.equal(await status("count", { pattern: "*", cursor: "0" }), STATUS.failed);
});

test("an index on a live primary stays listed while one that spans the cluster is not served", async (t) => {
  const cluster = await startCluster({ replicas: 0, clusterNodeTimeout: 60_000 });
  const [live, dead] = [cluster.primaryOf("{b}"), cluster.primaryOf("{a}")];
  const client = await RespClient.connect({ host: "127.0.0.1", port: live.port });
  await client.call("FT.CREATE", "all", "SCHEMA", "t", "TEXT");
  await client.call("FT.CREATE", "{b}own", "PREFIX", 1, "{b}", "SCHEMA", "t", "TEXT");
  client.close();
  await dead.kill();
  const { url, stop } = await startConsole(live.port);
  t.after(() => Promise.all([stop(), cluster.stop()]));
  const { indexes, missing } = await visitor(url).post("view", {});
  assert.deepEqual(
    indexes.map(({ name }) => name),
    ["{b}own"],
  );
  assert.match(missing.indexes!, /CLUSTERDOWN/);
});

test(
  "it finds the big key of a redis-server cluster, which counts nothing by slot",
  needs("redis-server"),
  async (t) => {
    const [a, b] = [await startNode("theirs"), await startNode("theirs")];
    const { url, stop } = await startConsole(a.port);
    t.after(() => Promise.all([stop(), a.stop(), b.stop()]));
    await done(`create ${a.port} ${b.port}`);
    await ask(b, "SETRANGE foo 9000000 x");
    const { findings, keys, missing } = await visitor(url).post("view", {});
    assert.match(findings[0]!.why, /^The key foo puts [\d.]+ MB into slot 12182/);
    assert.equal(keys.biggest[0]!.what, "string, 9,000,001 bytes");
    assert.deepEqual(Object.keys(missing), ["hottest"]);
  },
);

test("a quorum with scopes is named so, and a copied key is listed once", async (t) => {
  const members = await startTrio(t, { scopes: "bill:=a" });
  await members[0].untilSays("SET bill:1 x", "+OK");
  for (const member of members) await member.untilSays("GET bill:1", "x");
  const { url, stop } = await startConsole(members[0].port);
  t.after(stop);
  const { post } = visitor(url);
  await until("the key is sampled", async () => (await post("view", {})).keys.biggest.length > 0);
  const { kind, keys } = await post("view", {});
  assert.equal(kind, "ZeroHop · a quorum of 3");
  assert.equal(keys.biggest.length, 1);
  for (const pattern of ["*", "bill:1"])
    assert.equal((await post("keys", { pattern, cursor: "0" })).keys.length, 1);
});

test("deleting by pattern does not pass over keys that are moving, or on a primary that is down", async (t) => {
  const cluster = await startCluster({ replicas: 0, clusterNodeTimeout: 60_000 });
  const [source, target] = [cluster.primaryOf("{b}"), cluster.primaryOf("{a}")];
  const { url, stop } = await startConsole(source.port);
  t.after(() => Promise.all([stop(), cluster.stop()]));
  const count = () => visitor(url).status("count", { pattern: "*", cursor: "0" });
  assert.equal(await count(), 200);
  const slot = String(source.store!.call("CLUSTER", "KEYSLOT", "{b}"));
  const id = String(source.store!.call("CLUSTER", "MYID"));
  const client = await RespClient.connect({ host: "127.0.0.1", port: target.port });
  await client.pipeline([
    ["CLUSTER", "SETSLOT", slot, "IMPORTING", id],
    ["ASKING"],
    ["SET", "{b}", 1],
  ]);
  client.close();
  assert.equal(await count(), STATUS.refused);
  await target.kill();
  await eventually(
    async () => !(await visitor(url).post("view", {})).nodes.every(({ isUp }) => isUp),
  );
  assert.equal(await count(), STATUS.failed);
});

/** The HTTP ports of a server process: threads, both I/O paths, TLS, addresses and the end. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Agent } from "node:https";
import { test } from "node:test";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { makeCertificate } from "../support/certificate.ts";
import { needs } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { said, until } from "./support.ts";

const OPTIONS = { "http-port": "auto", bind: "127.0.0.1", threads: 2 };
const urlOf = (server: Server): string => `http://${server.listeners.get("http")}`;

for (const io of ["fast", "portable"]) {
  const launch = { environment: io === "portable" ? { ZEROHOP_IO: io } : {} };

  test(`on the ${io} path, requests are served and a shutdown answers one that waits`, async () => {
    const server = await startZeroHop({ ...OPTIONS, appendonly: "yes" }, launch);
    const url = urlOf(server);
    await Promise.all(Array.from({ length: 20 }, () => said(url, ["INCR", "n"])));
    assert.equal(await said(url, ["GET", "n"]), '200 {"result":"20"}');
    const waiting = said(url, ["BLPOP", "q", 0]);
    await until(async () => (await said(url, ["INFO"])).includes("blocked_clients:1"));
    await server.stop();
    assert.match(await waiting, /^503 /);
  });

  test(`on the ${io} path, http-tls-port checks certificates`, needs("openssl"), async (t) => {
    const folder = temporaryFolder();
    t.after(() => removeFolder(folder));
    const tls = makeCertificate(folder);
    const server = await startZeroHop(
      { ...OPTIONS, ...tls, "http-tls-port": await freePort() },
      launch,
    );
    const url = `https://${server.listeners.get("https")}`;
    const ca = readFileSync(tls["tls-cert-file"]);
    const ping = (agent: Agent): Promise<string> => said(url, ["PING"], { agent });
    assert.equal(
      await ping(new Agent({ ca, cert: ca, key: readFileSync(tls["tls-key-file"]) })),
      '200 {"result":"PONG"}',
    );
    await assert.rejects(ping(new Agent({ ca })));
    await server.stop();
  });
}

test("the port is off by default", async () => {
  const server = await startZeroHop({ threads: 1 });
  assert.equal(server.listeners.has("http"), false);
  await server.stop();
});

test("a replica serves reads, and names its primary for a write", async () => {
  const primary = await startZeroHop({ threads: 1 });
  const replica = await startZeroHop({ ...OPTIONS, replicaof: ["127.0.0.1", primary.port] });
  const redirect = `400 {"error":"REDIRECT 127.0.0.1:${primary.port}"}`;
  assert.equal(await said(urlOf(replica), ["SET", "k", "v"]), redirect);
  await until(async () => (await said(urlOf(replica), ["GET", "k"])) === '200 {"result":null}');
  await replica.stop();
  await primary.stop();
});

test("the port follows a change of bind", { skip: process.platform !== "linux" }, async () => {
  const server = await startZeroHop(OPTIONS);
  const url = urlOf(server);
  assert.equal(await said(url, ["CONFIG", "SET", "bind", "127.0.0.2"]), '200 {"result":"OK"}');
  await assert.rejects(said(url, ["PING"], { agent: false }), /ECONNREFUSED/);
  assert.equal(await said(url.replace("0.1:", "0.2:"), ["PING"]), '200 {"result":"PONG"}');
  await server.stop();
});

for (const [mode, options, keys] of [
  ["a quorum", {}, ["k"]],
  ["a quorum with scopes", { scopes: "a:=a,b:=b" }, ["k", "a:k", "b:k"]],
] as const) {
  test(`in ${mode}, one member takes a write, and the others name it`, async (t) => {
    const trio = await startTrio(t, { ...OPTIONS, ...options, threads: 1 });
    for (const key of keys) {
      const [writer, ...others] = await writerFirst(trio, key);
      assert.equal(await said(urlOf(writer.server), ["DEL", key]), '200 {"result":0}');
      for (const { server } of others) {
        const named = new RegExp(`^400 .*${writer.address}"}`);
        await until(async () => named.test(await said(urlOf(server), ["DEL", key])));
      }
    }
  });
}

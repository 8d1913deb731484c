import assert from "node:assert/strict";
import { test } from "node:test";
import { TestServer } from "../../server/test-server.ts";

const OK = "+OK\r\n";
const pair = (name: string, value: string): string =>
  `*1\r\n*2\r\n+${name}\r\n$${value.length}\r\n${value}\r\n`;

test("GET has RediSearch's names, values and shapes", () => {
  const client = new TestServer().connect();
  for (const [name, value] of [
    ["TIMEOUT", "500"],
    ["MINPREFIX", "1"],
    ["NOGC", "false"],
    ["_FREE_RESOURCE_ON_THREAD", "true"],
    ["DEFAULT_SCORER", "BM25STD"],
    ["MAXSEARCHRESULTS", "1000000"],
    ["MAXAGGREGATERESULTS", "unlimited"],
  ] as const) {
    assert.equal(client.say(`FT.CONFIG GET ${name.toLowerCase()}`), pair(name, value));
    assert.ok(client.say("FT.CONFIG GET *").includes(pair(name, value).slice(4)), name);
  }
  assert.equal(client.say("FT.CONFIG GET EXTLOAD"), "*1\r\n*2\r\n+EXTLOAD\r\n$-1\r\n");
  for (const unknown of ["nosuch", "MAX*", "search-timeout", "NUM_THREADS"])
    assert.equal(client.say(`FT.CONFIG GET ${unknown}`), "*0\r\n");
  client.say("HELLO 3");
  assert.equal(client.say("FT.CONFIG GET TIMEOUT"), "%1\r\n+TIMEOUT\r\n$3\r\n500\r\n");
  assert.equal(client.say("FT.CONFIG GET nosuch"), "%0\r\n");
});

test("an option and its directive are one value", () => {
  const server = new TestServer();
  const [client, other] = [server.connect(), server.connect()];
  for (const [option, value, directive, text] of [
    ["MAXEXPANSIONS", "300", "search-max-prefix-expansions", "300"],
    ["ENABLE_UNSTABLE_FEATURES", "TRUE", "search-enable-unstable-features", "yes"],
    ["ON_TIMEOUT", "FAIL", "search-on-timeout", "fail"],
  ] as const) {
    assert.equal(client.say(`FT.CONFIG SET ${option} ${value}`), OK);
    assert.ok(other.say(`CONFIG GET ${directive}`).endsWith(`\r\n${text}\r\n`), option);
  }
  client.say("CONFIG SET search-max-search-results -1");
  assert.equal(other.say("FT.CONFIG GET MAXSEARCHRESULTS"), pair("MAXSEARCHRESULTS", "unlimited"));
});

test("DEFAULT_DIALECT decides how a query is read", () => {
  const client = new TestServer().connect();
  client.say("FT.CREATE i SCHEMA t TEXT u TEXT");
  client.say("HSET d t red u fox");
  const count = (...more: string[]): string =>
    client.call("FT.SEARCH", "i", "@t:red fox", "LIMIT", "0", "0", ...more);
  assert.notEqual(count(), count("DIALECT", "2"));
  assert.equal(client.say("FT.CONFIG SET DEFAULT_DIALECT 2"), OK);
  assert.equal(count(), count("DIALECT", "2"));
});

test("SET refuses what CONFIG SET refuses, and changes nothing then", () => {
  const client = new TestServer().connect();
  const before = client.say("FT.CONFIG GET *");
  assert.equal(client.say("FT.CONFIG SET nosuch 1"), "-Invalid option\r\n");
  assert.match(client.say("FT.CONFIG SET MINSTEMLEN 2"), /^-ERR .*'2' is not supported yet/);
  assert.match(client.say("FT.CONFIG SET DEFAULT_DIALECT 5"), /^-ERR .*between 1 and 4/);
  assert.match(client.say("FT.CONFIG SET TIMEOUT soon"), /^-ERR .*integer/);
  assert.equal(client.say("FT.CONFIG SET MINSTEMLEN 4"), OK);
  client.say("ACL SETUSER u on nopass ~* +@all -@admin");
  assert.equal(client.say("FT.CONFIG GET *"), before);
  client.say("AUTH u any");
  assert.match(client.say("FT.CONFIG SET TIMEOUT 1"), /^-NOPERM/);
});

/** `runScript`, `snapshot` and the option `data` of the embedded store. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type OpenOptions, open, type Store } from "../../src/entries/index.ts";
import { startServer } from "../../src/entries/testing.ts";
import { everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";

function opened(t: TestContext, options: OpenOptions = {}): Store {
  const store = open({ enableDebugCommand: true, memoryChunk: "64mb", ...options });
  t.after(() => store.close());
  return store;
}

test("a script gets its keys and arguments, on the database of its view", (t) => {
  const store = opened(t);
  const script = "return {redis.call('INCRBY', KEYS[1], ARGV[1]), ARGV[2]}";
  assert.deepEqual(store.db(1).runScript(script, ["n"], [5, "é"]), [5, "é"]);
  assert.deepEqual([store.get("n"), store.db(1).get("n")], [null, "5"]);
  assert.equal(store.runScript("return nil"), null);
  assert.throws(() => store.runScript("return redis.error_reply('MINE no')"), { code: "MINE" });
  assert.throws(() => store.runScript("return 1", "key" as never), TypeError);
});

test("a snapshot makes an equal store that is independent, and a server of the kit", async (t) => {
  const store = opened(t);
  for (const [name, ...words] of everyType("typed:", 300, 20)) store.call(String(name), ...words);
  store.set("long", Buffer.from(Array.from({ length: 3 << 20 }, (_, n) => Math.imul(n, n) >> 9)));
  store.db(5).set("timed", "v", { EX: 1000 });
  const library = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)";
  store.call("FUNCTION", "LOAD", library);
  const [data, digest] = [store.snapshot(), store.call("DEBUG", "DIGEST")];
  store.set("later", "v");
  const copy = opened(t, { data });
  assert.equal(copy.call("DEBUG", "DIGEST"), digest);
  assert.equal(copy.db(5).pexpiretime("timed"), store.db(5).pexpiretime("timed"));
  assert.equal(copy.call("FCALL", "seven", 0), 7);
  const server = await startServer({ data });
  t.after(() => server.stop());
  assert.equal(server.store.dbsize(), copy.dbsize());
});

test("data that is damaged or does not fit is refused, and leaves dir as it was", async (t) => {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  const store = opened(t);
  store.set("k", "v");
  store.db(5).set("k", "v");
  const data = store.snapshot();
  const files = { dir, appendonly: true };
  const damaged = Buffer.concat([data.subarray(0, -1), Buffer.of(data.at(-1)! ^ 1)]);
  for (const options of [
    { data: damaged },
    { data: data.subarray(0, -12) },
    { data: "text" as never },
    { data, databases: 2 },
  ])
    assert.throws(() => open({ ...files, ...options }), /^StoreError: OPTION data: /);
  await open({ ...files, data }).close();
  assert.throws(() => open({ ...files, data }), /dir holds keys already/);
  const reopened = open(files);
  assert.equal(reopened.db(5).get("k"), "v");
  await reopened.close();
  assert.throws(() => reopened.snapshot(), { code: "CLOSED" });
});

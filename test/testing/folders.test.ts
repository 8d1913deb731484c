/** One folder of files has one node, however the nodes were started. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { open } from "../../src/entries/index.ts";
import { startServer } from "../../src/entries/testing.ts";
import { executable } from "../support/build.ts";
import { runProgram } from "../support/servers.ts";

test("a kit server's append-only file is refused to a kit server, a store and a process", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "zerohop-folders-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const options = { dir, appendonly: true };
  const first = await startServer(options);
  try {
    first.store!.set("k", "v");
    await assert.rejects(
      startServer(options).then((second) => second.stop()),
      { code: "DATA", message: /already used/ },
    );
    assert.throws(() => open(options), { code: "DATA", message: /in use/ });
    const words = [await executable(), "--dir", dir, "--appendonly", "yes", "--port", "auto"];
    assert.match((await runProgram(process.execPath, words)).stderr, /already used/);
    await first.restart();
    assert.equal(first.store!.get("k"), "v");
  } finally {
    await first.stop();
  }

  const store = open(options);
  await assert.rejects(
    startServer(options).then((second) => second.stop()),
    { code: "DATA" },
  );
  assert.equal(store.get("k"), "v");
  await store.close();
});

for (const appendfsync of ["everysec", "always"] as const) {
  test(`with appendfsync ${appendfsync}, a kill keeps every write made through the store`, async (t) => {
    const server = await startServer({ appendonly: true, appendfsync });
    t.after(() => server.stop());
    for (let round = 1; round <= 3; round++) {
      if (round === 1) server.store!.flushall();
      assert.equal(server.store!.incr("n"), round);
      assert.deepEqual(server.store!.multi().rpush("list", "x").exec(), [round]);
      await server.kill();
      await server.restart();
      assert.equal(server.store!.get("n"), String(round));
      assert.equal(server.store!.llen("list"), round);
    }
  });
}

/** What a server says while it loads, and when it cannot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unsupportedIn } from "../../src/replication/unsupported.ts";
import { fieldOf } from "../../src/testing/exchange.ts";
import { unlinked } from "../nodes/checks.ts";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

/** INFO in each instant of a start in which it says that the server is loading. */
function infosOfStart(stage: Stage, server: SimServer): ((name: string) => string)[] {
  const infos: ((name: string) => string)[] = [];
  while (server.phase === "loading") {
    const info = server.askWithin(0, ["INFO", "persistence"]);
    if (fieldOf(info, "loading") === "1") infos.push((name) => fieldOf(info, `loading_${name}`));
    stage.time.run(0.5);
  }
  return infos;
}

test("INFO shows the progress of a replay, and promises no wait for an empty log", () => {
  const stage = new Stage("loading");
  const server = new SimServer(stage, 1, { appendonly: "yes" }, 1);
  const waits = infosOfStart(stage, server).map((field) => field("eta_seconds"));
  assert.deepEqual([...new Set(waits)], ["0"]);
  for (let n = 0; n < 40; n++) server.ask("SET", n, "x".repeat(50_000));
  server.kill();
  server.start();
  const infos = infosOfStart(stage, server).filter((field) => Number(field("loaded_bytes")) > 0);
  const shares = infos.map((field) => Number(field("loaded_perc")));
  assert.ok(new Set(shares).size > 3 && shares.every((n, i) => n >= (shares[i - 1] ?? 0)));
  assert.ok(shares.at(-1)! > 50 && shares.at(-1)! <= 100, String(shares));
  for (const field of infos) {
    assert.ok(Number(field("total_bytes")) > 2_000_000);
    assert.match(field("eta_seconds"), /^\d+$/);
  }
});

test("a sound value above a limit is refused by that limit, for which a replica backs off", () => {
  const stage = new Stage("limit");
  const server = new SimServer(stage, 1, { rdbchecksum: "no" }, 1);
  stage.until(() => unlinked([server]));
  server.ask("TDIGEST.CREATE", "t", "COMPRESSION", 100_000);
  server.ask("SAVE");
  server.kill();
  // The compression, and the number of centroids that follows from it.
  const file = Buffer.from(server.disk.files.get("/data/dump.rdb")!.bytes.buffer);
  const double = Buffer.from(Float64Array.of(100_000).buffer);
  file.writeDoubleLE(100_001, file.indexOf(double));
  file.writeUInt32BE(600_016, file.indexOf(Buffer.from("000927ca", "hex")));
  server.start();
  const limit = "a value above the limit of 100000 for the compression of a t-digest";
  assert.throws(
    () => stage.time.run(1000),
    ({ message }) => message.includes(`${limit}: "t"`) && unsupportedIn(message) === limit,
  );
});

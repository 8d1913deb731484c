import assert from "node:assert/strict";
import { test } from "node:test";
import { AppendFile } from "../../src/journal/append-file.ts";
import { LogFiles } from "../../src/journal/log-files.ts";
import { firstFailure, testSeeds } from "./seeds.ts";

testSeeds("journal", 920, { writes: 15, "power cut": 0.5, "full disk": 0.1, repairs: 0.01 });

test("planted: a reply that does not wait for the disk", (t) => {
  t.mock.method(AppendFile.prototype, "whenSynced", (done: (error: null) => void) => done(null));
  assert.match(firstFailure("journal"), /is lost|has changed the data/);
});

test("planted: a rewrite whose new part is not in the manifest", (t) => {
  t.mock.method(LogFiles.prototype, "addPart", (_part: unknown, done: (error: null) => void) =>
    done(null),
  );
  assert.match(firstFailure("journal"), /is lost/);
});

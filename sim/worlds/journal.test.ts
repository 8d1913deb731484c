import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { AppendFile } from "../../src/journal/append-file.ts";
import { Journal } from "../../src/journal/journal.ts";
import { JournalWriter } from "../../src/journal/journal-writer.ts";
import { LogFiles } from "../../src/journal/log-files.ts";
import { RingWriter } from "../../src/journal/ring.ts";
import { firstFailure, testSeeds } from "./seeds.ts";

testSeeds("journal", 920, { writes: 15, "power cut": 0.5, "full disk": 0.1, repairs: 0.01 });

test("planted: a reply that does not wait for the disk", (t) => {
  t.mock.getter(Journal.prototype as unknown as { needsSync: boolean }, "needsSync", () => false);
  assert.match(firstFailure("journal"), /is lost/);
});

test("planted: a shutdown that does not wait for the disk", (t) => {
  t.mock.method(AppendFile.prototype, "whenSynced", (done: (error: null) => void) => done(null));
  assert.match(firstFailure("journal"), /is lost|has changed the data/);
});

test("planted: a rewrite whose new part is not in the manifest", (t) => {
  t.mock.method(LogFiles.prototype, "addPart", (_part: unknown, done: (error: null) => void) =>
    done(null),
  );
  assert.match(firstFailure("journal"), /is lost/);
});

/** Replaces a method for one test. A mock would keep a record of every call. */
function plant(t: TestContext, prototype: object, name: string, method: unknown): void {
  const own = Object.getOwnPropertyDescriptor(prototype, name)!;
  Object.defineProperty(prototype, name, { ...own, value: method });
  t.after(() => Object.defineProperty(prototype, name, own));
}

test("planted: a reply that does not wait for the file", (t) => {
  plant(t, RingWriter.prototype, "isCommitted", () => true);
  assert.match(firstFailure("journal"), /is lost/);
});

test("planted: an expiry that is logged in front of its transaction", (t) => {
  const { open } = JournalWriter.prototype;
  plant(t, JournalWriter.prototype, "open", function (this: JournalWriter) {
    Object.assign(Reflect.get(this, "host"), { holds: () => false });
    open.call(this);
  });
  assert.match(firstFailure("replication", { from: 111 }), /differ|lack data|propagation-error/);
});

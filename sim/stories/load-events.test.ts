/** A start causes only the key events that it causes in Redis: those of the replayed commands. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

const COMMON = { "notify-keyspace-events": "KAn", "refuse-conflicting-files": "yes", save: "" };

for (const [appendonly, events] of Object.entries({ yes: ["logged new", "logged set"], no: [] })) {
  test(`with appendonly ${appendonly}, a snapshot and a comparison cause no event`, () => {
    const stage = new Stage("load events");
    const server = new SimServer(stage, 1, { ...COMMON, appendonly: "yes" }, 1);
    const until = (pattern: RegExp): void =>
      stage.until(() => (pattern.test(String(server.ask("INFO"))) ? null : String(pattern)));
    until(/\nloading:0/);
    server.ask("SET", "based", 1);
    server.ask("BGREWRITEAOF");
    until(/aof_rewrites:2/);
    server.ask("SET", "logged", 1);
    assert.equal(server.ask("SAVE"), "OK");
    server.kill();
    server.directives = { ...COMMON, appendonly };
    server.start();
    const line = server.open(0);
    line.send([["PSUBSCRIBE", "*"]]);
    until(/\nloading:0/);
    const heard = (line.values as string[][]).slice(1).map((push) => push.slice(2).join(" "));
    assert.deepEqual(
      heard.map((text) => text.replace("__keyspace@0__:", "")),
      events,
    );
    assert.equal(/Comparing the snapshot/.test(String(stage.events)), appendonly === "no");
    assert.equal(server.ask("DBSIZE"), "2");
  });
}

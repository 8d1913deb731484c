import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandInfo } from "./command-info.ts";
import { treeOf } from "./reply-reader.ts";

/** A command that declares its first argument as its only key, as Redis 6 lists it. */
function entryOf([name, ...flags]: readonly string[]): string {
  const marks = flags.map((flag) => `+${flag}\r\n`).join("");
  return `*7\r\n+${name}\r\n:-2\r\n*${flags.length}\r\n${marks}:1\r\n:1\r\n:1\r\n*0\r\n`;
}

test("a command whose server declares only some of its keys may touch any", () => {
  const entries = [
    ["get", "readonly"],
    ["json.mget", "readonly"],
    ["georadius", "write", "movablekeys"],
  ].map(entryOf);
  const commands = new CommandInfo(treeOf(Buffer.from(`*3\r\n${entries.join("")}`), 0));
  const requests = [
    ["GET", "a"],
    ["JSON.MGET", "a", "b", "$"],
    ["GEORADIUS", "a", 1, 1, 5, "km", "STORE", "b"],
  ];
  assert.deepEqual(
    requests.map((words) => commands.touchedBy([words])),
    [["a"], null, null],
  );
});

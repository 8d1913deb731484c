import assert from "node:assert/strict";
import { test } from "node:test";
import { parseRoster, type Roster } from "./roster.ts";

function parse(changes: Record<string, string>): ReturnType<typeof parseRoster> {
  const all: Record<string, string> = {
    "quorum-node-id": "a",
    "quorum-peers": "a@db.local:6379, b@[::1]:7000@7001",
    scopes: "",
    "scope-follow": "all",
    ...changes,
  };
  return parseRoster({ text: (name) => all[name]! });
}

test("members have their quorum ports, and groups have one order however they are listed", () => {
  const { members, groups } = parse({ scopes: "y:=b , app:x: = a | b" }) as Roster;
  assert.deepEqual(members, [
    { id: "a", host: "db.local", port: 6379, quorumPort: 6579 },
    { id: "b", host: "::1", port: 7000, quorumPort: 7001 },
  ]);
  assert.deepEqual(groups, [
    { prefix: "", writer: "", fallback: "" },
    { prefix: "app:x:", writer: "a", fallback: "b" },
    { prefix: "y:", writer: "b", fallback: "" },
  ]);
});

test("every mistake is refused by name", () => {
  const many = (entry: (i: number) => string): string =>
    Array.from({ length: 65 }, (_, i) => entry(i + 1)).join();
  for (const [name, text, problem] of [
    ["quorum-peers", "a@h", "'a@h' is not <id>@<host>:<port>[@<quorum port>]"],
    ["quorum-peers", "a@h:65500", "port 65700 of 'a' is not between 1 and 65535"],
    ["quorum-peers", "a@h:1,a@h:2", "'a' is listed twice"],
    ["quorum-peers", "a@h:1,b@h:1", "'a' and 'b' have the same address"],
    ["quorum-peers", many((i) => `m${i}@h:${i}`), "more than 32 members"],
    ["quorum-node-id", "z", "'z' is not in quorum-peers"],
    ["scopes", "x y=a", "'x y=a' is not <prefix>=<writer>[|<fallback>]"],
    ["scopes", "x:=|b", "'x:' has no writer"],
    ["scopes", "x:=a|a", "'x:' has 'a' as writer and as fallback"],
    ["scopes", "x:=a|z", "'x:' names 'z', which is not in quorum-peers"],
    ["scopes", "x:=a,x:=b", "'x:' is listed twice"],
    ["scopes", "x:y:=a,w=a,x:=b", "'x:' and 'x:y:' overlap"],
    ["scopes", many((i) => `${i}:=a`), "more than 64 scopes"],
    ["scope-follow", "a,z", "'z' is not in quorum-peers"],
  ] as const) {
    assert.equal(parse({ [name]: text }), `${name}: ${problem}`);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { isDataError } from "../../protocol/data-errors.ts";
import { COMMANDS } from "../all.ts";
import { bulk, integer, NIL, OK, TestStore } from "../test-store.ts";

const t = new TestStore({ commands: COMMANDS, shards: 4 });

for (const bytes of [10, BIG_STRING_BYTES - 1, BIG_STRING_BYTES, 3 * BIG_STRING_BYTES]) {
  test(`a document of ${bytes} bytes is a key like any other`, () => {
    const text = `["${"x".repeat(bytes - 4)}"]`;
    assert.equal(t.call("JSON.SET", "a", "$", text), OK);
    t.calls("PEXPIRE a 100", "JSON.ARRAPPEND a $ 1", "COPY a b", "JSON.ARRPOP b", "RENAME b c");
    const payload = t
      .call("DUMP", "c")
      .replace(/^.*\r\n/, "")
      .slice(0, -2);
    assert.equal(t.call("RESTORE", "d", "100", payload), OK);
    assert.deepEqual(t.calls("JSON.GET c", "JSON.GET d $", "PTTL c", "TYPE d"), [
      bulk(text),
      bulk(`[${text}]`),
      integer(100),
      "+ReJSON-RL\r\n",
    ]);
    const [a, c, d] = ["a", "c", "d"].map((key) => t.call("DEBUG", "DIGEST-VALUE", key));
    assert.ok(a !== c && c === d);
    assert.ok(Number(t.call("MEMORY", "USAGE", "d").slice(1)) > bytes);
    assert.match(t.call("GET", "a"), /^-WRONGTYPE/);
    t.call("SET", "a", "string");
    assert.match(t.call("SCAN", "0", "COUNT", "99999", "TYPE", "ReJSON-RL"), /\n\*2\r/);
    t.check();
    t.advance(101);
    assert.deepEqual(t.calls("JSON.GET c", "DEL a d"), [NIL, integer(1)]);
    t.check();
  });
}

test("a request beyond a limit gets an error and changes nothing", () => {
  const text = `{"deep":${"[".repeat(100)}${"]".repeat(100)},"l":[${Array(1000).fill(0)}],"s":"a"}`;
  t.call("JSON.SET", "k", "$", text);
  for (const [error, name, ...rest] of [
    [/too many steps/, "GET", `$.deep${"..[?@".repeat(20)}${"]".repeat(20)}`],
    [/more than \d+ matches/, "DEL", `$.deep${"[0,0,0,0]".repeat(50)}`],
    [/text would be longer/, "SET", "$.l[*]", `"${"x".repeat(70_000)}"`],
    [/path is longer/, "GET", ".a".repeat(40_000)],
    [/nested too deeply/, "GET", `$[?${"(".repeat(30_000)}`],
    [/too complex/, "DEL", '$[?(@=~"((a{999}){999}){999}")]'],
    [/recursion limit/, "SET", "$", "[".repeat(60_000)],
    [/out of bounds/, "ARRINSERT", "$.*", "5", "1"],
  ] as const) {
    assert.match(t.call(`JSON.${name}`, "k", ...rest), error);
    assert.equal(t.call("JSON.GET", "k"), bulk(text));
  }
});

test("a replay may skip a write that does not fit the data, but not an invalid one", () => {
  t.calls('JSON.SET k $ {"l":[2]}', "SET string x");
  const misfits = [
    "SET string $ 1",
    "SET none .a 1",
    "SET k ..a 1",
    "CLEAR none",
    "TOGGLE k .l",
    "ARRINSERT k .l 5 1",
  ];
  for (const line of [...misfits, "SET k $ x"])
    assert.equal(
      isDataError(t.calls(`JSON.${line}`)[0]!.slice(1, -2)),
      misfits.includes(line),
      line,
    );
});

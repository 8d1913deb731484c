/** Stories of MIGRATE between ZeroHop nodes, which joins strings, and the pieces of a value. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { unlinked } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";

const TAG = "{b}";
const SLOT = slotOf(TAG);
const LARGE = `${TAG}large`;

/** A cluster in which `fill` has written to a slot that is now migrating. */
function moving(fill: (source: SimServer) => void) {
  const stage = new Stage("joined keys");
  const directives = { "cluster-enabled": "yes", "enable-debug-command": "yes" };
  const servers = [1, 2, 3, 4, 5, 6].map((n) => new SimServer(stage, n, directives));
  found(stage, servers);
  stage.until(() => unlinked(servers) ?? discord(servers));
  const [source, dest, , , replica] = servers as [SimServer, ...SimServer[]];
  fill(source);
  const digest = source.ask("DEBUG", "DIGEST");
  dest!.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", String(source.ask("CLUSTER", "MYID")));
  source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", String(dest!.ask("CLUSTER", "MYID")));
  const migrate = (...words: string[]) => ["MIGRATE", dest!.host, PORT, "", 0, 5000, ...words];
  const assertArrived = (): void => {
    stage.time.run(200);
    assert.equal(source.ask("DBSIZE"), "0");
    for (const node of [dest!, replica!]) assert.equal(node.ask("DEBUG", "DIGEST"), digest);
  };
  return { assertArrived, dest: dest!, migrate, replica: replica!, source, stage };
}

function asking(server: SimServer, ...words: (string | number)[]) {
  server.ask("ASKING");
  return server.ask(...words);
}

function calls(server: SimServer, command: string): number {
  const stats = String(server.ask("INFO", "commandstats"));
  return Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(stats)?.[1] ?? 0);
}

const STRINGS = Array.from({ length: 600 }, (_, n) => `${TAG}${n}`);

function fillStrings(source: SimServer): void {
  const values = ["", "7", "-9223372036854775808", "x".repeat(900)];
  source.ask("MSET", ...STRINGS.flatMap((key, n) => [key, values[n % values.length]!]));
  source.ask("PEXPIRE", STRINGS[1]!, 60_000);
}

test("short strings go in a few commands with their TTLs, and other keys one by one", () => {
  const { assertArrived, dest, migrate, source } = moving((node) => {
    fillStrings(node);
    node.ask("SET", `${TAG}long`, "x".repeat(2000));
    node.ask("SADD", `${TAG}set`, "member");
  });
  const keys = STRINGS.toSpliced(300, 0, `${TAG}long`, `${TAG}missing`, STRINGS[0]!, `${TAG}set`);
  assert.equal(source.ask(...migrate("KEYS", ...keys)), "OK");
  assertArrived();
  assert.ok(Math.abs(Number(asking(dest, "PTTL", STRINGS[1]!)) - 60_000) < 2000);
  assert.equal(calls(dest, "restore-asking"), 2);
  assert.ok(calls(dest, "restore-strings") < 10);
});

test("a string in the way stays on both nodes, and the others move, until REPLACE", () => {
  const { assertArrived, dest, migrate, source } = moving(fillStrings);
  const busy = STRINGS[50]!;
  asking(dest, "SET", busy, "other");
  const reply = String(source.ask(...migrate("KEYS", ...STRINGS)));
  assert.match(reply, /^-ERR Target instance replied with error: BUSYKEY/);
  assert.deepEqual(source.ask("KEYS", "*"), [busy]);
  assert.equal(asking(dest, "GET", busy), "other");
  assert.equal(source.ask(...migrate("REPLACE", "KEYS", ...STRINGS)), "OK");
  assertArrived();
});

test("strings stay, and take writes again, if the target does not answer", () => {
  const { dest, migrate, source, stage } = moving(fillStrings);
  const line = source.open(0);
  dest.pause();
  line.send([migrate("KEYS", ...STRINGS)]);
  stage.time.run(6000);
  assert.match(String(line.values), /^-IOERR/);
  assert.equal(source.ask("DBSIZE"), String(STRINGS.length));
  assert.equal(source.ask("SET", STRINGS[0]!, "new"), "OK");
});

/** Some fields are too long for a piece of the usual size, and one for a RESTORE-PIECES. */
function fillHash(source: SimServer): void {
  const fields = Array.from({ length: 6000 }, (_, n) => [`field${n}`, n % 2 ? n : `value${n}`]);
  source.ask("HSET", LARGE, ...fields.flat());
  for (const bytes of [2000, 70_000, 1_100_000])
    source.ask("HSET", LARGE, bytes, "x".repeat(bytes));
}

test("a large value goes by RESTORE-PIECES, whatever the length of its elements", () => {
  const { assertArrived, dest, migrate, source } = moving(fillHash);
  assert.equal(source.ask(...migrate("KEYS", LARGE)), "OK");
  assertArrived();
  assert.equal(calls(dest, "restore-asking"), 0);
  assert.ok(calls(dest, "restore-pieces") > 1);
});

test("a long stream goes by RESTORE-PIECES, with its groups and counters", () => {
  const { assertArrived, dest, migrate, source } = moving((node) => {
    const fill = "for n = 1, 5000 do redis.call('XADD', KEYS[1], n, 'f' .. n % 3, n) end";
    node.ask("EVAL", fill, 1, LARGE);
    node.ask("XGROUP", "CREATE", LARGE, "group", 0);
    node.ask("XREADGROUP", "GROUP", "group", "reader", "COUNT", 3, "STREAMS", LARGE, ">");
    node.ask("XDEL", LARGE, 2, 5000);
  });
  const info = source.ask("XINFO", "STREAM", LARGE, "FULL");
  assert.equal(source.ask(...migrate("KEYS", LARGE)), "OK");
  assertArrived();
  assert.deepEqual(asking(dest, "XINFO", "STREAM", LARGE, "FULL"), info);
  assert.equal(calls(dest, "restore-asking"), 0);
  assert.ok(calls(dest, "restore-pieces") > 1);
});

test("a sorted set keeps every score and the longest members", () => {
  const scores = ["-inf", "inf", "-0", "1e300", "5e-324", "0.1", "-123456.789", "9007199254740993"];
  const { assertArrived, dest, migrate, source } = moving((node) => {
    const member = (n: number) => `${n}:`.padEnd(n % 500 === 0 ? 2000 : 0, "x");
    const pairs = Array.from({ length: 6000 }, (_, n) => [scores[n % 16] ?? n / 7, member(n)]);
    node.ask("ZADD", LARGE, ...pairs.flat());
  });
  const all = ["ZRANGE", LARGE, 0, -1, "WITHSCORES"] as const;
  const members = source.ask(...all);
  assert.equal(source.ask(...migrate("KEYS", LARGE)), "OK");
  assertArrived();
  assert.deepEqual(asking(dest, ...all), members);
  assert.equal(calls(dest, "restore-asking"), 0);
});

test("a target's user needs none of the commands that only ZeroHop has", () => {
  const { assertArrived, dest, migrate, source } = moving((node) => {
    fillStrings(node);
    fillHash(node);
  });
  const rules = ["~*", "+@all", "-restore-strings", "-restore-pieces", "-restore-rename"];
  dest.ask("ACL", "SETUSER", "mover", "on", ">secret", ...rules);
  assert.equal(source.ask(...migrate("AUTH2", "mover", "secret", "KEYS", ...STRINGS, LARGE)), "OK");
  assertArrived();
  assert.equal(calls(dest, "restore-asking"), STRINGS.length);
});

for (const isReplacing of [false, true]) {
  test(`a large value ${isReplacing ? "replaces a key" : "arrives"} with the events of a RESTORE`, () => {
    const { assertArrived, dest, migrate, replica, source, stage } = moving((node) => {
      fillHash(node);
      if (isReplacing) node.ask("PEXPIRE", LARGE, 600_000);
    });
    if (isReplacing) asking(dest, "SET", LARGE, "old");
    stage.time.run(200);
    const listeners = [dest, replica].map((node) => {
      node.ask("CONFIG", "SET", "notify-keyspace-events", "EAnoc");
      const line = node.open(0);
      line.send([["PSUBSCRIBE", "__keyevent@0__:*"]]);
      return line;
    });
    stage.time.run(200);
    assert.equal(source.ask(...migrate(...(isReplacing ? ["REPLACE"] : []), "KEYS", LARGE)), "OK");
    assertArrived();
    assert.equal(calls(dest, "restore-asking"), 0);
    const ms = Number(asking(dest, "PTTL", LARGE));
    assert.ok(isReplacing ? ms > 590_000 && ms <= 600_000 : ms === -1, `the TTL is ${ms}`);
    const events = ["new", "restore", ...(isReplacing ? ["overwritten", "type_changed"] : [])];
    for (const { values } of listeners)
      assert.deepEqual(
        values.slice(1).map((message) => (message as string[]).slice(2)),
        events.map((event) => [`__keyevent@0__:${event}`, LARGE]),
      );
  });
}

for (const denied of ["-restore", "-restore-asking"]) {
  test(`a user with ${denied} may use none of the commands that stand in for it`, () => {
    const { dest, stage } = moving(() => {});
    dest.ask("ACL", "SETUSER", "mover", "on", ">secret", "~*", "+@all", denied);
    const line = dest.open(0);
    line.send([
      ["AUTH", "mover", "secret"],
      ["RESTORE-STRINGS", "NX", LARGE, 0, "value"],
      ["RESTORE-PIECES", LARGE, ""],
      ["RESTORE-RENAME", LARGE, LARGE, 1, 0, "NX"],
    ]);
    stage.time.run(200);
    const codes = line.values.map((value) => String(value).split(" ")[0]);
    assert.deepEqual(codes, ["OK", "-NOPERM", "-NOPERM", "-NOPERM"]);
  });
}

test("a copy that vanishes between two pieces does not come back, and the value goes whole", () => {
  const { assertArrived, dest, migrate, source, stage } = moving(fillHash);
  const line = source.open(0);
  line.send([migrate("KEYS", LARGE)]);
  const count = () => dest.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT);
  for (let n = 0; n < 1000 && count() === "0"; n++) stage.time.run(0.1);
  source.pause();
  const [copy] = dest.ask("KEYS", "*:migrating:*") as string[];
  assert.equal(asking(dest, "DEL", copy!), "1");
  source.resume();
  stage.time.run(2000);
  assert.deepEqual(line.values, ["OK"]);
  assertArrived();
  assert.equal(calls(dest, "restore-asking"), 1);
});

for (const [login, code] of [
  [[], "NOAUTH"],
  [["AUTH", "wrong"], "WRONGPASS"],
] as const) {
  test(`MIGRATE tells of ${code}, although the target hangs up at a RESTORE-STRINGS`, () => {
    const { dest, migrate, source } = moving(fillStrings);
    dest.ask("CONFIG", "SET", "requirepass", "secret");
    const reply = String(source.ask(...migrate(...login, "KEYS", ...STRINGS)));
    assert.match(reply, new RegExp(`^-ERR Target instance replied with error: ${code}`));
    assert.equal(source.ask("DBSIZE"), String(STRINGS.length));
    assert.equal(source.ask(...migrate("AUTH", "secret", "KEYS", ...STRINGS)), "OK");
    assert.equal(source.ask("DBSIZE"), "0");
  });
}

/** After all members of a quorum have crashed, snapshots of any age come back. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { type Directives, PORT, type SimServer } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { quorum } from "./members.ts";
import { assertAwaited, logged, SHORT_TIMEOUT_MS } from "./stopping.ts";

const SNAPSHOTS = { appendonly: "no", save: "3600 1" };

type Members = ReturnType<typeof quorum>;

/** All members have a snapshot with "old". */
function saved(directives: Directives = {}): Members {
  const members = quorum({ ...SNAPSHOTS, ...directives });
  for (const server of members.servers) assert.equal(server.ask("SAVE"), "OK");
  return members;
}

function writeFor({ stage, writer }: Members, timeouts: number): void {
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  for (let n = 0; n < 4 * timeouts; n++) {
    writer().ask("INCR", "{b}count");
    stage.time.run(SHORT_TIMEOUT_MS / 4);
  }
}

/** All crash, and only the others start again. */
function restartWithout({ servers }: Members, missing: SimServer): void {
  for (const server of servers) server.kill();
  for (const server of servers) if (server !== missing) server.start();
}

for (const scopes of ["", "{b}=n1|n2"]) {
  test(`old snapshots wait for the ${scopes ? "scope's owner" : "primary"}, and say why`, (t) => {
    expectMark(t, "a member with old files saves the floor");
    const members = saved({ scopes });
    writeFor(members, 12);
    members.primary.ask("SAVE");
    restartWithout(members, members.primary);
    assertAwaited(members);
    assert.notDeepEqual(logged(members.stage, /snapshot or AOF that is too old; .*: n1\./), []);
  });
}

test("they wait for the last primary, and not for the one before", () => {
  const members = saved();
  const { primary, replica, stage, writer } = members;
  writeFor(members, 12);
  assert.equal(primary.ask("FAILOVER", "TO", replica.host, PORT), "OK");
  stage.time.run(SHORT_TIMEOUT_MS);
  assert.equal(writer(), replica);
  replica.ask("SAVE");
  restartWithout(members, replica);
  assertAwaited({ ...members, primary: replica });
});

test("once the primary is back, the best files win, however old", () => {
  const members = saved();
  writeFor(members, 1);
  members.sibling.ask("SAVE");
  writeFor(members, 12);
  restartWithout(members, members.primary);
  members.stage.time.run(3 * SHORT_TIMEOUT_MS);
  members.primary.start();
  assert.equal(members.writer().ask("GET", "{b}count"), "4");
});

test("a forced election ends the wait", () => {
  const members = saved();
  const { primary, replica, servers, stage, writer } = members;
  writeFor(members, 12);
  restartWithout(members, primary);
  stage.time.run(4 * SHORT_TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}").length, 0);
  assert.equal(replica.ask("FAILOVER", "TO", replica.host, PORT, "FORCE", "TIMEOUT", 1000), "OK");
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("nobody waits for a primary that has turned its persistence off", () => {
  const members = saved();
  writeFor(members, 12);
  members.primary.ask("CONFIG", "SET", "save", "");
  members.stage.time.run(SHORT_TIMEOUT_MS);
  restartWithout(members, members.primary);
  assert.equal(members.writer().ask("GET", "{b}"), "old");
});

test("recent snapshots do not wait", () => {
  const members = saved();
  writeFor(members, 12);
  for (const server of members.servers) server.ask("BGSAVE");
  writeFor(members, 5);
  restartWithout(members, members.primary);
  assert.equal(members.writer().ask("GET", "{b}"), "new");
});

test("nor do old ones that lack no write", () => {
  const members = saved();
  members.stage.time.run(15 * SHORT_TIMEOUT_MS);
  restartWithout(members, members.primary);
  assert.equal(members.writer().ask("GET", "{b}"), "old");
});

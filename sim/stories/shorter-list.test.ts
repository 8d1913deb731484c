/** All members of a quorum stop in turn under writes, and some start with another list. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { metaText, metaValues } from "../../src/topology/meta-text.ts";
import { unlinked, writersOf } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES, peersOf } from "../worlds/quorum.ts";
import { expectMark } from "./expect-mark.ts";
import { stop } from "./stopping.ts";

/** Of the five, n1 and n2 lack the write of "new". */
function stoppedFive(directives: Directives = {}) {
  const stage = new Stage("shorter list");
  const all = { ...DIRECTIVES, ...directives, "quorum-peers": peersOf([1, 2, 3, 4, 5]) };
  const servers = [1, 2, 3, 4, 5].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1),
  );
  const writer = (): SimServer => {
    stage.until(() => (writersOf(servers, "k").length > 0 ? null : "nobody writes"));
    return writersOf(servers, "k")[0]!;
  };
  stage.until(() => (writer().ask("SET", "k", "old") === "OK" ? unlinked(servers) : "no write"));
  stage.time.run(300);
  for (const server of servers.slice(0, 2)) stop(stage, server, "FAILOVER");
  stage.until(() => (writer().ask("SET", "k", "new") === "OK" ? null : "no write"));
  stage.time.run(300);
  for (const server of servers.slice(2)) stop(stage, server);
  const start = (list: readonly number[], ...numbers: number[]): void => {
    for (const server of numbers.map((n) => servers[n - 1]!)) {
      server.directives = { ...server.directives, "quorum-peers": peersOf(list) };
      server.start();
    }
  };
  return { servers, stage, start, writer };
}

const VARIANTS: Record<string, Directives> = {
  "a quorum": {},
  "a scope": { scopes: "k=n1|n3" },
  "min-sync-replicas": { "min-sync-replicas": 1 },
};

for (const [name, directives] of Object.entries(VARIANTS)) {
  test(`the first election of a shorter list waits for all members: ${name}`, (t) => {
    expectMark(t, "the first election of a shorter list waits for all members");
    const { servers, stage, start, writer } = stoppedFive(directives);
    start([1, 2, 3], 1, 2);
    stage.time.run(5000);
    assert.equal(writersOf(servers, "k").length, 0);
    assert.match(String(servers[0]!.ask("INFO", "quorum")), /become shorter.*: n3\. .*FORCE/);
    start([1, 2, 3], 3);
    stage.until(() => (writer().ask("GET", "k") === "new" ? null : "the write is lost"));
  });
}

test("the wait outlasts a restart, and ends with the first election", () => {
  const { servers, stage, start, writer } = stoppedFive();
  for (let round = 0; round < 2; round++) {
    start([1, 2, 3], 1, 2);
    stage.time.run(3000);
    assert.equal(writersOf(servers, "k").length, 0);
    for (const server of servers.slice(0, 2)) stop(stage, server);
  }
  start([1, 2, 3], 1, 2, 3);
  writer();
  stage.until(() => unlinked(servers.slice(0, 3)));
  for (const server of servers.slice(0, 3)) stop(stage, server);
  start([1, 2, 3], 1, 2);
  assert.equal(writer().ask("GET", "k"), "new");
});

test("an operator can force the first election of a shorter list", () => {
  const { servers, stage, start, writer } = stoppedFive();
  start([1, 2, 3], 1, 2);
  stage.time.run(3000);
  const second = servers[1]!;
  assert.equal(second.ask("FAILOVER", "TO", second.host, PORT, "FORCE", "TIMEOUT", 1000), "OK");
  assert.equal(writer().ask("GET", "k"), "old");
});

test("a list in which a member is replaced needs only a majority", () => {
  const { start, writer } = stoppedFive();
  start([1, 2, 3, 4, 6], 1, 2, 3);
  assert.equal(writer().ask("GET", "k"), "new");
});

test("files without a list count as unchanged", () => {
  const { servers, start, writer } = stoppedFive();
  for (const { disk } of servers) {
    const file = disk.files.get("/data/elect.meta")!;
    const values = [...metaValues(String(file.bytes))] as [string, string][];
    const text = metaText(
      values.map(([key, json]) => [
        key,
        JSON.stringify({ ...JSON.parse(json), members: undefined }),
      ]),
    );
    file.truncate(0);
    file.append(Buffer.from(text));
  }
  start([1, 2, 3], 2, 3);
  assert.equal(writer().ask("GET", "k"), "new");
});

/** Stories of followers of a scope that end while a new copy replaces their old one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CopyFile } from "../../src/replication/groups/copy-file.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";

const KEYS = 3000;
const LOGGED: Directives = { appendonly: "yes", appendfsync: "everysec", save: "" };
const SAVED: Directives = { appendonly: "no", save: "900 1" };

type Story = { readonly stage: Stage; readonly owner: SimServer; readonly followers: SimServer[] };

function copiesOf({ disk }: SimServer): string[] {
  return [...disk.files.keys()].filter((path) => path.includes(".copy"));
}

/** Both followers have all keys but `x:new` in their files, and are down. */
function begin(files: Directives): Story {
  const stage = new Stage("scope copies");
  const all = { ...QUORUM, scopes: "x:=n1|n2", ...files };
  const member = (n: number): SimServer =>
    new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1);
  const [owner, ...followers] = [member(1), member(2), member(3)];
  stage.time.run(2500);
  const pairs = Array.from({ length: KEYS }, (_, n) => [`x:${n}`, "v".repeat(100)]);
  owner.ask("SELECT", 1);
  assert.equal(owner.ask("SET", "x:other", 1), "OK");
  owner.ask("SELECT", 0);
  assert.equal(owner.ask("MSET", ...pairs.flat()), "OK");
  assert.equal(owner.ask("WAIT", 2, 0), "2");
  stage.time.run(1500);
  for (const one of followers) one.ask("SAVE");
  for (const one of followers) one.kill();
  assert.equal(owner.ask("SET", "x:new", 1), "OK");
  return { stage, owner, followers };
}

/** Starts the followers, and ends each when it has only some of the keys. */
function interrupt({ followers, stage }: Story, end: (one: SimServer) => void, group = 1): void {
  const left = new Set(followers);
  for (const one of followers) one.start();
  for (let steps = 0; left.size > 0; steps++) {
    assert(steps < 500_000, "no copy has begun");
    stage.time.run(0.02);
    for (const one of left) {
      if (!one.node!.servers[0]!.context.replication.tornGroups.includes(group)) continue;
      if (!(Number(one.askWithin(0, ["DBSIZE"])) < KEYS / 2)) continue;
      left.delete(one);
      end(one);
    }
  }
  stage.time.run(100);
}

function loseOwner({ owner }: Story): void {
  owner.kill();
  owner.disk.erase(() => true);
}

function assertCopies({ followers, owner, stage }: Story): void {
  const all = [owner, ...followers];
  for (const one of all) if (one.phase === "down") one.start();
  stage.time.run(10_000);
  for (const one of all) {
    assert.equal(one.ask("DBSIZE"), String(KEYS + 1));
    one.ask("SELECT", 1);
    assert.equal(one.ask("GET", "x:other"), "1");
    assert.deepEqual(copiesOf(one), []);
  }
}

function assertWhole(story: Story): void {
  assertCopies(story);
  assert.equal(story.owner.ask("SET", "x:later", 1), "OK");
}

function saveAndKill(one: SimServer): void {
  one.node!.servers[0]!.context.services.persistence.flushed();
  one.kill();
}

/** The power fails just after the system has written the log out. */
function cutPower(one: SimServer): void {
  for (const [path, file] of one.disk.files) if (path.endsWith(".aof")) file.synced = file.size;
  one.cutPower();
}

const kill = (one: SimServer): void => one.kill();

for (const [how, files, end] of [
  ["are killed", LOGGED, kill],
  ["lose power", LOGGED, cutPower],
  ["write a snapshot and are killed", SAVED, saveAndKill],
] as const) {
  test(`a scope outlives its owner's disk if the followers ${how} within a new copy`, () => {
    const story = begin(files);
    interrupt(story, end);
    loseOwner(story);
    assertWhole(story);
  });
}

test("a follower may be killed again while it finishes a copy", () => {
  const story = begin(LOGGED);
  interrupt(story, kill);
  loseOwner(story);
  interrupt(story, kill);
  assertWhole(story);
});

test("a copy whose file was cut short is not taken for a whole one", () => {
  const story = begin(LOGGED);
  interrupt(story, kill);
  story.owner.kill();
  for (const one of story.followers) {
    const files = copiesOf(one).map((path) => one.disk.files.get(path)!);
    assert(files.length > 0);
    for (const file of files) file.truncate(file.size - 1);
    one.start();
  }
  story.stage.time.run(5000);
  for (const one of story.followers) assert.match(String(one.ask("GET", "x:0")), /^-LOADING/);
  assertWhole(story);
});

test("a follower that cannot write the file of a copy keeps its old one, and tries again", () => {
  const story = begin(LOGGED);
  const { followers, stage } = story;
  for (const { disk } of followers) disk.refuses = (_, path) => path.includes(".copy");
  for (const one of followers) one.start();
  stage.time.run(3000);
  assert(stage.events.some((event) => event.includes("cannot be written")));
  for (const one of followers) assert.equal(one.ask("DBSIZE"), String(KEYS));
  for (const { disk } of followers) disk.refuses = () => false;
  assertWhole(story);
});

test("an older copy is not elected while a follower finishes a newer one", (t) => {
  const story = begin(LOGGED);
  interrupt({ ...story, followers: story.followers.slice(1) }, kill);
  loseOwner(story);
  const { apply } = CopyFile.prototype;
  t.mock.method(
    CopyFile.prototype,
    "apply",
    function (this: CopyFile, ...all: Parameters<typeof apply>) {
      story.stage.time.timers.after(4000, () => apply.apply(this, all));
    },
  );
  assertWhole(story);
});

/** The scope is removed. Its owner has the latest copy, and the others the latest keys outside. */
function remove(files: Directives): Story {
  const story = begin(files);
  const { followers, owner, stage } = story;
  owner.ask("SAVE");
  owner.kill();
  for (const one of followers) one.directives = { ...one.directives, scopes: "x:=n1" };
  for (const one of followers) one.start();
  stage.until(() => (followers.some((one) => one.ask("DEL", "k") === "0") ? null : "no primary"));
  stage.time.run(1500);
  for (const one of followers) one.ask("SAVE");
  for (const one of [owner, ...followers]) {
    one.kill();
    one.directives = { ...one.directives, scopes: "" };
  }
  owner.start();
  return story;
}

for (const [name, files, end] of [
  ["a log", LOGGED, kill],
  ["snapshots", SAVED, saveAndKill],
] as const) {
  test(`a member with ${name} finishes the copy of a removed scope after two crashes`, () => {
    const story = remove(files);
    const { followers, stage } = story;
    const isHalf = (one: SimServer): boolean => Number(one.askWithin(0, ["DBSIZE"])) < KEYS / 2;
    for (let crashes = 0; crashes < 2; crashes++) {
      for (const one of followers) one.start();
      for (let steps = 0; !followers.some(isHalf); steps++) {
        assert(steps < 100_000, "no copy has begun");
        stage.time.run(0.02);
      }
      for (const one of followers) (isHalf(one) ? end : kill)(one);
      loseOwner(story);
    }
    assertCopies(story);
  });
}

for (const [change, before, after, group] of [
  ["its prefix is removed", "x:=n1|n2", "", 1],
  ["its prefix is replaced", "x:=n1|n2", "x:1=n1|n2", 1],
  ["a prefix is added to the keys outside", "=n1|n2, y:=n1|n2", "=n1|n2, y:=n1|n2, x:=n1|n2", 0],
] as const) {
  test(`a follower finishes half a copy after ${change}`, () => {
    const story = begin({ ...LOGGED, scopes: before });
    interrupt(story, kill, group);
    loseOwner(story);
    for (const one of [story.owner, ...story.followers])
      one.directives = { ...one.directives, scopes: after };
    assertCopies(story);
  });
}

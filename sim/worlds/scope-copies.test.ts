/** Stories of followers of a scope that end while a new copy replaces their old one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CopyFile } from "../../src/replication/seats/copy-file.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "./quorum.ts";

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
function interrupt({ followers, stage }: Story, end: (one: SimServer) => void): void {
  const left = new Set(followers);
  for (const one of followers) one.start();
  for (let steps = 0; left.size > 0; steps++) {
    assert(steps < 500_000, "no copy has begun");
    stage.time.run(0.02);
    for (const one of left) {
      if (!one.node!.servers[0]!.context.replication.tornSeats.includes(1)) continue;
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

function assertWhole({ followers, owner, stage }: Story): void {
  const all = [owner, ...followers];
  for (const one of all) if (one.phase === "down") one.start();
  stage.time.run(10_000);
  for (const one of all) {
    assert.equal(one.ask("DBSIZE"), String(KEYS + 1));
    one.ask("SELECT", 1);
    assert.equal(one.ask("GET", "x:other"), "1");
    assert.deepEqual(copiesOf(one), []);
  }
  assert.equal(owner.ask("SET", "x:later", 1), "OK");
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

test("a follower that cannot write the file of a copy warns and follows", () => {
  const story = begin(LOGGED);
  for (const { disk } of story.followers) disk.refuses = (_, path) => path.includes(".copy");
  assertWhole(story);
  assert(story.stage.events.some((event) => event.includes("cannot be written")));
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

/** What happens to the subject while a snapshot walks it. */
import assert from "node:assert/strict";
import { PORT } from "../../sim/nodes/server.ts";
import type { ShardCompaction } from "../../src/keyspace/compaction/compaction.ts";
import { compactionsOf } from "../../src/keyspace/compaction/test-compaction.ts";
import { H_SPANS_LIMIT, H_SPANS_USED } from "../../src/memory/layout.ts";
import type { Words } from "./connection.ts";
import type { Scene } from "./scene.ts";
import { KEYS, Writes } from "./writes.ts";

/** Runs the commands in ARGV, each after the number of its words. */
const SCRIPT = `local at = 1
while at <= #ARGV do
  local last = at + ARGV[at]
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  if type(reply) == 'table' and reply.err and reply.err:find('OOM') then return reply end
  at = last + 1
end`;
const SCRIPT_WORDS_MAX = 5000;
/** The twin cannot repeat SPOP, and the others are not for scripts. */
const ALONE = /^(?:SPOP|MIGRATE|EVAL)$/;
const WITH_PREMISE = /^(?:ZREMRANGEBYLEX|HP?EXPIRE|HPERSIST)/;

/** All fields of the hash expire, and all tokens of the stream. No other write names them. */
const [FADING_HASH, FADING_STREAM] = ["{a}fading1", "{b}fading2"];
const FILL_FADING = `for n = 1, 1200 do
  if ARGV[1] == 'hash' then redis.call('HSETEX', KEYS[1], 'PX', n, 'FIELDS', 1, n, n)
  else redis.call('XADD', KEYS[1], 'IDMP', 'p' .. n % 600, n, '*', 'f', n) end
end`;
/** Clients block on it. */
const EMPTY = "{a}empty";

const isKey = (word: string | number): word is string => /^\{[ab]\}/.test(String(word));

export class Traffic {
  /** The heap has a limit, so the snapshot may fail for lack of memory. */
  isHeapLimited = false;
  private readonly scene: Scene;
  private readonly writes: Writes;
  private readonly databases: readonly number[];
  private compactions: ShardCompaction[] = [];
  /** Keys get no writes until the walk reaches them, or is at a later key. */
  private spared: Set<string> = new Set();
  private writesPerStep = 0;
  private isEvicting = false;

  constructor(scene: Scene, isCluster: boolean) {
    this.scene = scene;
    this.databases = isCluster ? [0] : [0, 1];
    this.writes = new Writes(scene.random, {
      read: (words) => scene.ask(scene.twin, words),
      nowMs: () => scene.nowMs,
      sink: [scene.spare.host, PORT],
      isCluster,
    });
    scene.write(["DEBUG", "POPULATE", 200]);
  }

  /** Restores the large values, and draws the weights and limits for the next snapshot. */
  prepare(): void {
    const { scene, writes } = this;
    const { random, subject } = scene;
    for (const database of this.databases.toReversed()) {
      scene.select(database);
      for (const key of KEYS) {
        const isMissing = /none|string/.test(writes.typeOf(key));
        if (random.chance(database === 0 ? (isMissing ? 1 : 0.2) : 0.1))
          for (const words of [["DEL", key], ...writes.fill(key)]) scene.write(words);
      }
    }
    this.fade();
    this.block();
    scene.passTime(random.pick([0, 0, 50]));
    writes.replacing = random.pick([0, 0.02, 0.06, 0.25]);
    writes.bulk = random.pick([0, 0.03, 0.1]);
    const sparing = random.pick([0, 0.5, 1]);
    this.spared = new Set(KEYS.filter(() => random.chance(sparing)));
    this.writesPerStep = random.pick([2, 4, 8]);
    this.isEvicting = random.chance(0.2);
    this.isHeapLimited = random.chance(0.25);
    this.compactions = [];
    const limit = random.pick([0, 0, 0, 1000, 50_000, 1_000_000]);
    scene.must(subject, "CONFIG", "SET", "snapshot-copy-limit", limit);
    const isActive = random.chance(0.7);
    scene.must(subject, "DEBUG", "SET-ACTIVE-EXPIRE", Number(isActive));
    const { bulk, replacing } = writes;
    const { isEvicting, isHeapLimited } = this;
    scene.note(JSON.stringify({ bulk, replacing, limit, isActive, isEvicting, isHeapLimited }));
  }

  limitHeap(): void {
    const { random, store } = this.scene;
    if (this.isHeapLimited)
      store.control[H_SPANS_LIMIT] = store.control[H_SPANS_USED]! + random.pick([0, 2, 18, 24, 60]);
  }

  private fade(): void {
    const { scene } = this;
    scene.write(["DEL", FADING_HASH], false);
    scene.write(["EVAL", FILL_FADING, 1, FADING_HASH, "hash"]);
    scene.write(["DEL", FADING_STREAM]);
    scene.write(["XADD", FADING_STREAM, "*", "f", 0]);
    scene.write(["XCFGSET", FADING_STREAM, "IDMP-DURATION", 1]);
    scene.write(["EVAL", FILL_FADING, 1, FADING_STREAM, "stream"]);
  }

  private block(): void {
    const { scene, writes } = this;
    scene.write(["DEL", EMPTY]);
    for (const key of KEYS) {
      const type = writes.typeOf(key);
      if (type === "list" && key[1] === EMPTY[1])
        scene.block(["BLMOVE", EMPTY, key, "LEFT", scene.random.pick(["LEFT", "RIGHT"]), 0]);
      if (type !== "stream") continue;
      scene.write(["XGROUP", "CREATE", key, "waiting", "$"]);
      scene.block(["XREADGROUP", "GROUP", "waiting", "c0", "BLOCK", 0, "STREAMS", key, ">"]);
    }
    scene.block(["BLMPOP", 0, 1, EMPTY, "LEFT", "COUNT", 300]);
    scene.block(["BZMPOP", 0, 1, EMPTY, "MIN", "COUNT", 300]);
  }

  /** Alternates writes and steps until the walk ends, or has taken so many steps. */
  run(stepsMax: number): void {
    const { scene } = this;
    const { random, walk } = scene;
    let wakesAt = random.pick(["", "{a}list1", "{a}list2", "never"]);
    while (scene.isWalking && walk.steps < stepsMax) {
      if (walk.key === wakesAt) {
        // The blocked clients' moves may thus be the first writes to their lists.
        wakesAt = "never";
        scene.select(0);
        this.send([["RPUSH", EMPTY, "a", "b", "c"]]);
      }
      for (let left = random.below(this.writesPerStep + 1); left > 0 && scene.isWalking; left--)
        this.act();
      walk.granted = random.pick([1, 1, 1, 2, 4]);
      scene.until("the walk goes on", () => walk.granted === 0 || !scene.isWalking);
      if (random.chance(0.7)) this.spared.delete(walk.key);
    }
  }

  private act(): void {
    const { scene } = this;
    const { random, store } = scene;
    scene.thread = random.below(2);
    if (random.chance(0.05)) scene.passTime(random.between(1, random.pick([10, 100, 1000])));
    // Housekeeping runs meanwhile, and with it the active expiry.
    if (random.chance(0.03)) scene.stage.time.run(random.pick([10, 10, 100, 1000]));
    if (random.chance(0.01)) this.compactions = compactionsOf(store, () => random.chance(0.7));
    if (random.chance(0.3)) this.compact();
    if (random.chance(0.002)) scene.checkHeap(scene.subject);
    if (!scene.isWalking) return;
    if (this.isEvicting && random.chance(0.02)) this.evict();
    else if (random.chance(0.02))
      scene.write(["HGET", FADING_HASH, random.between(1, 1200)], false);
    else this.write();
  }

  private compact(): void {
    const { compactions, scene } = this;
    for (const compaction of compactions.filter(({ isDone }) => !isDone)) {
      compaction.step();
      scene.stage.count("steps of compaction");
    }
  }

  private evict(): void {
    const { scene } = this;
    const { random, subject, twin } = scene;
    const used = Number(scene.figure(subject, "memory", "used_memory"));
    const limit = Math.max(used - 200_000, Math.floor(used / 2));
    const policy = random.pick(["allkeys-random", "allkeys-lru", "volatile-ttl"]);
    scene.note(`eviction by ${policy}`);
    scene.closeWaiters();
    scene.must(subject, "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", limit);
    scene.stage.time.run(20);
    scene.must(subject, "CONFIG", "SET", "maxmemory", 0);
    // A thread admits long arguments by the old limit until it has run a command.
    for (const thread of [0, 1]) scene.ask(subject, ["EXISTS", EMPTY], thread);
    const before = Number(scene.stage.counts.get("evicted keys") ?? 0);
    const evicted = Number(scene.figure(subject, "stats", "evicted_keys"));
    scene.stage.counts.set("evicted keys", evicted);
    let missing = 0;
    for (const database of this.databases) {
      scene.select(database);
      const left = new Set(scene.keysOf(subject));
      for (const key of scene.keysOf(twin).filter((name) => !left.has(name))) {
        scene.must(twin, "DEL", key);
        if (key !== FADING_HASH) missing++;
      }
    }
    assert.ok(missing <= evicted - before, "keys are missing that were not evicted");
  }

  /** Selects a key, and a database that has it if there is one. */
  private chooseKey(): string | null {
    const { databases, scene, spared, writes } = this;
    const { random, walk } = scene;
    const key = KEYS.includes(walk.key) && random.chance(0.6) ? walk.key : random.pick(KEYS);
    if (spared.has(key)) return null;
    for (const database of random.shuffled(databases)) {
      scene.select(database);
      if (writes.typeOf(key) !== "none") return key;
    }
    return random.chance(0.15) ? key : null;
  }

  private write(): void {
    const { scene, writes } = this;
    const { random } = scene;
    const key = this.chooseKey();
    if (key === null) return;
    let commands = writes.next(key);
    if (key[1] === EMPTY[1] && random.chance(0.02)) commands = this.wake(key);
    else if (random.chance(0.15)) commands = this.together(commands, key);
    this.send(commands);
  }

  private send(commands: readonly Words[]): void {
    const { scene } = this;
    if (commands.every((words) => scene.write(words))) return;
    scene.stage.count("refused writes");
    if (commands[0]![0] === "MULTI")
      for (const server of [scene.subject, scene.twin]) scene.ask(server, ["DISCARD"]);
    scene.closeWaiters();
    const keys = new Set(commands.flat().filter(isKey));
    // Part of a script or transaction may have moved a key to the other database.
    const isWide = commands.flat().some((word) => /^(?:MOVE|COPY|SWAPDB|FLUSH)/.test(`${word}`));
    for (const database of isWide ? this.databases : [scene.database]) {
      scene.select(database);
      scene.adopt(isWide ? [scene.subject, scene.twin].flatMap((one) => scene.keysOf(one)) : keys);
    }
  }

  /** Serves the clients that are blocked on the empty key. */
  private wake(key: string): Words[] {
    if (this.scene.random.chance(0.7)) return [["RPUSH", EMPTY, "woken"]];
    return [
      ["RENAME", key, EMPTY],
      ["RENAME", EMPTY, key],
    ];
  }

  /** Adds more writes, and puts all in a transaction or a script. */
  private together(first: Words[], key: string): Words[] {
    const { random } = this.scene;
    const commands = [...first, ...this.writes.next(key), ...this.writes.next(key)];
    const isAlone = (words: Words): boolean =>
      ALONE.test(String(words[0])) || words.length > SCRIPT_WORDS_MAX;
    // The writes were drawn for the same state, so an earlier one may void a later one's premise.
    const hasPremise = commands.slice(first.length).some(([name]) => WITH_PREMISE.test(`${name}`));
    if (commands.some(isAlone) || hasPremise) return first;
    if (random.chance(0.4)) return [["MULTI"], ...commands, ["EXEC"]];
    const isDeclared = this.databases.length === 1 || random.chance(0.5);
    const keys = isDeclared ? [...new Set([key, ...commands.flat().filter(isKey)])] : [];
    const words = commands.flatMap((command) => [command.length, ...command]);
    return [["EVAL", SCRIPT, keys.length, ...keys, ...words]];
  }
}

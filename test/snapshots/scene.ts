/**
 * A simulated server that takes snapshots, the subject, and a twin that gets the same commands but
 * takes none. Their wall clocks move only between commands, so they must give the same replies.
 */
import assert from "node:assert/strict";
import { type Directives, SimServer } from "../../sim/nodes/server.ts";
import { Stage } from "../../sim/nodes/stage.ts";
import { checkStore } from "../../src/commands/test-check.ts";
import { saveAll } from "../../src/journal/snapshot/rdb-saver.ts";
import { hasGarbage } from "../../src/keyspace/flush.ts";
import type { Store } from "../../src/keyspace/store.ts";
import { H_SNAPSHOT, H_SPANS_LIMIT } from "../../src/memory/layout.ts";
import { writeFileEnd, writeFileHead } from "../../src/rdb/file.ts";
import { RdbWriter } from "../../src/rdb/writer.ts";
import type { Random } from "../support/random.ts";
import { itemsOf, type Reply, show, textOf, textsOf } from "../support/resp-parser.ts";
import { Connection, type Words } from "./connection.ts";
import { brief, type Contents, contentsOf, differences } from "./rdb-contents.ts";
import { Walk } from "./walk.ts";
import { nameOf } from "./writes.ts";

export const FILE = "/data/dump.rdb";
/** Far ahead, so that nothing has expired for a real Redis that reads a file. */
const START_MS = 4_000_000_000_000;
const TASKS_MAX = 200_000;
/** Errors that show a mistake in the generator. */
const MALFORMED = /syntax|wrong number|unknown|CROSSSLOT|from script/i;
/** Their replies may count expired fields that only one of the servers has removed so far. */
const COUNTS_EXPIRED = /^(?:HSET|HDEL|DEL|EXEC)$/;

const DIRECTIVES: Directives = {
  ...{ save: "", hz: 100, "repl-timeout": 3600, "cluster-node-timeout": 600_000 },
  ...{ "stream-idmp-duration": 86_400, "client-output-buffer-limit": "replica 0 0 0" },
};

type Waiter = { readonly own: Connection; readonly twin: Connection };

export class Scene {
  readonly random: Random;
  readonly stage: Stage;
  readonly walk: Walk = new Walk();
  readonly subject: SimServer;
  readonly twin: SimServer;
  /** Loads the files, and receives the keys of MIGRATE. */
  readonly spare: SimServer;
  /** The steps of the walk and the commands, for the report of a failure. */
  readonly history: string[] = [];
  /** The commands that have succeeded during a snapshot. */
  readonly succeeded: Set<string> = new Set();
  nowMs: number = START_MS;
  database = 0;
  /** The subject's thread that gets the next command. */
  thread = 0;
  private readonly servers: SimServer[] = [];
  private readonly connections: Map<SimServer, Connection[]> = new Map();
  private readonly version: string;
  private waiters: Waiter[] = [];

  constructor(random: Random, directives: Directives) {
    this.random = random;
    this.stage = new Stage(String(random.u32()));
    this.stage.network.readBytes = (waiting) => waiting;
    this.version = random.pick(["auto", "10", "12"]);
    const shared = {
      "list-max-listpack-size": random.pick([-2, -1, 16, 128]),
      "stream-node-max-entries": random.pick([10, 100]),
      rdbcompression: random.pick(["yes", "no"]),
    };
    this.subject = this.start({ ...shared, ...directives }, 2);
    this.twin = this.start({ ...shared, rdbcompression: "no" });
    this.spare = this.start({});
  }

  start(directives: Directives, threads = 1): SimServer {
    const all = { ...DIRECTIVES, "rdb-write-version": this.version, ...directives };
    const server = new SimServer(this.stage, this.servers.length + 1, all, threads);
    server.stoppedAtMs = this.nowMs;
    this.servers.push(server);
    this.until("a server starts", () => server.phase === "running");
    const connections = Array.from({ length: threads }, (_, n) => new Connection(server, n));
    this.connections.set(server, connections);
    return server;
  }

  get store(): Store {
    return this.subject.node!.servers[0]!.context.store;
  }

  get isWalking(): boolean {
    return this.store.control[H_SNAPSHOT] !== 0;
  }

  note(text: string): void {
    this.history.push(`step ${this.walk.steps}, at ${this.walk.key}: ${text}`);
  }

  passTime(ms: number): void {
    this.nowMs += ms;
    for (const server of this.servers) server.stoppedAtMs = this.nowMs;
    this.note(`${ms} ms pass`);
  }

  /** Runs the servers' tasks. If that takes long, it may need the walk, which then gets steps. */
  until(what: string, isDone: () => boolean): void {
    const { time } = this.stage;
    for (let tasks = 1; !isDone(); tasks++) {
      assert.ok(tasks < TASKS_MAX, `it never happens that ${what}`);
      if (tasks > 20 && tasks % 4 === 0 && this.isWalking) this.walk.granted ||= 1;
      time.run(Math.max(0, time.nextMs - time.nowMs));
    }
  }

  ask(
    server: SimServer,
    words: Words,
    thread: number = server === this.subject ? this.thread : 0,
  ): Reply {
    return this.askOn(this.connections.get(server)![thread]!, words);
  }

  private askOn(connection: Connection, words: Words): Reply {
    connection.send(words);
    this.until(`${words[0]} is answered`, () => connection.replies.length > 0);
    return connection.replies.shift()!;
  }

  /** The text of a reply that must not be an error. */
  must(server: SimServer, ...words: Words): string {
    return textOf(this.ask(server, words));
  }

  figure(server: SimServer, section: string, name: string): string {
    return new RegExp(`^${name}:(.*)`, "m").exec(this.must(server, "INFO", section))?.[1] ?? "";
  }

  select(database: number): void {
    if (database === this.database) return;
    this.database = database;
    for (const thread of [0, 1]) this.ask(this.subject, ["SELECT", database], thread);
    this.must(this.twin, "SELECT", database);
  }

  /** Runs a command on the subject and on the twin. False if the subject is out of memory. */
  write(words: Words, comparesReplies = true): boolean {
    const { subject, twin } = this;
    const shown = words
      .slice(0, 12)
      .map((word) => JSON.stringify(brief(String(word))).slice(1, -1));
    this.note(`database ${this.database}: ${shown.join(" ")} (${words.length} words)`);
    const { isWalking } = this;
    const reply = this.ask(subject, words);
    const text = show(reply);
    // The move has ended while the write was waiting.
    if (text.startsWith("-MOVED")) return false;
    if (reply.mark === "-") assert.doesNotMatch(text, MALFORMED);
    else if (isWalking) this.succeeded.add(nameOf(words));
    if (words[0] === "SPOP" && reply.mark !== "-") {
      const members = "items" in reply ? textsOf(reply) : reply.value === null ? [] : [reply.value];
      if (members.length > 0)
        assert.equal(this.must(twin, "SREM", words[1]!, ...members), String(members.length));
      return true;
    }
    if (this.isOutOfMemory(text)) return false;
    const expected = show(this.ask(twin, words));
    if (comparesReplies && !COUNTS_EXPIRED.test(`${words[0]}`) && text !== expected)
      assert.fail(`the reply is ${brief(text)}, but ${brief(expected)} without a snapshot`);
    this.serveWaiters();
    return true;
  }

  /** Leaves a client blocked on both servers. Call it only between snapshots. */
  block(words: Words): void {
    const own = new Connection(this.subject, this.random.below(2));
    const twin = new Connection(this.twin, 0);
    for (const connection of [own, twin]) connection.send(words);
    this.waiters.push({ own, twin });
    this.note(`a client blocks in ${words.join(" ")}`);
  }

  private serveWaiters(): void {
    let isRefused = false;
    for (const waiter of this.waiters.filter(({ twin }) => twin.replies.length > 0)) {
      const { own, twin } = waiter;
      this.until("a blocked client is served", () => own.replies.length > 0);
      this.stage.count("served clients");
      isRefused ||= this.isOutOfMemory(show(own.replies[0]!));
      this.waiters.splice(this.waiters.indexOf(waiter), 1);
      for (const connection of [own, twin]) connection.close();
    }
    if (!isRefused) return;
    this.closeWaiters();
    this.adopt(new Set([...this.keysOf(this.subject), ...this.keysOf(this.twin)]));
  }

  private isOutOfMemory(reply: string): boolean {
    return this.store.control[H_SPANS_LIMIT] !== 0 && reply.includes("OOM");
  }

  closeWaiters(): void {
    for (const { own, twin } of this.waiters.splice(0))
      for (const connection of [own, twin]) connection.close();
  }

  /** Copies keys to the twin, after an eviction or a write that may have been cut short. */
  adopt(keys: Iterable<string>): void {
    const { store, subject, twin } = this;
    const spans = store.control[H_SPANS_LIMIT]!;
    store.control[H_SPANS_LIMIT] = 0;
    for (const key of keys) {
      const dump = this.ask(subject, ["DUMP", key]);
      if (show(dump).startsWith("-MOVED")) continue;
      this.must(twin, "DEL", key);
      if (show(dump) === "$nil") continue;
      const expiry = Math.max(0, Number(this.must(subject, "PEXPIRETIME", key)));
      this.must(twin, "RESTORE", key, expiry, textOf(dump), "ABSTTL");
    }
    store.control[H_SPANS_LIMIT] = spans;
  }

  keysOf(server: SimServer): string[] {
    return itemsOf(this.ask(server, ["KEYS", "*"])).map(textOf);
  }

  fileOf(server: SimServer): Buffer {
    return Buffer.from(server.disk.files.get(FILE)?.bytes ?? assert.fail("there is no file"));
  }

  /** Writes all keys in one go, without a snapshot. */
  contentsOf(server: SimServer): Contents {
    const { store } = server.node!.servers[0]!.context;
    const to = Object.assign(new RdbWriter(), { isCompressing: false });
    store.heap.pool.sync();
    writeFileHead(to, store.rdbFormat.version);
    saveAll(store, to, () => {});
    writeFileEnd(to);
    return contentsOf(Buffer.from(to.bytes.subarray(0, to.length)), this.nowMs);
  }

  assertEqual(what: string, found: Contents, expected: Contents, ignored?: RegExp): void {
    const lines = differences(found, expected, ignored);
    if (lines.length > 0) assert.fail(`${what}:\n${lines.slice(0, 8).join("\n")}`);
  }

  checkHeap(server: SimServer): void {
    const reply = this.ask(server, ["DEBUG", "HEAP-CHECK"]);
    if (reply.mark === "-") assert.fail(`the heap of ${server.name} is not sound: ${reply.value}`);
  }

  /** Once the snapshot has ended, every block in use must belong to a key. */
  checkLeaks(): void {
    this.closeWaiters();
    this.must(this.subject, "SCRIPT", "FLUSH", "SYNC");
    // The rows of clients that were blocked go in later turns.
    this.stage.time.run(100);
    this.until("the garbage is freed", () => !hasGarbage(this.store));
    this.checkHeap(this.subject);
    checkStore(this.store);
  }
}

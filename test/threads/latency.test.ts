/**
 * Others at work: a pipelined hog on one shard, SCANs of long pages and a DEBUG SLEEP, each on a
 * thread of its own, while a fourth thread is asked for PINGs and for keys of other shards. Owner
 * ports tell which thread a connection is on. Times are without what the machine withheld. With
 * ZEROHOP_LONG=1 there are 5 million keys and one long sleep; otherwise sleeps follow each other
 * until the fourth thread has answered often enough, and many of the answers must come in one.
 */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { describe, test } from "node:test";
import { isLong, needs, needsOurs, requireTool } from "../support/environment.ts";
import { reportFigure } from "../support/figures.ts";
import { keySlot, ownerOf, until } from "../support/owners.ts";
import { Random } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { integerOf, show, textOf } from "../support/resp-parser.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { Stalls } from "../support/stalls.ts";

const THREADS = 4;
const KEYS = isLong ? 5_000_000 : 300_000;
const BATCH = 200;
const SLEEP_SECONDS = isLong ? 20 : 4;
const ROUNDS = 1500;
/** Least answers during one sleep. One that waits for the sleeper gets one or two. */
const ANSWERS_MIN = 50;
/** A deadline for the 99th of 100 answers, well below one sleep. */
const P99_MS = 1000;
/** Elements under one lock, whatever is asked for. */
const VISITED_MAX = 4096 + 512;

const [HOG, WALKER, SLEEPER, PROBE] = [0, 1, 2, 3] as const;

const keyOf = (i: number): string => `key:${i}`;

async function fill(server: Server): Promise<void> {
  const client = await server.connect();
  client.timeoutMs = 120_000;
  for (let at = 0; at < KEYS; at += 20 * BATCH) {
    const calls = Array.from({ length: 20 }, (_, c) => {
      const words: string[] = ["MSET"];
      for (let i = at + c * BATCH; i < at + (c + 1) * BATCH; i++) words.push(keyOf(i), "value");
      return words;
    });
    for (const { reply } of await client.pipeline(calls)) assert.equal(show(reply), "+OK");
  }
  client.close();
}

/** Keys of an owner's slots. */
function keysOfOwner(owner: number, count: number): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) {
    if (ownerOf(keySlot(keyOf(i)), THREADS) === owner) keys.push(keyOf(i));
  }
  return keys;
}

/** Keeps one thread busy with one key, as fast as it goes. */
function startHog(port: number, key: string): ChildProcess {
  const args = ["-p", `${port}`, "-c", "1", "-P", "256", "-n", "1000000000", "-q"];
  return spawn(requireTool("redis-benchmark"), [...args, "INCR", key], { stdio: "ignore" });
}

/** The longest pages of SCAN, read by another process. Counts its runs that are done. */
function startWalker(port: number): { done: () => number; stop: () => void } {
  let count = 0;
  let child: ChildProcess | null = null;
  const again = (): void => {
    const args = ["-p", `${port}`, "-r", "100", "SCAN", "0", "COUNT", "1000000"];
    child = spawn(requireTool("redis-cli"), args, { stdio: "ignore" });
    child.once("exit", (code) => {
      if (code !== 0) return;
      count++;
      again();
    });
  };
  again();
  return { done: () => count, stop: () => void child?.kill("SIGKILL") };
}

/** Asks one thing after another, as long as `goesOn`. Returns the milliseconds of each. */
async function probe(
  client: RespClient,
  stalls: Stalls,
  goesOn: (rounds: number) => boolean,
): Promise<number[]> {
  const random = new Random(1);
  const keys = keysOfOwner(PROBE, 1000);
  const times: number[] = [];
  for (let round = 0; goesOn(round); round++) {
    stalls.begin();
    const began = performance.now();
    if (round % 2 === 0) assert.equal(show((await client.call("PING")).reply), "+PONG");
    else assert.equal(textOf((await client.call("GET", random.pick(keys))).reply), "value");
    const ms = performance.now() - began;
    times.push(Math.max(0, ms - stalls.withheldMs()));
  }
  return times.sort((a, b) => a - b);
}

/** Lets a thread sleep, time after time, until told to stop. */
class Sleeper {
  /** Sleeps that have ended. */
  count = 0;
  readonly #client: RespClient;
  #isOver = false;

  constructor(client: RespClient) {
    this.#client = client;
  }

  async run(): Promise<void> {
    while (!this.#isOver) {
      const { reply } = await this.#client.call("DEBUG", "SLEEP", SLEEP_SECONDS);
      assert.equal(show(reply), "+OK");
      this.count++;
    }
  }

  stop(): void {
    this.#isOver = true;
  }
}

function field(text: string, name: string): number {
  return Number(new RegExp(`^${name}:(\\d+)`, "m").exec(text)?.[1]);
}

describe("others at work", needs("redis-benchmark", "redis-cli"), () => {
  test(
    `a hog, a SCAN over ${KEYS} keys and a SLEEP keep nobody waiting`,
    needsOurs(),
    async (t) => {
      const server = await startZeroHop({
        threads: THREADS,
        "shard-owners": THREADS,
        "shard-owners-keyspace": "all",
        "enable-debug-command": "yes",
      });
      await fill(server);
      const port = (owner: number): number => server.ownerPorts[owner]!;
      const [watcher, client, sleeper] = await Promise.all([
        server.connect(),
        server.connectTo(port(PROBE)),
        server.connectTo(port(SLEEPER)),
      ]);
      assert.equal(integerOf((await watcher.call("DBSIZE")).reply), KEYS);
      await watcher.call("CONFIG", "RESETSTAT");
      const counter = keysOfOwner(HOG, 1)[0]!;
      await watcher.call("SET", counter, 0);
      const hog = startHog(port(HOG), counter);
      const walker = startWalker(port(WALKER));
      await until("the hog is at work", async () => {
        return Number(textOf((await watcher.call("GET", counter)).reply)) > 1000;
      });
      sleeper.timeoutMs = 120_000;
      const sleeping = new Sleeper(sleeper);
      const slept = sleeping.run();
      const before = Number(textOf((await watcher.call("GET", counter)).reply));
      const stalls = new Stalls(server.pid);
      /** By sleeps that had ended. */
      const answers: number[] = [];
      const times = await probe(client, stalls, (rounds) => {
        if (rounds > 0) answers[sleeping.count] = (answers[sleeping.count] ?? 0) + 1;
        return isLong ? sleeping.count === 0 : rounds < ROUNDS;
      });
      stalls.stop();
      sleeping.stop();
      await slept;
      const most = Math.max(...answers.filter((count) => count !== undefined));
      assert.ok(most >= ANSWERS_MIN, `answers in sleeps of ${SLEEP_SECONDS} s: ${answers}`);
      await until("the hog has been at work", async () => {
        return Number(textOf((await watcher.call("GET", counter)).reply)) - before > 10_000;
      });
      await until("a SCAN is done", () => walker.done() > 0, 120_000);
      const after = Number(textOf((await watcher.call("GET", counter)).reply));
      hog.kill("SIGKILL");
      walker.stop();
      const threads = textOf((await watcher.call("INFO", "threads")).reply);
      await server.stop();
      const at = (share: number): number => times[Math.floor(times.length * share)]!;
      const shown = [0.5, 0.99, 0.999].map((share) => at(share).toFixed(2)).join(", ");
      console.log(
        `latency: p50, p99, p99.9 ${shown} ms of ${times.length}; ${walker.done()} scans, ` +
          `${after - before} INCR beside; lock held ${field(threads, "lock_hold_max_usec")} us at most`,
      );
      reportFigure(t, "p99 beside a hog, a SCAN and a sleep", at(0.99));
      assert.ok(at(0.99) < P99_MS, `p99 is ${at(0.99)} ms`);
      const visited = field(threads, "work_elements_visited_max");
      assert.ok(visited > 0 && visited <= VISITED_MAX, `${visited} elements under one lock`);
    },
  );
});

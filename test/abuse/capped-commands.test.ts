/**
 * Every command, with its largest counts and ranges, on a nearly full server in a control group,
 * during a snapshot. The process must live, and each snapshot must succeed and load there.
 *
 * The data is small, to keep this fast. Ballast in the process shrinks the free memory to match.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { serverCommands } from "../../src/commands/all.ts";
import type { Command } from "../../src/commands/core/command.ts";
import { isLong } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { type Argument, encodeCommand, type RespClient } from "../support/resp.ts";
import { saveStatus, startCapped } from "./capped-server.ts";
import { largestCalls } from "./largest-calls.ts";
import { DATA_BYTES, DATASETS, type Dataset, LIBRARY, SCRIPT } from "./largest-data.ts";

const MIB = 1 << 20;
const GROUP_BYTES = 172 * MIB;
const FULL_BYTES = 22 * MIB;
const BALLAST = `import { isMainThread } from "node:worker_threads";
if (isMainThread) globalThis.ballast = Buffer.alloc(${48 * MIB}, 1);`;
const ENVIRONMENT = {
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(BALLAST)}`,
};
const OPTIONS = { maxmemory: "24mb", appendonly: "no", rdbcompression: "no", threads: 1 };
const COMMANDS = serverCommands().list.filter(({ spec }) => spec.locks !== "container");

/** Commands for any type whose work grows with the value. They run on each dataset. */
const FOR_ALL_TYPES = [
  "COPY k to",
  "DUMP k",
  "SORT k ALPHA STORE to",
  "SORT_RO k BY nosort",
  "MEMORY USAGE k SAMPLES 0",
  "MIGRATE $peer k 0 1000 COPY",
];
/** In their other forms, these commands end the server, the snapshot or the test's connection. */
const HARMLESS_FORMS = [
  "SHUTDOWN ABORT",
  "REPLICAOF NO ONE",
  "SLAVEOF NO ONE",
  "CLIENT KILL ID 999999999",
  "CLIENT REPLY ON",
  "BGSAVE",
];
/** Errors of a call that has not reached the command's work. */
const INVALID = /^-.*(syntax|wrong number|Number of keys|NOSCRIPT|Function not found|payload)/;
/** A refusal, which takes several collections, or a long reply. */
const COSTLY = /^(-OOM|closed|\*\d{5})/;

/** Resolves to the start of the reply, or to "closed". */
function firstLine(port: number, words: Argument[]): Promise<string> {
  return new Promise((resolve) => {
    const socket = net.connect(port, "127.0.0.1");
    socket.write(encodeCommand(words));
    socket.on("error", () => {}).on("close", () => resolve("closed"));
    socket.on("data", (data: Buffer) => {
      resolve(data.toString("latin1", 0, 80).split("\r")[0]!);
      socket.destroy();
    });
  });
}

/** The peer for commands that name one. It hangs up at the first request. */
async function startPeer(t: TestContext): Promise<string> {
  const peer = net.createServer((socket) =>
    socket.on("error", () => {}).on("data", () => socket.destroy()),
  );
  await once(peer.listen(0, "127.0.0.1"), "listening");
  t.after(() => void peer.close());
  return String((peer.address() as net.AddressInfo).port);
}

class FullServer {
  loads = 0;
  private readonly client: RespClient;
  private readonly port: number;
  private fullBytes = 0;
  private shape = "";
  /** Arguments that cannot be written in a line. */
  private readonly placeholders = new Map<string, Argument>([
    ["$script", SCRIPT],
    ["$library", LIBRARY],
  ]);

  constructor(client: RespClient, port: number) {
    this.client = client;
    this.port = port;
  }

  private wordsOf(line: string): Argument[] {
    return line.split(" ").map((word) => this.placeholders.get(word) ?? word);
  }

  private async must(line: string, ...more: (string | number)[]): Promise<string> {
    const text = (await this.client.call(...this.wordsOf(line), ...more)).raw.toString("latin1");
    assert.doesNotMatch(text.slice(0, 200), /^-/, line);
    return text;
  }

  private async define(placeholder: string, line: string): Promise<void> {
    const text = await this.must(line);
    this.placeholders.set(
      placeholder,
      Buffer.from(text.slice(text.indexOf("\n") + 1, -2), "latin1"),
    );
  }

  /** A payload that is short enough to be admitted, and too long for the heap once it is loaded. */
  private async defineCompressed(): Promise<void> {
    await this.must("CONFIG SET rdbcompression yes");
    await this.must("SETRANGE to", 0.75 * DATA_BYTES, "x");
    await this.define("$compressed", "DUMP to");
    await this.must("DEL to");
    await this.must("CONFIG SET rdbcompression no");
  }

  private async used(): Promise<number> {
    return Number(/used_memory:(\d+)/.exec(await this.must("INFO memory"))![1]);
  }

  private async grow(add: string, bytes: number): Promise<void> {
    const script = `for i = ARGV[1] + 1, ARGV[1] + ARGV[2] do redis.call(${add}) end`;
    for (let done = 0, count = 1, used = await this.used(); used < bytes;) {
      await this.must("EVAL", script, 0, done, count);
      done += count;
      const before = used;
      used = await this.used();
      if (used - before < MIB / 8 && count < 8000) count *= 2;
    }
  }

  async fill({ add, after = [], before = [], groups }: Dataset): Promise<void> {
    if (groups.includes("generic")) await this.defineCompressed();
    for (const line of before) await this.must(line);
    await this.define("$libraries", "FUNCTION DUMP");
    // A document that grows is copied, so it needs room twice.
    if (add !== undefined)
      await this.grow(add, groups.includes("json") ? 0.6 * DATA_BYTES : DATA_BYTES);
    for (const line of after) await this.must(line);
    await this.grow("'SETRANGE', 'pad:' .. i, 8000, 'x'", FULL_BYTES);
    await this.beginSnapshot();
  }

  private async currentShape(): Promise<string> {
    return (await this.must("TYPE k")) + (await this.must("FT._LIST"));
  }

  private async beginSnapshot(): Promise<void> {
    [this.fullBytes, this.shape] = [await this.used(), await this.currentShape()];
    const keys = Number((await this.must("DBSIZE")).slice(1));
    await this.must("CONFIG SET rdb-key-save-delay", Math.ceil(60e6 / keys));
    await this.must("BGSAVE SCHEDULE");
  }

  /** The load also undoes all changes since the snapshot began. */
  async loadSnapshot(): Promise<void> {
    await this.must("CONFIG SET rdb-key-save-delay 0");
    assert.equal(await saveStatus(this.client), "ok");
    await this.must("DEBUG RELOAD NOSAVE");
    // A query waits until the index is built.
    if (this.shape.includes("idx")) await this.must("FT.SEARCH idx word LIMIT 0 0");
    this.loads++;
  }

  async run(line: string): Promise<string> {
    const outcome = await firstLine(this.port, this.wordsOf(line));
    if (/\bto\b/.test(line)) await this.must("DEL to");
    let info = "";
    await until("all garbage is freed", async () => {
      info = await this.must("INFO memory persistence");
      return info.includes("lazyfree_pending_objects:0");
    });
    const isChanged =
      Math.abs((await this.used()) - this.fullBytes) > MIB ||
      (await this.currentShape()) !== this.shape;
    if (isChanged || info.includes("rdb_bgsave_in_progress:0")) {
      await this.loadSnapshot();
      await this.beginSnapshot();
    }
    return outcome;
  }
}

function callsOf(
  command: Command,
  { calls = [], values }: Dataset,
  peer: string,
): { given: string[]; derived: string[] } {
  const isOwn = (line: string): boolean => `${line} `.startsWith(`${command.spec.name} `);
  if (HARMLESS_FORMS.some(isOwn)) return { given: HARMLESS_FORMS.filter(isOwn), derived: [] };
  const address = {
    host: ["127.0.0.1"],
    ip: ["127.0.0.1"],
    port: [peer],
    "cluster-bus-port": [peer],
  };
  return { given: calls.filter(isOwn), derived: largestCalls(command, { ...values, ...address }) };
}

test("every group of commands has a dataset", () => {
  const covered = new Set(DATASETS.flatMap(({ groups }) => groups));
  assert.deepEqual(
    COMMANDS.filter(({ spec }) => !covered.has(spec.group)).map(({ name }) => name),
    [],
  );
});

for (const dataset of DATASETS.filter(({ title }) => isLong || title === "a Bloom filter")) {
  test(`every command on ${dataset.title}`, async (t) => {
    const capped = await startCapped(t, OPTIONS, GROUP_BYTES, ENVIRONMENT);
    if (capped === undefined) return;
    const peer = await startPeer(t);
    const server = new FullServer(await capped.connect(), capped.server.port);
    await server.fill(dataset);
    const run = (line: string): Promise<string> =>
      server.run(line.replace("$peer", `127.0.0.1 ${peer}`)).catch((cause: unknown) => {
        throw new Error(`after ${line}, with ${capped.group.kills()} kills`, { cause });
      });
    for (const line of FOR_ALL_TYPES) await run(line);
    // The digest of many small elements takes long, and needs no memory.
    if (dataset.add === undefined) await run("DEBUG DIGEST-VALUE k");
    const rejected: string[] = [];
    for (const command of COMMANDS.filter(({ spec }) => dataset.groups.includes(spec.group))) {
      const outcomes: string[] = [];
      const { given, derived } = callsOf(command, dataset, peer);
      for (const line of given) outcomes.push(await run(line));
      // A command gets only a few costly calls, and a few that remove the data, which costs a load.
      // After its first costly call, those with the most options go first.
      const loadsMax = server.loads + (command.isBounded ? 1 : 2);
      for (let costly = 0; derived.length > 0 && costly < 3 && server.loads < loadsMax;) {
        const outcome = await run(costly === 0 ? derived.shift()! : derived.pop()!);
        if (COSTLY.test(outcome)) costly++;
        outcomes.push(outcome);
      }
      if (outcomes.every((outcome) => INVALID.test(outcome)))
        rejected.push(`${command.name}: ${outcomes[0]}`);
    }
    await server.loadSnapshot();
    assert.deepEqual(rejected, [], "give these commands a valid call in largest-data.ts");
  });
}

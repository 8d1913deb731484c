/** A server with its default save points keeps what Redis keeps. */
import assert from "node:assert/strict";
import { chmodSync, readdirSync } from "node:fs";
import { describe, type TestContext, test } from "node:test";
import { executable } from "../support/build.ts";
import { needs, needsOurs, needsPosix } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Random } from "../support/random.ts";
import {
  commandLine,
  type Options,
  runProgram,
  runZeroHop,
  type Server,
  startReference,
} from "../support/servers.ts";
import { DEBUG, digest, say, start, withSeed } from "./support.ts";

const DEFAULT_SAVE = { save: [] };
const REMEDY = /--dir.*--save ""/;
const RUNS = 10;

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

function drawCommand(random: Random): string[] {
  const key = `k${random.below(4)}`;
  const value = String(random.below(1000));
  return random.pick([
    ...[
      ["SET", key, value],
      ["INCR", key],
      ["RPUSH", `l${key}`, value],
      ["DEL", key, `l${key}`],
    ],
    ...[
      ["HSET", `h${key}`, value, value],
      ["EXPIRE", key, "100000"],
      ["SELECT", key.slice(1)],
    ],
    ...[["SAVE"], random.below(3) === 0 ? ["FLUSHALL"] : ["FLUSHDB"]],
  ]);
}

/** A signal, or the words of a SHUTDOWN. */
type Stop = NodeJS.Signals | readonly string[];
const STOPS: readonly Stop[] = ["SIGTERM", "SIGINT", "SIGKILL", [], ["NOSAVE"]];

async function stop(server: Server, how: Stop): Promise<void> {
  if (typeof how === "string") await server.end(how);
  else {
    const client = await server.connect();
    await assert.rejects(client.call("SHUTDOWN", ...how));
    await server.end(undefined);
  }
}

describe("the default save points", { ...needsOurs(), ...needsPosix("signals") }, () => {
  for (const options of [{}, { appendonly: "yes" }] as Options[]) {
    const title = `writes, saves, stops and starts leave Redis's data: ${JSON.stringify(options)}`;
    test(title, needs("redis-8"), (t) =>
      withSeed(async (random) => {
        const [ours, theirs] = [folder(t), folder(t)];
        const history: string[] = [];
        for (let run = 0; run < RUNS; run++) {
          const servers = await Promise.all([
            start(ours, { ...DEFAULT_SAVE, ...options }),
            startReference({ dir: theirs, ...DEBUG, ...DEFAULT_SAVE, ...options }),
          ]);
          const clients = await Promise.all(servers.map((server) => server.connect()));
          const [mine, wanted] = await Promise.all(clients.map(digest));
          assert.equal(mine, wanted, history.join("\n"));
          for (let count = random.below(12); count > 0; count--) {
            const words = drawCommand(random);
            history.push(words.join(" "));
            await Promise.all(clients.map((client) => client.call(...words)));
          }
          const how = run === 0 ? "SIGINT" : random.pick(STOPS);
          history.push(`stop ${how}`);
          await Promise.all(servers.map((server) => stop(server, how)));
        }
      }),
    );
  }

  test("a primary that restarts leaves its replica the data", async (t) => {
    const options = { ...DEFAULT_SAVE, "repl-diskless-sync-delay": 0 };
    const dir = folder(t);
    let primary = await start(dir, options);
    const { port } = primary;
    const replica = await start(folder(t), { ...options, replicaof: ["127.0.0.1", port] });
    await say(await primary.connect(), "SET", "order", "paid");
    await primary.stop();
    primary = await start(dir, { ...options, port });
    const client = await primary.connect();
    await say(client, "SET", "later", "1");
    assert.equal(await say(client, "WAIT", "1", "0"), ":1");
    assert.equal(await say(await replica.connect(), "EXISTS", "order", "later"), ":2");
    await replica.stop();
    await primary.stop();
  });

  test("a second server that would save to the same file does not start", async (t) => {
    const dir = folder(t);
    const first = await start(dir, DEFAULT_SAVE);
    const { code, stderr } = await runZeroHop(commandLine({ dir, port: "auto" }));
    assert.equal(code, 1);
    assert.match(stderr, new RegExp(`process ${first.pid} already saves to .*dump.rdb`));
    assert.match(stderr, /with --dir$/m);
    for (const options of [{ save: "" }, { ...DEFAULT_SAVE, dbfilename: "other.rdb" }])
      await (await start(dir, options)).stop();
    await first.end("SIGKILL");
    await (await start(dir, DEFAULT_SAVE)).stop();
    assert.deepEqual(readdirSync(dir).sort(), ["dump.rdb", "other.rdb"]);
  });

  test("CONFIG SET takes the locks of the files that it names, and frees the others", async (t) => {
    const [dir, elsewhere] = [folder(t), folder(t)];
    const options = { "enable-protected-configs": "yes", threads: 2 };
    const servers = [
      await start(dir, { ...DEFAULT_SAVE, ...options, appendonly: "yes" }),
      await start(dir, { ...options, save: "" }),
    ];
    const clients = await Promise.all(servers.map((server) => server.connect()));
    const set = (n: number, ...words: string[]): Promise<string> =>
      say(clients[n]!, "CONFIG", "SET", ...words);
    const usedBy = (n: number): RegExp =>
      new RegExp(`^-ERR CONFIG SET failed .* process ${servers[n]!.pid} already uses `);
    assert.match(await set(1, "save", "900 1", "timeout", "77"), usedBy(0));
    assert.doesNotMatch(await say(clients[1]!, "CONFIG", "GET", "save", "timeout"), /900|77/);
    assert.match(await set(1, "appendonly", "yes"), usedBy(0));
    assert.equal(await set(1, "save", "900 1", "dbfilename", "other.rdb"), "+OK");
    assert.match(await set(0, "dbfilename", "other.rdb"), usedBy(1));
    assert.equal(await set(1, "dir", elsewhere, "dbfilename", "dump.rdb"), "+OK");
    assert.match(await set(1, "dir", dir), usedBy(0));
    const { stderr } = await runZeroHop(commandLine({ dir: elsewhere, port: "auto" }));
    assert.match(stderr, new RegExp(`process ${servers[1]!.pid} already saves`));
    assert.equal(await set(0, "save", ""), "+OK");
    assert.equal(await set(1, "dir", dir), "+OK");
    assert.deepEqual(readdirSync(elsewhere), []);
    // A lock that is about to be freed does not keep its own server out.
    const toggle = ["", "60 1"].map((points) => ["CONFIG", "SET", "save", points]);
    const read = ["CONFIG", "GET", "save"];
    const replies = await clients[1]!.pipeline([["MULTI"], ...toggle, read, ["EXEC"]]);
    assert.match(String(replies.at(-1)!.raw), /^\*3\s+\+OK\s+\+OK\s.*60 1/s);
    assert.match(await set(0, "save", "900 1"), usedBy(1));
    for (const server of servers) await server.stop();
    assert.deepEqual(readdirSync(dir).sort(), ["appendonlydir", "dump.rdb"]);
  });

  test("a log that is still open keeps its lock after CONFIG SET dir", async (t) => {
    const options = { save: "", appendonly: "yes", "enable-protected-configs": "yes" };
    const dir = folder(t);
    const server = await start(dir, options);
    const client = await server.connect();
    const isLocked = (): boolean => readdirSync(dir).some((name) => name.includes(".lock."));
    assert.equal(await say(client, "CONFIG", "SET", "dir", folder(t)), "+OK");
    assert.ok(isLocked());
    assert.equal(await say(client, "CONFIG", "SET", "appendonly", "no"), "+OK");
    assert.ok(!isLocked());
    await server.stop();
  });

  test("a server that cannot write its folder does not start", async (t) => {
    const dir = folder(t);
    chmodSync(dir, 0o555);
    const words = [await executable(), ...commandLine({ dir, port: "auto" })];
    // With that capability, root may write anywhere.
    const { code, stderr } = await (process.getuid?.() === 0
      ? runProgram("setpriv", ["--bounding-set=-dac_override", process.execPath, ...words])
      : runProgram(process.execPath, words));
    assert.equal(code, 1);
    assert.match(stderr, /cannot save to .*: Permission denied/);
    assert.match(stderr, REMEDY);
  });

  test("the log says what a stop and a crash would lose", async (t) => {
    for (const [options, line] of [
      [
        DEFAULT_SAVE,
        /Saving to \S+dump.rdb: a stop loses nothing, and a crash loses the writes since/,
      ],
      [{ ...DEFAULT_SAVE, "shutdown-on-sigint": "nosave" }, /a stop by SIGTERM loses nothing/],
      [{ save: "" }, /Saving nothing: a stop or a crash loses all writes/],
      [{ appendonly: "yes" }, /Logging to \S+appendonlydir: a stop or a crash loses nothing/],
    ] as const) {
      const server = await start(folder(t), options);
      assert.match(server.output(), line);
      await server.stop();
    }
  });
});

/** Folders and files that other servers have written too. */
import assert from "node:assert/strict";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { writeFileEnd, writeKey, writeSelect } from "../../src/rdb/file.ts";
import { writeModuleFields, writeModuleId } from "../../src/rdb/module-value.ts";
import { RdbWriter } from "../../src/rdb/writer.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { needs, needsOurs, needsPosix } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import {
  commandLine,
  type Options,
  runProgram,
  runZeroHop,
  type Server,
  startReference,
} from "../support/servers.ts";
import { say, start } from "./support.ts";

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

/** Increments a counter, stops the server, and returns the counter. */
async function visit(starting: Promise<Server>): Promise<[string, string]> {
  const server = await starting;
  const count = await say(await server.connect(), "INCR", "n");
  assert.equal((await server.end("SIGTERM")).code, 0);
  return [count, server.output()];
}

describe("a folder that is shared with Redis", { ...needsOurs(), ...needs("redis-8") }, () => {
  const IMAGE = { appendonly: "yes", "snapshot-on-shutdown": "yes" };

  test("Redis finds the last write, and its newer snapshot is reported and kept", async (t) => {
    const dir = folder(t);
    await visit(start(dir, IMAGE));
    const [second, quiet] = await visit(start(dir, IMAGE));
    assert.equal(second, ":2");
    assert.doesNotMatch(quiet, /Another server/);
    assert.equal((await visit(startReference({ dir, save: "3600 1" })))[0], ":3");
    const ofRedis = readFileSync(path.join(dir, "dump.rdb"));
    const [, log] = await visit(start(dir, IMAGE));
    const [, kept] = / # Another server has written dump.rdb, .* kept as (\S+)\. /.exec(log)!;
    assert.deepEqual(readFileSync(kept!), ofRedis);
  });

  test("so is that of a ZeroHop without the append-only file, but no older one", async (t) => {
    const dir = folder(t);
    await visit(start(dir, IMAGE));
    await visit(start(dir, { save: "3600 1" }));
    assert.match((await visit(start(dir, { appendonly: "yes" })))[1], /Another server/);
    utimesSync(path.join(dir, "dump.rdb"), 1000, 1000);
    assert.doesNotMatch((await visit(start(dir, IMAGE)))[1], /Another server/);
  });

  test("a snapshot that fails does not hold up the stop", async (t) => {
    const dir = folder(t);
    const server = await start(dir, IMAGE);
    mkdirSync(path.join(dir, "dump.rdb", "in-the-way"), { recursive: true });
    assert.match((await visit(Promise.resolve(server)))[1], /Failed to write dump.rdb/);
    assert.equal((await visit(start(dir, IMAGE)))[0], ":2");
  });
});

describe("a snapshot with keys of other types", needsOurs(), () => {
  type Value = readonly [type: number, write: (to: RdbWriter) => void];
  const text = (to: RdbWriter, value: string): void =>
    to.string(Buffer.from(value), 0, value.length);
  const MODULE_RECORD = 247;
  const STRING: Value = [0, (to) => text(to, "v")];
  const GRAPH: Value = [
    7,
    (to) => {
      writeModuleId(to, "graphdata", 3);
      // Longer than one read of the file.
      writeModuleFields(
        to,
        Array.from({ length: 200_000 }, (_, n) => (n % 2 ? -n : `node${n}`)),
      );
    },
  ];
  const PATH_HASH: Value = [
    23,
    (to) => {
      to.count(1);
      text(to, "/a");
      to.count(1);
      for (const word of ["field", "value"]) text(to, word);
    },
  ];

  function write(dir: string, head: string, values: Record<string, Value>): Buffer {
    const to = new RdbWriter();
    to.raw(Buffer.from(head), 0, head.length);
    writeSelect(to, 0);
    for (const [key, [type, value]] of Object.entries(values)) {
      writeKey(to, type === 0 ? 0 : 1, type, Buffer.from(key), 0, key.length);
      value(to);
    }
    writeFileEnd(to);
    const file = Buffer.from(to.bytes.subarray(0, to.length));
    writeFileSync(path.join(dir, "dump.rdb"), file);
    return file;
  }

  async function refusal(dir: string, options: Options = {}): Promise<string> {
    const { code, stdout, stderr } = await runZeroHop(
      commandLine({ dir, port: "auto", ...options }),
    );
    assert.equal(code, 1);
    return stdout + stderr;
  }

  const SKIP = { "rdb-skip-unsupported": "yes" };

  test("is refused by key and type, unless the keys are skipped, listed and kept", async (t) => {
    const dir = folder(t);
    const file = write(dir, "VALKEY081", { a: STRING, g: GRAPH, p: PATH_HASH, z: STRING });
    assert.match(
      await refusal(dir),
      /key "g" of database 0 is a value of the module type graphdata.*rdb-skip/,
    );
    assert.match(await refusal(dir, { ...SKIP, replicaof: "127.0.0.1 1" }), /key "g"/);
    const server = await start(dir, SKIP);
    const client = await server.connect();
    assert.deepEqual([await say(client, "DBSIZE"), await say(client, "TTL", "z")], [":2", ":-1"]);
    await client.call("SAVE");
    await server.stop();
    assert.match(server.output(), /Skipping the key "g".*\n.*Skipping the key "p".*a path hash/);
    const [kept] = readdirSync(path.join(dir, "discarded"));
    assert.deepEqual(readFileSync(path.join(dir, "discarded", kept!)), file);
  });

  function writeModuleData(dir: string): Buffer {
    const to = new RdbWriter();
    to.raw(Buffer.from("REDIS0012"), 0, 9);
    to.byte(MODULE_RECORD);
    writeModuleId(to, "graphdata", 3);
    writeModuleFields(to, [2, "a schema that no key holds, and that nothing else records"]);
    writeFileEnd(to);
    const file = Buffer.from(to.bytes.subarray(0, to.length));
    writeFileSync(path.join(dir, "dump.rdb"), file);
    return file;
  }

  test("opens in a store that may only read its folder", needsPosix("users"), async (t) => {
    const dir = folder(t);
    writeModuleData(dir);
    chmodSync(dir, 0o555);
    const source = `import { open } from ${JSON.stringify(STORE_URL)};
      await open().close();
      if (process.getuid() === 0) process.setuid(65534);
      console.log(open(${JSON.stringify({ dir, appendonly: false })}).call("PING"));`;
    const words = ["--input-type=module", "--eval", source];
    const { stdout, stderr } = await runProgram(process.execPath, words);
    chmodSync(dir, 0o700);
    assert.equal(stdout, "PONG\n", stderr);
  });

  test("is kept before a save replaces it, if only a module's own data is skipped", async (t) => {
    const dir = folder(t);
    const file = writeModuleData(dir);
    const [, log] = await visit(start(dir, { save: [] }));
    assert.match(log, /Skipping data of the module type graphdata/);
    const [kept] = readdirSync(path.join(dir, "discarded"));
    assert.deepEqual(readFileSync(path.join(dir, "discarded", kept!)), file);
  });

  test("is refused if the end of such a value cannot be found", async (t) => {
    const dir = folder(t);
    write(dir, "REDIS0017", { b: [33, STRING[1]] });
    assert.match(
      await refusal(dir, SKIP),
      /"b" of database 0 is a Roaring bitmap.*cannot be skipped/,
    );
  });
});

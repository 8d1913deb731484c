/** The code's paths for macOS, as far as Linux can run them. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, renameSync, utimesSync } from "node:fs";
import { createServer } from "node:net";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { ask } from "../cluster/nodes.ts";
import { needs, needsLinux } from "../support/environment.ts";
import { onMachine } from "../support/machine.ts";
import { closeServer, removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";

const environment = { ...onMachine({ platform: "darwin" }), ZEROHOP_IO: "auto" };

function folder(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

describe("as on macOS", needsLinux(), () => {
  test("maxclients fits a limit of 256 open files", needs("prlimit"), async () => {
    const through = ["prlimit", "--nofile=256:256"];
    const server = await startZeroHop({ threads: 2 }, { environment, through });
    assert.match(
      server.output(),
      /Current maximum open files is 256\. maxclients has been reduced/,
    );
    assert.match(await ask(server, "INFO"), /used_memory_rss:[1-9]/);
    await server.stop();
  });

  test("threads get their connections with a long TMPDIR", async (t) => {
    const TMPDIR = path.join(folder(t), "t".repeat(100));
    mkdirSync(TMPDIR);
    const server = await startZeroHop({ threads: 2 }, { environment: { ...environment, TMPDIR } });
    for (const n of [1, 2, 3, 4]) assert.equal(await ask(server, "INCR n"), String(n));
    assert.match(await ask(server, "INFO server"), /io_path:libuv/);
    await server.stop();
    assert.deepEqual(readdirSync(path.dirname(TMPDIR), { recursive: true }), [
      path.basename(TMPDIR),
    ]);
  });

  test("a lock that refuses connections holds while its process lives", async (t) => {
    const options = { dir: folder(t), appendonly: "yes" };
    const [bound, entry] = ["s", `zerohop.lock.${process.pid}.0123456789ab`].map((name) =>
      path.join(options.dir, name),
    ) as [string, string];
    const socket = createServer();
    await new Promise<void>((listening) => socket.listen(bound, listening));
    renameSync(bound, entry);
    await closeServer(socket);
    await assert.rejects(startZeroHop(options, { environment }), /already used/);
    // Now it is the lock of an earlier process with the same id.
    utimesSync(entry, 0, 0);
    await (await startZeroHop(options, { environment })).stop();
  });

  test("a lock ignores the case of the file's name", async (t) => {
    const options = { dir: folder(t), appendonly: "yes" };
    const first = await startZeroHop({ ...options, appendfilename: "a.aof" }, { environment });
    const second = startZeroHop({ ...options, appendfilename: "A.AOF" }, { environment });
    await assert.rejects(second, /already used/);
    await first.stop();
  });
});

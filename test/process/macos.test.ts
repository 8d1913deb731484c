/** The code's paths for macOS, as far as Linux can run them. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, renameSync, utimesSync } from "node:fs";
import { createServer } from "node:net";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { ask } from "../cluster/nodes.ts";
import { executable } from "../support/build.ts";
import { needs, needsLinux, needsNamespaces } from "../support/environment.ts";
import { onMachine } from "../support/machine.ts";
import { closeServer, freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram, startZeroHop } from "../support/servers.ts";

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

  test("a server warns only if another one has its port on loopback", async (t) => {
    const port = await freePort();
    // Linux refuses the overlap that macOS allows, so the server takes another address.
    const logOf = async (): Promise<string> => {
      const server = await startZeroHop({ port, bind: "127.0.0.2" }, { environment });
      await server.stop();
      return server.output();
    };
    assert.doesNotMatch(await logOf(), /Another server/);
    const other = createServer((peer) => peer.on("error", () => undefined).resume());
    await new Promise<void>((listening) => other.listen(port, "127.0.0.1", listening));
    t.after(() => closeServer(other));
    assert.match(await logOf(), RegExp(`Another server already answers on port ${port} of 127`));
  });

  test("a failure on port 7000 names AirPlay", needsNamespaces(), async () => {
    const hold = `require("net").createServer().listen(7000, () => {
      const { status } = require("child_process").spawnSync(process.execPath, process.argv.slice(1), { stdio: "inherit" });
      process.exit(status);
    })`;
    const words = ["--net", process.execPath, "-e", hold, await executable(), "--port", "7000"];
    const { code, stderr } = await runProgram("unshare", [...words, "--save", ""], { environment });
    assert.equal(code, 1);
    assert.match(stderr, /port 7000: address already in use \(AirPlay Receiver uses this port\)/);
  });

  test("a leftover lock that cannot be opened is ignored; any other error names it", async (t) => {
    const options = { dir: folder(t), appendonly: "yes" };
    const first = await startZeroHop(options);
    await ask(first, "SET k v");
    await first.end("SIGKILL");
    const name = readdirSync(options.dir).find((entry) => entry.includes(".lock."))!;
    const preload = JSON.stringify(path.join(import.meta.dirname, "leftover-lock-preload.js"));
    const startWith = (code: string) => {
      const ZEROHOP_TEST_LEFTOVER = JSON.stringify({ code, name });
      const NODE_OPTIONS = `--require ${preload}`;
      return startZeroHop(options, { environment: { NODE_OPTIONS, ZEROHOP_TEST_LEFTOVER } });
    };
    await assert.rejects(
      startWith("EIO"),
      RegExp(`already used.*${name} cannot be checked \\(EIO`),
    );
    const second = await startWith("ENOTSUP");
    assert.match(second.output(), RegExp(`Ignoring the lock \\S+${name}`));
    assert.equal(await ask(second, "GET k"), "v");
    await assert.rejects(startWith("ENOTSUP"), RegExp(`already used.*process ${second.pid}`));
    await second.stop();
  });

  test("a lock ignores the case of the file's name", async (t) => {
    const options = { dir: folder(t), appendonly: "yes" };
    const first = await startZeroHop({ ...options, appendfilename: "a.aof" }, { environment });
    const second = startZeroHop({ ...options, appendfilename: "A.AOF" }, { environment });
    await assert.rejects(second, /already used/);
    await first.stop();
  });
});

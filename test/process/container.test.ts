/** The server as the image runs it: process 1, no root, a read-only package, and limits. */
import assert from "node:assert/strict";
import { chmodSync, cpSync, existsSync } from "node:fs";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { copyPackage } from "../support/build.ts";
import { needsNamespaces, needsOurs } from "../support/environment.ts";
import { container, type Machine, MIB, onMachine } from "../support/machine.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";

const NOBODY = "65534";
const CACHE = { threads: "auto", "maxmemory-policy": "allkeys-lru" };

function startOn(machine: Machine, options: Options): Promise<Server> {
  return startZeroHop(options, { environment: onMachine(machine) });
}

function threadsOf(server: Server): number {
  return Number(/, (\d+) threads, /.exec(server.output())?.[1]);
}

/** Writes values of 16 KiB, and returns how many keys the server has evicted. */
async function write(client: RespClient, bytes: number): Promise<number> {
  const value = "x".repeat(16 * 1024);
  for (let i = 0; i < bytes / MIB; i++) {
    const batch = Array.from({ length: 64 }, (_, n) => ["SET", `key:${i}:${n}`, value]);
    for (const { reply } of await client.pipeline(batch))
      assert.equal(show(reply), "+OK", `after ${i} MiB`);
  }
  return Number(/evicted_keys:(\d+)/.exec(textOf((await client.call("INFO", "stats")).reply))?.[1]);
}

describe("limits of a control group", needsOurs(), () => {
  test("a cache in 512 MiB on a host with 8 processors evicts at maxmemory", async () => {
    const server = await startOn(container(8, 512 * MIB), { ...CACHE, maxmemory: "256mb" });
    assert.ok((await write(await server.connect(), 300 * MIB)) > 0);
    assert.doesNotMatch(server.output(), /WARNING.*maxmemory/);
    await server.stop();
  });

  test("a cache whose maxmemory does not fit warns, and evicts sooner", async () => {
    const server = await startOn(container(16, 256 * MIB), { ...CACHE, maxmemory: "1gb" });
    assert.equal(threadsOf(server), 1);
    assert.match(server.output(), /WARNING: maxmemory .* Eviction begins at \d+ bytes/);
    assert.ok((await write(await server.connect(), 150 * MIB)) > 0);
    await server.stop();
  });

  test("so does one whose chunks cannot hold maxmemory", async () => {
    const server = await startZeroHop({ ...CACHE, maxmemory: "1gb", "memory-chunk": "8mb" });
    assert.ok((await write(await server.connect(), 280 * MIB)) > 0);
    await server.stop();
  });

  test("threads are as many as memory allows, and owners as many as processors", async () => {
    const options = { threads: "auto", "shard-owners": "yes", "shard-owners-port": "auto" };
    const server = await startOn(container(4, 1024 * MIB), options);
    assert.deepEqual([threadsOf(server), server.ownerPorts.length], [2, 4]);
    await server.stop();
  });

  const slices = {
    "version 2": {
      "/proc/self/cgroup": "0::/data.slice/zerohop.service",
      "/sys/fs/cgroup/data.slice/cpu.max": "300000 100000",
      "/sys/fs/cgroup/data.slice/memory.max": String(2048 * MIB),
      "/sys/fs/cgroup/data.slice/zerohop.service/cpu.max": "max 100000",
      "/sys/fs/cgroup/data.slice/zerohop.service/memory.max": String(3072 * MIB),
    },
    "version 1": {
      "/proc/self/cgroup": "3:cpu,cpuacct:/data/zerohop\n2:memory:/data/zerohop",
      "/sys/fs/cgroup/cpu/data/cpu.cfs_quota_us": "150000",
      "/sys/fs/cgroup/cpu/data/cpu.cfs_period_us": "50000",
      "/sys/fs/cgroup/cpu/data/zerohop/cpu.cfs_quota_us": "-1",
      "/sys/fs/cgroup/memory/data/memory.limit_in_bytes": String(2048 * MIB),
      "/sys/fs/cgroup/memory/data/zerohop/memory.limit_in_bytes": "9223372036854771712",
    },
    "a container of version 1, which cannot see that group": {
      "/proc/self/cgroup": "3:cpu,cpuacct:/task/zerohop\n2:memory:/task/zerohop",
      "/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "150000",
      "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "50000",
      "/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712",
      "/sys/fs/cgroup/memory/memory.stat": `rss 0\nhierarchical_memory_limit ${2048 * MIB}\n`,
    },
  };
  for (const [version, files] of Object.entries(slices)) {
    test(`those of a parent group hold, in ${version}`, async () => {
      const server = await startOn({ processors: 8, files }, { ...CACHE, maxmemory: "2gb" });
      assert.equal(threadsOf(server), 3);
      assert.match(server.output(), new RegExp(`heap can hold \\(${(2048 - 260) * MIB} bytes`));
      await server.stop();
    });
  }
});

/** The test's own Node and package may lie where only root can read them. */
async function startInImage(t: TestContext, options: Options): Promise<[Server, image: string]> {
  const [image, dir] = [temporaryFolder(), temporaryFolder()];
  t.after(() => [image, dir].forEach(removeFolder));
  const entry = await copyPackage(image);
  cpSync(process.execPath, path.join(image, "node"));
  chmodSync(image, 0o755);
  chmodSync(dir, 0o777);
  const through = [
    ...["unshare", "--pid", "--fork", "--kill-child"],
    ...["setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups", "--pdeathsig", "keep"],
  ];
  const launch = {
    through,
    node: path.join(image, "node"),
    entry,
    environment: { NODE_OPTIONS: "" },
  };
  const server = await startZeroHop({ dir, appendonly: "yes", ...options }, launch);
  assert.match(server.output(), /^1:M /m);
  return [server, image];
}

describe("as process 1, without root", { ...needsOurs(), ...needsNamespaces() }, () => {
  test("it serves from a package that it cannot write, and keeps its data", async (t) => {
    const [server, image] = await startInImage(t, {});
    const client = await server.connect();
    assert.equal(show((await client.call("SET", "key", "value")).reply), "+OK");
    client.sendRaw("SHUTDOWN\r\n");
    assert.deepEqual(await server.end(undefined), { code: 0, signal: null });
    assert.ok(!existsSync(path.join(image, "dist/.cache")));
    const next = await startZeroHop({ dir: server.folder, appendonly: "yes" });
    assert.equal(textOf((await (await next.connect()).call("GET", "key")).reply), "value");
    await next.stop();
  });

  for (const threads of [1, 4]) {
    test(`a failed thread of ${threads} ends the process`, async (t) => {
      const [server] = await startInImage(t, { threads, "enable-debug-command": "yes" });
      (await server.connect()).sendRaw("DEBUG PANIC\r\n");
      assert.notEqual((await server.end(undefined, 20_000)).code, 0);
      assert.match(server.output(), /BUG REPORT: thread \d+ failed/);
    });
  }
});

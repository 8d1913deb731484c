/** Memory pressure under cgroup v2, which also charges a container for its sockets. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { outcomeOf } from "../abuse/capped-server.ts";
import { figure } from "../replication/support.ts";
import { makeMemoryGroup } from "../support/memory-group.ts";
import { until } from "../support/owners.ts";
import { encodeCommand, type RespClient } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { connect, fill, LIMIT_MS, MIB, needsArm, pageOf } from "./guest.ts";

test("frozen readers do not get a server killed under cgroup v2", needsArm(), async () => {
  assert.match(readFileSync("/proc/self/cgroup", "utf8"), /^0::/);
  const group = makeMemoryGroup(300 * MIB);
  if (typeof group === "string") assert.fail(group);
  const launch = { through: group.through, environment: { ZEROHOP_IO: "aio" } };
  const server = await startZeroHop({ save: "", maxmemory: "100mb" }, launch);
  const [admin, ...readers] = (await connect(server, 201)) as [RespClient, ...RespClient[]];
  await fill(admin, 160);
  // Replies share large values, so these are made of a small one.
  await admin.call("SET", "small", "v".repeat(10_000));
  const requests = Array(12).fill(encodeCommand(["MGET", ...Array(100).fill("small")]));
  for (const reader of readers) {
    reader.socket.pause();
    reader.sendRaw(Buffer.concat(requests));
  }
  await until("pressure", async () => Number(await figure(admin, "buffer_waits")) > 0, LIMIT_MS);
  assert.equal(await outcomeOf(admin.call("DBSIZE")), ":161");
  for (const reader of readers) reader.close();
  for (let n = 0; n < 160; n += 19)
    assert.ok((await admin.call("GET", `k${n}`)).raw.includes(pageOf(n)), `k${n}`);
  assert.equal(group.kills(), 0);
  await server.stop();
});

test("the start warns of a memory.high below the limit", needsArm(), async () => {
  for (const highMib of [250, 300]) {
    const group = makeMemoryGroup(300 * MIB);
    if (typeof group === "string") assert.fail(group);
    writeFileSync(`${group.folder}/memory.high`, `${highMib * MIB}`);
    const server = await startZeroHop({ save: "" }, { through: group.through });
    await server.stop();
    assert.equal(/WARNING: memory\.high is \d+ bytes/.test(server.output()), highMib < 300);
  }
});

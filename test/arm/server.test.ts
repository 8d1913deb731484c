/** A server on arm64: its rings and threads, and its freed pages. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { anyWrite, figure, say } from "../replication/support.ts";
import { until } from "../support/owners.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { connect, fill, LIMIT_MS, MIB, needsArm, pageOf } from "./guest.ts";

const OPTIONS = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0, save: "" };
const seed = testSeed(1);

describe(`on arm64 (${seedText(seed)})`, needsArm(), () => {
  for (const io of ["aio", "io_uring", "libuv"]) {
    test(`two threads on ${io} serve, log and replicate`, async () => {
      assert.equal(process.arch, "arm64");
      const launch = { environment: { ZEROHOP_IO: io } };
      const primary = await startZeroHop({ ...OPTIONS, threads: 2, appendonly: "yes" }, launch);
      const replicaof = `127.0.0.1 ${primary.port}`;
      const replica = await startZeroHop({ ...OPTIONS, replicaof }, launch);
      const [[admin, ...writers], [copy]] = [await connect(primary, 9), await connect(replica, 1)];
      assert.equal(await figure(admin!, "io_path"), io);
      await Promise.all(
        writers.map(async (client, n) => {
          const random = new Random(seed + n);
          for (let round = 0; round < 25; round++)
            await client.pipeline([
              ["INCR", "n"],
              ...Array.from({ length: 19 }, () => anyWrite(random)),
            ]);
        }),
      );
      await fill(admin!, 4);
      assert.match(await say(admin!, "GET", "n"), /\b200\b/);
      const digestOf = (client: RespClient) => say(client, "DEBUG", "DIGEST");
      await until(
        "equal copies",
        async () => (await digestOf(admin!)) === (await digestOf(copy!)),
        LIMIT_MS,
      );
      await replica.stop();
      await primary.stop();
    });
  }

  test("freed pages go back to the system, and the values between them stay", async () => {
    const server = await startZeroHop(OPTIONS);
    const [client] = (await connect(server, 1)) as [RespClient];
    const resident = (): number =>
      1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"))![1]);
    await fill(client, 200);
    const full = resident();
    for (let n = 0; n < 200; n++) if (n % 20 !== 0) await client.call("DEL", `k${n}`);
    await client.call("MEMORY", "PURGE");
    assert.ok(resident() < full - 50 * MIB, `${resident()} bytes after ${full}`);
    for (let n = 0; n < 200; n += 20)
      assert.ok((await client.call("GET", `k${n}`)).raw.includes(pageOf(n)), `k${n}`);
    await server.stop();
  });
});

/** The lab notices real damage, and leaves nothing behind. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { generate } from "../../bench/generator.ts";
import { witness } from "../../bench/lab/ledger.ts";
import { generatorData, readsAt } from "../../bench/lab/routing.ts";
import { ClusterClient } from "../../src/client/routing/cluster-client.ts";
import { until } from "../replication/support.ts";
import { executable } from "../support/build.ts";
import { needsLinux, needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";
import { LAB, programAt, runLab } from "./lab.ts";

/** The letter of /proc, or "Z" for a process that has ended. */
function stateOf(pid: string): string {
  try {
    return /\) (\w) /.exec(readFileSync(`/proc/${pid}/stat`, "latin1"))![1]!;
  } catch {
    return "Z";
  }
}

function childrenOf(parent: number): string[] {
  return readFileSync(`/proc/${parent}/task/${parent}/children`, "latin1").match(/\d+/g) ?? [];
}

describe("the lab's verdict", needsOurs(), () => {
  test("a lost key and a key on the wrong node give exit code 1", async () => {
    const words = ["skew", "--no-redis", "--entry", programAt("./saboteur")];
    const { code, stdout } = await runLab(words, { LAB_TEST_MAIN: await executable() });
    assert.deepEqual(stdout.match(/^FAILED.*/gm), [
      "FAILED skew: values lost on A: 1",
      "FAILED skew: keys misrouted to A: 1",
    ]);
    assert.doesNotMatch(stdout, /misrouted nothing/);
    assert.equal(code, 1);
  });

  test("the ledger counts a lost write and a doubled one", async (t) => {
    const server = await startZeroHop();
    const client = await ClusterClient.connect("127.0.0.1", server.port);
    t.after(() => client.quit().then(() => server.stop()));
    assert.equal((await witness(client, ["sound"], async () => {})).lost, 0);
    const { errors, lost } = await witness(client, ["damaged"], async () => {
      await client.hdel("damaged", "write0");
      await client.hincrby("damaged", "write1", 1);
    });
    assert.deepEqual({ errors, lost }, { errors: 0, lost: 2 });
  });

  test("the generator counts a port that serves another port's keys", async (t) => {
    const server = await startZeroHop({ "shard-owners": 2 });
    t.after(() => server.stop());
    await generatorData(100, [0, 16383]).load(server.port);
    const misroutedAt = async (first: number): Promise<number> => {
      const map = [
        { first: 0, last: 8191, port: first },
        { first: 8192, last: 16383, port: server.ownerPorts[1]! },
      ];
      const plan = { ...readsAt(map, 100, false), connections: 1, requestsMax: 200 };
      return (await generate(plan, undefined)).misrouted;
    };
    assert.equal(await misroutedAt(server.ownerPorts[0]!), 0);
    assert.ok((await misroutedAt(server.port)) > 0);
  });

  test("Ctrl-C ends every server, even a frozen one", needsLinux(), async (t) => {
    const TMPDIR = temporaryFolder();
    const words = [LAB, "failover", "--small", "--no-redis", "--entry", await executable()];
    const lab = spawn(process.execPath, words, {
      env: { ...process.env, TMPDIR },
      stdio: "ignore",
    });
    t.after(() => {
      lab.kill("SIGTERM");
      removeFolder(TMPDIR);
    });
    let servers: string[] = [];
    await until("a server is frozen", async () => {
      servers = childrenOf(lab.pid!);
      return servers.some((pid) => stateOf(pid) === "T");
    });
    const folders = (): string[] => readdirSync(TMPDIR).filter((name) => /bench/.test(name));
    assert.equal(folders().length, 6);
    lab.kill("SIGINT");
    assert.deepEqual(await once(lab, "exit"), [130, null]);
    await until("all have ended", async () => servers.every((pid) => stateOf(pid) === "Z"));
    assert.deepEqual(folders(), []);
  });
});

/** The real images under Podman. `.ci/image` builds them, and runs this file. */
import assert from "node:assert/strict";
import { chmodSync, chownSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { applicationMix, RATE_LIMITER, type Request } from "../../bench/application/mix.ts";
import { FILL, MAKERS } from "../../bench/application/shapes.ts";
import { eventually } from "../client/load.ts";
import { makeCertificate } from "../support/certificate.ts";
import { repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { seedText, testSeed } from "../support/random.ts";
import { show } from "../support/resp-parser.ts";
import { runProgram, startReference } from "../support/servers.ts";
import { deployPath } from "./files.ts";

type Options = { host: string; port: number; tls: object; retryStrategy(): null };

const PLAIN = "zerohop:local";
const LIKE_REDIS = `${PLAIN}-like-redis`;
const seed = testSeed(1);
const isPrepared = process.env["ZEROHOP_TEST_PODMAN"] !== undefined;

async function attempt(...words: string[]): Promise<{ ok: boolean; text: string }> {
  const { code, stdout, stderr } = await runProgram("podman", words);
  // Without systemd, Podman complains on stderr about the timers of health checks.
  return { ok: code === 0, text: (code === 0 ? stdout : stdout + stderr).trim() };
}

async function podman(...words: string[]): Promise<string> {
  const { ok, text } = await attempt(...words);
  assert.ok(ok, `podman ${words.join(" ")}: ${text}`);
  return text;
}

/** Starts the container `redis`, and waits for its server. */
async function serve(t: TestContext, ...words: string[]): Promise<void> {
  t.after(() => attempt("rm", "-fv", "-t", "0", "redis"));
  await podman("run", "-d", "--replace", "--name", "redis", "--network", "app", ...words);
  await eventually(async () => /Ready to accept/.test(await podman("logs", "redis")));
}

const address = (): Promise<string> =>
  podman("inspect", "-f", "{{.NetworkSettings.Networks.app.IPAddress}}", "redis");
const inside = (line: string): Promise<string> => podman("exec", "redis", "sh", "-c", line);
const beside = (...words: string[]): Promise<string> =>
  podman("run", "--rm", "--network", "app", PLAIN, "redis-cli", "-h", "redis", ...words);

function volume(t: TestContext): string {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  return dir;
}

/** Increments `n` with Redis, and leaves the files as Redis's image does. */
async function incrementByRedis(dir: string): Promise<string> {
  const redis = await startReference({ dir, save: "3600 1" });
  const { reply } = await (await redis.connect()).call("INCR", "n");
  await redis.end("SIGTERM");
  for (const file of [dir, path.join(dir, "dump.rdb")]) {
    chownSync(file, 999, 999);
    chmodSync(file, file === dir ? 0o755 : 0o600);
  }
  return show(reply);
}

describe("the images", isPrepared ? {} : { skip: "run .ci/image" }, () => {
  before(() => podman("network", "create", "app"));
  after(() => podman("network", "rm", "-f", "app"));

  test("the documented command serves as user 1000, and is healthy", async (t) => {
    await serve(
      t,
      "-v",
      "zerohop:/data",
      "-e",
      "ZEROHOP_REQUIREPASS=pw",
      PLAIN,
      "--maxmemory",
      "1gb",
    );
    assert.equal(await beside("--no-auth-warning", "-a", "pw", "ping"), "PONG");
    assert.equal(await inside("stat -c %u /proc/1 /data/appendonlydir"), "1000\n1000");
    await podman("healthcheck", "run", "redis");
    assert.doesNotMatch(await podman("logs", "redis"), /protected-mode refuses/);
  });

  test("deploy/compose.yaml starts a server", async (t) => {
    const compose = (...words: string[]) =>
      runProgram("podman-compose", ["-f", deployPath("compose.yaml"), ...words], {
        environment: { ZEROHOP_PASSWORD: "pw" },
        folder: repositoryRoot,
      });
    t.after(() => compose("down", "-v"));
    const { stdout, stderr } = await compose("up", "-d", "--no-build");
    const name = await podman("ps", "--format", "{{.Names}}");
    assert.match(name, /zerohop/, stdout + stderr);
    await eventually(async () => (await attempt("healthcheck", "run", name)).ok);
    assert.match(await podman("exec", name, "redis-cli", "-a", "pw", "ping"), /PONG/);
  });

  test("only like-redis accepts other containers without a password, and warns", async (t) => {
    await serve(t, PLAIN);
    assert.match(
      (await attempt("run", "--rm", "--network", "app", PLAIN, "cli", "-h", "redis", "ping")).text,
      /DENIED/,
    );
    await serve(t, LIKE_REDIS);
    assert.equal(await beside("ping"), "PONG");
    assert.match(await podman("logs", "redis"), / # .*there is no password/);
    assert.equal(await inside("valkey-cli --raw incr n && stat -c %u /proc/1 && ls"), "1\n999");
  });

  test("a command may be options, a file, a server's name or any program", async (t) => {
    const dir = volume(t);
    // Mounted files may be executable, and have the name of a program.
    writeFileSync(path.join(dir, "test"), "maxclients 77\n", { mode: 0o777 });
    chmodSync(dir, 0o777);
    const OPTIONS = ["--maxclients", "77"];
    for (const command of [
      ["test"],
      ["/data/test"],
      ["zerohop", ...OPTIONS],
      ["valkey-server", "/data/test"],
      ["/usr/local/bin/redis-server", ...OPTIONS],
      ["/bin/sh", "-c", "exec redis-server --maxclients 77"],
    ]) {
      await serve(t, "-v", `${dir}:/data`, PLAIN, ...command);
      assert.equal(await inside("redis-cli config get maxclients"), "maxclients\n77", `${command}`);
    }
    assert.equal(await podman("run", "--rm", LIKE_REDIS, "echo", "a b"), "a b");
    for (const words of [["--version"], ["redis-server", "--version"]])
      assert.match(await podman("run", "--rm", PLAIN, ...words), /^ZeroHop server v=/);
  });

  test("Redis's volume goes to like-redis and back, and the plain image names the remedy", async (t) => {
    const dir = volume(t);
    await incrementByRedis(dir);
    assert.match(
      (await attempt("run", "--rm", "-v", `${dir}:/data`, PLAIN)).text,
      /chown -R 1000 \/data/,
    );
    await serve(t, "-v", `${dir}:/data`, LIKE_REDIS);
    assert.equal(await inside("redis-cli incr n"), "2");
    await podman("stop", "redis");
    assert.deepEqual(readdirSync(dir), ["dump.rdb"]);
    assert.equal(await incrementByRedis(dir), ":3");
  });

  for (const shell of ["sh -c", "/bin/sh -ec", "sh -eu -c"]) {
    test(`a server that ${shell} has started saves at a stop`, async (t) => {
      const dir = volume(t);
      const command = [...shell.split(" "), "cd /data && redis-server\n"];
      await serve(t, "-v", `${dir}:/data`, LIKE_REDIS, ...command);
      assert.equal(await inside("redis-cli incr n"), "1");
      await podman("stop", "redis");
      assert.equal(await incrementByRedis(dir), ":2");
    });
  }

  /** Starts a primary with an AOF and a replica. Returns the options of a TLS client. */
  async function serveWithReplica(t: TestContext): Promise<Options> {
    const dir = volume(t);
    const files = makeCertificate(dir, "DNS:redis");
    for (const file of [dir, ...Object.values(files)]) chownSync(file, 1000, 1000);
    const directives = {
      ...files,
      "tls-port": "6380",
      "tls-auth-clients": "no",
      "tls-replication": "yes",
      "protected-mode": "no",
      "enable-debug-command": "yes",
    };
    const flags = Object.entries(directives).flatMap(([name, value]) => [`--${name}`, value]);
    const server = ["-v", `${dir}:${dir}`, PLAIN, ...flags];
    await serve(t, ...server);
    t.after(() => attempt("rm", "-fv", "-t", "0", "replica"));
    const replicaOf = ["--replicaof", "redis", "6380"];
    await podman("run", "-d", "--name", "replica", "--network", "app", ...server, ...replicaOf);
    const tls = { ca: readFileSync(files["tls-ca-cert-file"]), servername: "redis" };
    await eventually(async () => /state=online/.test(await inside("redis-cli info replication")));
    return { host: await address(), port: 6380, tls, retryStrategy: () => null };
  }

  async function assertEqualCopies(): Promise<void> {
    assert.ok(Number(await inside("redis-cli dbsize")) > 1000);
    await inside("redis-cli debug set-active-expire 0");
    await eventually(async () => {
      const digests = await inside("redis-cli debug digest; redis-cli -h replica debug digest");
      return /^([0-9a-f]{40})\n\1$/.test(digests);
    });
  }

  const sendAll = (client: Redis, commands: Request): Promise<unknown> =>
    Promise.all(commands.map(([name, ...words]) => client.call(name!, ...words)));

  test(`an application's traffic over TLS reaches the AOF and a replica (${seedText(seed)})`, async (t) => {
    const options = await serveWithReplica(t);
    const nextRequest = applicationMix({ seed });
    const visit = async (): Promise<void> => {
      const client = new Redis(options);
      await client.script("LOAD", RATE_LIMITER);
      for (let n = 0; n < 2000; n++) await sendAll(client, nextRequest());
      assert.deepEqual(await client.call("WAITAOF", 1, 1, 60_000), [1, 1]);
      await client.quit();
    };
    await Promise.all(Array.from({ length: 16 }, visit));
    await assertEqualCopies();
  });

  test("under the default seccomp profile, aio carries each shape of traffic", async (t) => {
    const { host } = await serveWithReplica(t);
    const connect = (): Redis => new Redis({ host, retryStrategy: () => null });
    assert.match(await inside("redis-cli info server"), /^io_path:aio\r$/m);
    assert.match(await inside("cat /proc/1/status"), /^Seccomp:\s+2$/m);
    const first = connect();
    await first.eval(FILL, 0, "");
    await first.script("LOAD", RATE_LIMITER);
    await first.quit();
    const shapes = Object.values(MAKERS).map(({ make }) => make(""));
    const visit = async (): Promise<void> => {
      const waiting = connect();
      let client = connect();
      for (let n = 0; n < 400; n++) {
        const { blocking, commands, reconnects } = shapes[n % shapes.length]!();
        if (reconnects) client = await client.quit().then(connect);
        await Promise.all([
          sendAll(waiting, blocking ? [blocking] : []),
          sendAll(client, commands),
        ]);
      }
      assert.deepEqual(await client.call("WAITAOF", 1, 1, 60_000), [1, 1]);
      await Promise.all([waiting.quit(), client.quit()]);
    };
    await Promise.all(Array.from({ length: 16 }, visit));
    await assertEqualCopies();
  });

  for (const image of [PLAIN, LIKE_REDIS]) {
    test(`${image}, stopped under writes, leaves all that it has acknowledged`, async (t) => {
      const dir = volume(t);
      chownSync(dir, 1000, 1000);
      await serve(t, "-v", `${dir}:/data`, image, "--requirepass", "pw");
      const host = await address();
      const client = new Redis({ host, password: "pw", retryStrategy: () => null });
      client.on("error", () => {});
      let acknowledged = await client.incr("n");
      const writing = (async () => {
        for (;;) acknowledged = await client.incr("n");
      })().catch(() => {});
      await podman("stop", "redis");
      await writing;
      assert.equal(statSync(path.join(dir, "dump.rdb")).uid, image === PLAIN ? 1000 : 999);
      await serve(t, "-v", `${dir}:/data`, LIKE_REDIS);
      assert.ok(Number(await inside("redis-cli get n")) >= acknowledged);
      const appendonly = image === PLAIN ? "yes" : "no";
      assert.equal(await inside("redis-cli config get appendonly"), `appendonly\n${appendonly}`);
    });
  }
});

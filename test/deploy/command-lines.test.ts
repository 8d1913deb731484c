/**
 * Runs the command lines, variables and probes of `deploy/` without a container or a service
 * manager. Only addresses, ports, folders and the number of threads are replaced.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { parse, parseAllDocuments } from "yaml";
import { metricFamilies } from "../../src/admin/metrics-page.ts";
import { eventually } from "../client/load.ts";
import { executable } from "../support/build.ts";
import { needsOurs, needsPosix, repositoryRoot } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { type Options, runProgram, type Server, startZeroHop } from "../support/servers.ts";
import { done } from "../tool/driver.ts";
import { dashboardQueries, deployPath, deployText } from "./files.ts";

type Variables = Record<string, string>;
type Probe = { httpGet: { path: string } };
type Container = {
  args: string[];
  env: { name: string; valueFrom: { fieldRef?: { fieldPath: string } } }[];
  readinessProbe: Probe;
  livenessProbe: Probe;
};

const host = "127.0.0.1";
const password = "a secret";
const LOCAL: Options = { bind: host, "admin-bind": host, threads: 1 };

/** The arguments of each instruction of this kind in the default image's stages. */
function instructions(name: string): string[] {
  const stages = deployText("Dockerfile").split(/^FROM /m);
  const own = stages.filter((stage) => !/^\S+ AS (?:build|like-redis)/.test(stage)).join("");
  return [...own.matchAll(new RegExp(`^${name} (.*)`, "gm"))].map(([, rest]) => rest!);
}

async function statusOf(server: Server, page: string): Promise<number> {
  const answer = await fetch(`http://${server.listeners.get("admin")}${page}`);
  await answer.text();
  return answer.status;
}

function connect(t: TestContext, options: object): Redis {
  const client = new Redis({ host, maxRetriesPerRequest: null, ...options });
  // It connects again by itself.
  client.on("error", () => {});
  t.after(() => client.disconnect());
  return client;
}

describe("deploy/", needsOurs(), () => {
  const root = temporaryFolder();
  const imageVariables = Object.fromEntries(instructions("ENV").map((pair) => pair.split("=")));
  let entry = "";

  before(async () => {
    const built: Variables = { dist: path.dirname(await executable()) };
    for (const line of instructions("COPY")) {
      const [, ...sources] = line.split(" ").map((word) => word.replace("/src/", ""));
      const target = path.join(root, sources.pop()!);
      for (const source of sources) {
        const to = target.endsWith("/") ? target + path.basename(source) : target;
        mkdirSync(path.dirname(to), { recursive: true });
        cpSync(built[source] ?? path.join(repositoryRoot, source), to, { recursive: true });
      }
    }
    entry = path.join(root, /^main=(.*)/m.exec(deployText("docker-entrypoint.sh"))![1]!);
  });
  after(() => removeFolder(root));

  async function run(
    t: TestContext,
    args: string[],
    variables: Variables,
    own: Options,
  ): Promise<Server> {
    const options: Options = {};
    for (let i = 0; i < args.length; i += 2) options[args[i]!.slice(2)] = args[i + 1]!;
    assert.match(String(options["admin-bind"]), /^\*( -::\*)?$/);
    const environment = { ...imageVariables, ZEROHOP_ADMIN_PORT: "auto", ...variables };
    const server = await startZeroHop({ ...options, ...LOCAL, ...own }, { entry, environment });
    t.after(() => server.end("SIGKILL"));
    return server;
  }

  /** `local` adapts an argument to this machine. */
  function runPod(
    t: TestContext,
    file: string,
    index: number,
    own: Options,
    local = (word: string) => word,
  ) {
    const set = parseAllDocuments(deployText(file)).at(-1)!.toJS();
    const container: Container = set.spec.template.spec.containers[0];
    const fields: Variables = {
      "metadata.name": `${set.metadata.name}-${index}`,
      "metadata.namespace": "shop",
      "status.podIP": host,
    };
    const variables: Variables = {};
    for (const { name, valueFrom } of container.env)
      variables[name] = valueFrom.fieldRef ? fields[valueFrom.fieldRef.fieldPath]! : password;
    const args = container.args.map((word) =>
      local(word.replace(/\$\((\w+)\)/g, (_, name) => variables[name]!)),
    );
    return run(t, args, variables, own).then((server) => {
      const probes = [container.readinessProbe, container.livenessProbe];
      const passes = async (): Promise<boolean> => {
        const all = await Promise.all(probes.map(({ httpGet }) => statusOf(server, httpGet.path)));
        return all.every((status) => status === 200);
      };
      return { server, passes, variables };
    });
  }

  test("the compose service needs its password, logs its writes and passes the health check", async (t) => {
    const { command, environment } = parse(deployText("compose.yaml")).services.zerohop;
    const variables: Variables = { ZEROHOP_ADMIN_PORT: String(await freePort()) };
    for (const name of Object.keys(environment)) variables[name] = password;
    const server = await run(t, command, variables, {});
    assert.match(String((await (await server.connect()).call("GET", "k")).raw), /^-NOAUTH/);
    assert.match(await connect(t, { port: server.port, password }).info(), /aof_enabled:1/);
    const [program, ...check] = JSON.parse(/CMD (.*)/.exec(instructions("HEALTHCHECK")[0]!)![1]!);
    const health = async () => (await runProgram(program, check, { environment: variables })).code;
    assert.equal(await health(), 0);
    assert.equal((await server.end("SIGTERM")).code, 0);
    assert.equal(await health(), 1);
  });

  test(
    "the unit's command starts a server with the sample configuration",
    needsPosix("a shell"),
    async () => {
      const [, file] = /^ExecStart=\/usr\/bin\/env zerohop (\S+)$/m.exec(
        deployText("zerohop.service"),
      )!;
      const configFile = deployPath(path.basename(file!));
      const [, name, value] = /^Environment=(\w+)=(.*)/m.exec(deployText("zerohop.service"))!;
      const notified = path.join(root, "notified");
      writeFileSync(path.join(root, "systemd-notify"), '#!/bin/sh\n: > "$NOTIFY_SOCKET"', {
        mode: 0o755,
      });
      const environment = {
        [name!]: value!,
        NOTIFY_SOCKET: notified,
        PATH: `${root}:${process.env["PATH"]}`,
      };
      const server = await startZeroHop(
        { threads: 1, "admin-port": "auto" },
        { configFile, environment },
      );
      await eventually(() => existsSync(notified));
      assert.equal(await statusOf(server, "/readyz"), 200);
      await server.stop();
    },
  );

  test("the pods of the quorum form it behind their probes", async (t) => {
    const ports: [number, number][] = [];
    for (let i = 0; i < 3; i++) ports.push([await freePort(), await freePort()]);
    const local = (word: string): string =>
      word.replace(
        /@zerohop-(\d)\.zerohop\.shop\.svc:6379/g,
        (_, i) => `@${host}:${ports[i]!.join("@")}`,
      );
    const pods = [];
    for (const [i, [port, bus]] of ports.entries()) {
      const pod = await runPod(t, "kubernetes/quorum.yaml", i, { port, "quorum-port": bus }, local);
      if (i === 0) assert.equal(await pod.passes(), false, "an empty member is ready alone");
      pods.push(pod);
    }
    const sentinels = ports.map(([port]) => ({ host, port }));
    const client = connect(t, {
      name: "mymaster",
      sentinels,
      password,
      sentinelPassword: password,
    });
    await eventually(() => client.set("k", "v").then(Boolean, () => false));
    await eventually(async () => (await client.wait(2, 100)) === 2);
    for (const { passes } of pods) await eventually(passes);
  });

  test("the pods of the cluster are ready once it is created", async (t) => {
    // They can ask each other only with an address each, as in `pods.test.ts`.
    const local = (word: string): string => (word.endsWith(".svc") ? "localhost" : word);
    const pods = [];
    for (let i = 0; i < 2; i++) {
      const own = { port: await freePort(HIGHEST_WITH_BUS), "repl-diskless-sync-delay": 0 };
      pods.push(await runPod(t, "kubernetes/cluster.yaml", i, own, local));
    }
    for (const { server, passes } of pods) {
      assert.equal(await statusOf(server, "/readyz"), 200);
      assert.equal(await passes(), false, "an empty node is ready without hearing a peer");
    }
    const ports = pods.map(({ server }) => server.port);
    const { variables } = pods[0]!;
    await done(`create ${ports.join(" ")} --replicas 1`, { variable: (name) => variables[name] });
    for (const { server, passes } of pods) {
      await eventually(async () => (await statusOf(server, "/readyz/data")) === 200);
      assert.ok(await passes());
    }
  });
});

test("the dashboard names only metrics that exist", () => {
  const known = new Set(metricFamilies().flatMap(({ metrics }) => metrics.map(({ name }) => name)));
  const names = dashboardQueries().flatMap((query) => query.match(/\b(zerohop|process)_\w+/g)!);
  assert.deepEqual(
    names.filter((name) => !known.has(name)),
    [],
  );
});

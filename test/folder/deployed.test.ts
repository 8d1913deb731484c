/** The guide's recipes with the real Next.js and pm2, which come from the registry. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { readAddress } from "../../src/env/files/folder-address.ts";
import { HOST } from "../../src/folder/protocol.ts";
import { VERSION } from "../../src/version.ts";
import { eventually } from "../client/load.ts";
import { blocksOf } from "../docs/pages.ts";
import { copyPackage, packedTarball } from "../support/build.ts";
import { needsLong, repositoryRoot } from "../support/environment.ts";
import { freePort } from "../support/ports.ts";
import { LAST_RELEASE, needsHistory } from "../support/releases.ts";
import { runProgram } from "../support/servers.ts";
import { buildLastRelease, Folder, setting } from "./support.ts";

const { devDependencies } = JSON.parse(
  readFileSync(path.join(repositoryRoot, "package.json"), "utf8"),
);
const QUEUE_PACKAGES = ["bullmq", "ioredis"].map((name) => `${name}@${devDependencies[name]}`);

const WORKER = `import { appendFileSync } from "node:fs";
import { Worker } from "bullmq";
import { ensureServer } from "zerohop";
const { host, port, password } = await ensureServer({ dir: process.env.REDIS_DIR });
const work = async ({ data }) => appendFileSync("done", data.to + "\\n");
const worker = new Worker("mail", work, { connection: { host, port, password } });
worker.on("error", () => {});
process.on("SIGINT", () => worker.close().then(() => process.exit()));
process.send?.("ready");`;

/**
 * It disconnects from pm2 before it exits. With `server.close` alone, Node's cluster may be handing
 * it a connection just then, which nobody ever answers.
 */
const web = (options: object): string => `import cluster from "node:cluster";
import { createServer } from "node:http";
import { Queue } from "bullmq";
import { ensureServer } from "zerohop";
const options = ${JSON.stringify(options)};
const { host, port, password } = await ensureServer({ dir: process.env.REDIS_DIR, ...options });
const queue = new Queue("mail", { connection: { host, port, password } }).on("error", () => {});
const server = createServer((request, response) => {
  queue.add("welcome", { to: request.url }).then(() => 200, () => 500)
    .then((status) => response.writeHead(status).end());
});
server.listen(process.env.PORT, "127.0.0.1", () => process.send("ready"));
process.on("SIGINT", () => cluster.worker.disconnect().once("disconnect", () => process.exit()));`;

/** An application beside its folder. */
class Project {
  readonly root: string;
  readonly environment: NodeJS.ProcessEnv;

  constructor(folder: Folder, port: number) {
    this.root = path.join(folder.root, "app");
    this.environment = {
      ...{ HOSTNAME: "127.0.0.1", PORT: String(port), REDIS_DIR: folder.dir },
      // With these, neither tool reports to its makers.
      ...{ NEXT_TELEMETRY_DISABLED: "1", PM2_DISABLE_VERSION_CHECK: "1", PM2_DISCRETE_MODE: "1" },
      PM2_HOME: path.join(folder.root, "pm2"),
    };
    this.write("package.json", '{ "private": true, "type": "module" }');
    this.write("worker.js", WORKER);
    this.write("done", "");
  }

  write(name: string, text: string): void {
    mkdirSync(path.dirname(path.join(this.root, name)), { recursive: true });
    writeFileSync(path.join(this.root, name), text);
  }

  writeFromGuide(name: string): void {
    const blocks = blocksOf("docs/embed.md");
    this.write(name, blocks.find(({ text }) => text.startsWith(`// ${name}\n`))!.text);
  }

  async run(program: string, ...words: string[]): Promise<string> {
    const { environment, root: folder } = this;
    const ran = await runProgram(program, words, { environment, folder, limitMs: 600_000 });
    assert.equal(ran.code, 0, `${program} ${words.join(" ")}: ${ran.stdout}${ran.stderr}`);
    return ran.stdout;
  }

  install(...packages: string[]): Promise<string> {
    return this.run("npm", "install", "--no-audit", "--no-fund", ...QUEUE_PACKAGES, ...packages);
  }

  done(): Set<string> {
    return new Set(readFileSync(path.join(this.root, "done"), "utf8").split("\n"));
  }
}

/** Hooks run in their order, and callers must end before the folder's own hook ends its server. */
async function prepare(t: TestContext) {
  const ends: (() => unknown)[] = [];
  t.after(async () => {
    for (const end of ends) await end();
  });
  const [folder, port] = [new Folder(t), await freePort()];
  return { app: new Project(folder, port), ends, folder, port };
}

test("Next.js's standalone output shares a queue with a worker", needsLong(), async (t) => {
  const { app, ends, folder, port } = await prepare(t);
  for (const name of ["next.config.mjs", "app/mail/route.js"]) app.writeFromGuide(name);
  await app.install("next@16", "react@19", "react-dom@19", await packedTarball());
  await app.run("npx", "next", "build");
  assert.ok(!existsSync(folder.dir));
  // Moved away, so that it cannot find the project's packages.
  const output = path.join(folder.root, "output");
  renameSync(path.join(app.root, ".next/standalone"), output);
  const start = (script: string): void => {
    const env = { ...process.env, ...app.environment };
    const child = spawn(process.execPath, [script], {
      cwd: app.root,
      env,
      stdio: ["ignore", "ignore", "inherit"],
    });
    ends.push(() => child.kill("SIGKILL"));
  };
  start(path.join(output, "server.js"));
  const url = `http://127.0.0.1:${port}/mail`;
  await eventually(() => fetch(url).then(Boolean, () => false));
  const response = await fetch(url, { method: "POST", body: '{ "to": "ada" }' });
  assert.deepEqual([response.status, await response.text()], [200, '{"id":"1"}']);
  start("worker.js");
  await eventually(() => app.done().has("ada"));
});

test("pm2 reloads from the last release, and no request fails", {
  ...needsLong(),
  ...needsHistory(),
}, async (t) => {
  const { app, ends, folder, port } = await prepare(t);
  app.writeFromGuide("ecosystem.config.cjs");
  app.write("web.js", web({}));
  await app.install("pm2@7");
  const installed = path.join(app.root, "node_modules/zerohop");
  await buildLastRelease(installed);
  const pm2 = (...words: string[]) => app.run("npx", "pm2", ...words);
  let isOver = false;
  ends.push(
    () => (isOver = true),
    () => pm2("kill"),
  );
  await pm2("start", "ecosystem.config.cjs");

  const outcomes: (number | string | undefined)[] = [];
  const request = (n: number) =>
    new Promise<number | string | undefined>((resolve) => {
      get(`http://127.0.0.1:${port}/${n}`, { agent: false, timeout: 30_000 }, (response) =>
        resolve(response.resume().statusCode),
      )
        .on("timeout", () => resolve("no answer"))
        .on("error", ({ message }) => resolve(message));
    });
  const load = (async () => {
    while (!isOver) outcomes.push(await request(outcomes.length));
  })();
  const more = (count = outcomes.length + 20) => eventually(() => outcomes.length >= count);
  await more();
  const before = readAddress(folder.dir)!;

  rmSync(installed, { recursive: true });
  const main = await copyPackage(installed);
  app.write("web.js", web({ hz: 20, databases: 32 }));
  await pm2("reload", "ecosystem.config.cjs");
  await more();
  const settings = async () => [
    await folder.serverVersion(),
    ...(await Promise.all(
      ["hz", "databases"].map((name) => setting({ ...before, host: HOST }, name)),
    )),
  ];
  assert.deepEqual(await settings(), [LAST_RELEASE, "20", "16"]);
  await app.run(process.execPath, main, "restart", "--dir", folder.dir);
  await more();
  assert.deepEqual(await settings(), [VERSION, "20", "32"]);

  isOver = true;
  await load;
  assert.deepEqual(
    outcomes.filter((outcome) => outcome !== 200),
    [],
  );
  await eventually(() => {
    const done = app.done();
    return outcomes.every((_, n) => done.has(`/${n}`));
  });
  t.diagnostic(`${outcomes.length} requests`);
});

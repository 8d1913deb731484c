/** What `ensureServer` loads, and what it says where an application is shipped in a wrong way. */
import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { buildOutputAround } from "../../src/folder/place.ts";
import { blocksOf } from "../docs/pages.ts";
import { copyPackage } from "../support/build.ts";
import { needsPosix } from "../support/environment.ts";
import { freePort } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";
import { built, bundle, Folder } from "./support.ts";

test("it loads no engine, and warns of a folder in a build's output", async (t) => {
  const folder = new Folder(t, ".next/standalone/data");
  const program = `const { ensureServer } = require(process.argv[1]);
    ensureServer({ dir: process.argv[2], hz: 20 }).then(() =>
      console.log(Object.keys(require.cache).map((file) => path.basename(file)).join()))`;
  const { stderr, stdout } = await runProgram(process.execPath, [
    "-e",
    program,
    bundle,
    folder.dir,
  ]);
  assert.equal(stdout, "index.cjs,errors.cjs,folder.cjs\n");
  assert.match(stderr, /ZeroHopWarning: .* is inside .*\.next, so the next build may delete/);
});

test("a folder named like a build's output is one only in a project", (t) => {
  const { root } = new Folder(t);
  const dist = path.join(root, "dist");
  assert.equal(buildOutputAround(path.join(dist, "data")), null);
  writeFileSync(path.join(root, "package.json"), "{}");
  assert.equal(buildOutputAround(path.join(dist, "data")), dist);
  assert.equal(buildOutputAround(path.join(root, ".data/redis")), null);
  mkdirSync(path.join(root, "custom"));
  writeFileSync(path.join(root, "custom/BUILD_ID"), "");
  assert.equal(
    buildOutputAround(path.join(root, "custom/standalone/data")),
    path.join(root, "custom"),
  );
});

test("the store and ensureServer throw errors of the exported class", async () => {
  const isOurs = (error: unknown) => (error as Error).constructor === built.StoreError;
  assert.throws(() => built.open({ maxmemory: "lots" }), isOurs);
  await assert.rejects(built.ensureServer({ dir: "" }), isOurs);
});

test("a copy without the server's file says so", async (t) => {
  const folder = new Folder(t);
  const dist = path.dirname(await copyPackage(folder.root));
  rmSync(path.join(dist, "folder-server.js"));
  const { error } = await folder.user({}, { index: path.join(dist, "index.cjs") }).next();
  assert.match(error!, /folder-server\.js is missing.* as external/);
});

test("an executable that runs only its application says so", needsPosix("scripts"), async (t) => {
  const folder = new Folder(t);
  const [executable, source] = [path.join(folder.root, "app"), path.join(folder.root, "app.cjs")];
  writeFileSync(executable, `#!/bin/sh\nexec "${process.execPath}" "${source}" "$@"`, {
    mode: 0o755,
  });
  writeFileSync(
    source,
    `process.execPath = ${JSON.stringify(executable)};
    require(${JSON.stringify(bundle)}).ensureServer({ dir: ${JSON.stringify(folder.dir)} })
      .catch((error) => console.log(error.message));`,
  );
  assert.match((await runProgram(executable, [])).stdout, /^SERVER .* zerohop run --dir DIR/);
  await folder.ended();
});

const isWine = process.platform === "win32" && "WINEPREFIX" in process.env;
const needsVite = { skip: isWine && "not under Wine: Vite's native code was installed for Linux" };

test("with the guide's configuration, Vite does not serve the folder", needsVite, async (t) => {
  const { createViteServer } = await import("vitest/node");
  const folder = new Folder(t, ".data/redis");
  const { password } = await folder.ensure();
  const guide = blocksOf("docs/embed.md").find(({ text }) => text.startsWith("// vite."));
  const configFile = path.join(folder.root, "vite.config.mjs");
  writeFileSync(configFile, guide!.text);
  writeFileSync(path.join(folder.root, "public.txt"), "");
  const server = { host: "127.0.0.1", port: await freePort() };
  const vite = await createViteServer({
    configFile,
    logLevel: "silent",
    root: folder.root,
    server,
  });
  try {
    await vite.listen();
    const get = (file: string) => fetch(`${vite.resolvedUrls!.local[0]}${file}`);
    assert.equal((await get("public.txt")).status, 200);
    const response = await get(".data/redis/zerohop.address");
    assert.deepEqual([response.status, (await response.text()).includes(password)], [403, false]);
  } finally {
    await vite.close();
  }
});

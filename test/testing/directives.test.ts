/** Directives that name files, have several lines, or keep a server from starting. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { freePort } from "../support/ports.ts";
import { Project } from "./project.ts";

const project = new Project();

before(() => project.install("ioredis"));

/** Runs in a workspace below the package.json that has the directives. */
async function runs(folder: string, directives: object, body: string): Promise<void> {
  project.write({
    [`${folder}/package.json`]: JSON.stringify({ zerohop: { directives } }),
    [`${folder}/api/package.json`]: "{}",
    [`${folder}/api/main.cjs`]: `const assert = require("node:assert/strict");
      const Redis = require("ioredis"), kit = require("zerohop/testing");
      const eachServer = async (check) => {
        const started = [{}, { dir: "data" }, { process: true }].map((one) => kit.startServer(one));
        for (const server of [kit.serverAt(7000), ...(await Promise.all(started))]) {
          const redis = new Redis(server);
          await check(redis, server);
          redis.disconnect();
          await server.stop();
        }
      };
      (async () => { ${body}; console.log("done"); })();`,
  });
  const words = ["--import", "zerohop/register", "main.cjs"];
  assert.equal(await project.run(words, 0, `${folder}/api`), "done\n");
}

test("files are found beside the package.json that names them", () => {
  project.write({
    "[files]/test.conf": "maxmemory 48mb\n",
    "[files]/acl/test.acl": "user reader on >secret ~* +@read\n",
  });
  return runs(
    "[files]",
    { include: "test.conf", ACLFILE: "./acl/test.acl" },
    `await eachServer(async (redis) => {
      assert.equal((await redis.config("GET", "maxmemory"))[1], String(48 << 20));
      assert.deepEqual(await redis.acl("USERS"), ["default", "reader"]);
    })`,
  );
});

test("disabled commands are gone for clients, and stay for the kit", () =>
  runs(
    "renames",
    {
      "rename-command": ['KEYS ""', "flushall ''", 'CONFIG ""', "SCAN WALK"],
      user: ["a on", "b on"],
    },
    `await eachServer(async (redis, server) => {
      for (const words of [["KEYS", "*"], ["FLUSHALL"], ["CONFIG", "GET", "hz"], ["SCAN", 0]])
        await assert.rejects(redis.call(...words), /unknown command/);
      assert.deepEqual(await redis.acl("USERS"), ["a", "b", "default"]);
      await redis.set("k", "v");
      assert.deepEqual(await redis.call("WALK", 0), ["0", ["k"]]);
      if (server.store) assert.deepEqual(server.store.keys("*"), ["k"]);
      const snapshot = await server.snapshot();
      await server.restore();
      assert.equal(await redis.dbsize(), 0);
      await server.restore(snapshot);
      assert.equal(await redis.get("k"), "v");
    });
    await (await kit.startCluster({ primaries: 1, data: { k: "v" } })).stop();
    const redis = new Redis(await kit.startServer({ renameCommand: 'KEYS ""' }));
    assert.equal(await redis.flushall(), "OK");
    await assert.rejects(redis.keys("*"), /unknown command/);
    redis.disconnect();
    await assert.rejects(kit.startServer({ renameCommand: ["KEYS", ""] }), /in one text/);
    await assert.rejects(kit.startServer({ renameCommand: 'KEYZ ""' }), /No such command/)`,
  ));

test("a start that fails gives its port back", async () =>
  runs(
    "failures",
    {},
    `const port = ${await freePort()};
    await assert.rejects(kit.startServer({ port, user: "app on +gett" }), /user declaration 'app'/);
    await assert.rejects(kit.startServer({ port, aclfile: "missing.acl" }), /missing.acl/);
    await (await kit.startServer({ port })).stop()`,
  ));

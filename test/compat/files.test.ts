/** Stored data keeps opening: the folders that each release's servers and stores left. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { describe, test } from "node:test";
import type * as zerohop from "../../src/entries/index.ts";
import { addressOf } from "../cluster/nodes.ts";
import { line } from "../quorum/members.ts";
import { executable } from "../support/build.ts";
import { needsOurs } from "../support/environment.ts";
import { freePort } from "../support/ports.ts";
import { LISTED_RELEASES } from "../support/releases.ts";
import { RespClient } from "../support/resp.ts";
import { runZeroHop, startZeroHop } from "../support/servers.ts";
import { has } from "./sample-data.ts";
import { checkAnswers, DIR, folder, restore, scenes, storedText } from "./scenes.ts";

const built: typeof zerohop = createRequire(await executable())("./index.cjs");

test("each release since 0.2.0 has been recorded", () => {
  assert.deepEqual(
    scenes("single").map(([version]) => version),
    LISTED_RELEASES.slice(1).map(({ version }) => version),
  );
});

describe("a server's config, ACL and data", needsOurs(), () => {
  for (const [version, scene] of scenes("single")) {
    for (const appendonly of ["yes", "no"]) {
      test(`${version}, appendonly ${appendonly}`, async (t) => {
        const { acl, digest, files } = scene.nodes[0]!;
        const dir = folder(t);
        const text = storedText(files, "zerohop.conf").replace(`"${DIR}"`, JSON.stringify(dir));
        restore({ ...files, "zerohop.conf": { text } }, dir);
        const options = { dir, port: await freePort(), appendonly };
        // The second start reads what this version has made of the files.
        for (const round of [1, 2]) {
          const server = await startZeroHop(options, { configFile: join(dir, "zerohop.conf") });
          const client = await server.connect();
          const say = (request: string) => line(client, ...request.split(" "));
          if (digest) assert.equal(await say("DEBUG DIGEST"), `+${digest}`, `start ${round}`);
          await checkAnswers(client, scene);
          assert.equal(await say("FCALL one 0"), ":1");
          assert.match(await say("XPENDING base:stream group"), /^\*4 :5 1-1 1-5/);
          assert.equal(await say("HPEXPIRETIME base:small-hash FIELDS 1 a"), "*1 :9999999999999");
          assert.equal(await say("ACL LIST"), `*2 ${acl!.join(" ")}`);
          assert.equal(await say("CONFIG GET maxmemory"), "*2 maxmemory 209715200");
          assert.equal(await say("CONFIG REWRITE"), "+OK");
          await server.stop();
        }
      });
    }
  }
});

describe("a store's folder", needsOurs(), () => {
  for (const [version, scene] of scenes("store")) {
    test(version, async (t) => {
      const dir = restore(scene.nodes[0]!.files, folder(t));
      for (const _round of [1, 2]) {
        const store = built.open({ dir });
        try {
          const port = await freePort();
          await store.listen({ port });
          await checkAnswers(await RespClient.connect({ host: "127.0.0.1", port }), scene);
        } finally {
          await store.close();
        }
      }
      const other = { dir: restore(scene.nodes[0]!.files, folder(t)), dbfilename: "other.rdb" };
      if (has(version, "notes beside the log"))
        assert.throws(() => built.open(other), /has the data of dump\.rdb/);
    });
  }
});

describe("a folder's server keeps its address and data", needsOurs(), () => {
  for (const [version, scene] of scenes("folder")) {
    test(version, async (t) => {
      const { files } = scene.nodes[0]!;
      const saved = { ...JSON.parse(storedText(files, "zerohop.address")), port: await freePort() };
      const text = `${JSON.stringify(saved)}\n`;
      const dir = restore({ ...files, "zerohop.address": { text } }, folder(t));
      const server = await built.ensureServer({ dir });
      try {
        assert.deepEqual([server.port, server.password], [saved.port, saved.password]);
        const client = await RespClient.connect(server);
        await client.call("AUTH", server.password);
        await checkAnswers(client, scene);
      } finally {
        await server.close({ stop: true });
      }
    });
  }
});

describe("a cluster's backup", needsOurs(), () => {
  for (const [version, scene] of scenes("backup")) {
    test(version, async (t) => {
      const backup = restore(scene.nodes[0]!.files, folder(t));
      const server = await startZeroHop({ threads: 1 });
      const ran = await runZeroHop(["cluster", "restore", addressOf(server), backup, "--yes"]);
      assert.equal(ran.code, 0, ran.stdout + ran.stderr);
      await checkAnswers(await server.connect(), scene);
      await server.stop();
    });
  }
});

describe("shard owners keep their node ids", needsOurs(), () => {
  for (const [version, { ids, nodes }] of scenes("owners")) {
    test(version, async (t) => {
      const dir = restore(nodes[0]!.files, folder(t));
      const server = await startZeroHop({ dir, threads: 1, "shard-owners": ids!.length });
      for (const [i, port] of server.ownerPorts.entries())
        assert.equal(await line(await server.connectTo(port), "CLUSTER", "MYID"), ids![i]);
      await server.stop();
    });
  }
});

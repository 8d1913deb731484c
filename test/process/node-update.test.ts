/** An update of Node may change V8, and yet accept the code caches of earlier versions. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { copyPackage } from "../support/build.ts";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { show } from "../support/resp-parser.ts";
import { startZeroHop } from "../support/servers.ts";

test("an installed package replaces its caches after an update of Node", needsOurs(), async (t) => {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  const entry = await copyPackage(folder);
  const cacheFolder = path.join(folder, "dist/.cache");
  const cachesAfterRun = async (NODE_OPTIONS = ""): Promise<Set<string>> => {
    const server = await startZeroHop({}, { entry, environment: { NODE_OPTIONS } });
    assert.equal(show((await (await server.connect()).call("SET", "k", "v")).reply), "+OK");
    await server.stop();
    const read = (name: string): string => hash("sha1", readFileSync(path.join(cacheFolder, name)));
    return new Set(readdirSync(cacheFolder).map(read));
  };
  const reused = (await cachesAfterRun()).intersection(await cachesAfterRun());
  const update = "data:text/javascript,Object.defineProperty(process,'version',{value:'v99.0.0'})";
  assert.ok(!reused.isSubsetOf(await cachesAfterRun(`--import=${update}`)), "a cache is replaced");
});

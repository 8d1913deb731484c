/** Node 20.20.2 changed V8, and yet accepts the code caches of earlier versions. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { copyPackage } from "../support/build.ts";
import { needs, needsOurs, requireTool } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { show } from "../support/resp-parser.ts";
import { startZeroHop } from "../support/servers.ts";

const options = { ...needsOurs(), ...needs("node-20.19", "node-20.20") };

test("an installed package starts after a patch update of Node, and back", options, async (t) => {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  const entry = await copyPackage(folder);
  for (const version of ["node-20.19", "node-20.20", "node-20.19"] as const) {
    const launch = { entry, node: requireTool(version) };
    const server = await startZeroHop({}, launch);
    assert.equal(show((await (await server.connect()).call("SET", "k", "v")).reply), "+OK");
    await server.stop();
    assert.notDeepEqual(readdirSync(path.join(folder, "dist/.cache")), []);
  }
});

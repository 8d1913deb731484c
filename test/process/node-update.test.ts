/** An update of Node may change V8, and yet accept the code caches of earlier versions. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { copyPackage } from "../support/build.ts";
import { needs, needsOurs, requireTool } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { show } from "../support/resp-parser.ts";
import { startZeroHop } from "../support/servers.ts";

const options = { ...needsOurs(), ...needs("oldest-node") };

test("an installed package starts after an update of Node, and back", options, async (t) => {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  const entry = await copyPackage(folder);
  const oldest = requireTool("oldest-node");
  for (const node of [oldest, process.execPath, oldest]) {
    const server = await startZeroHop({}, { entry, node });
    assert.equal(show((await (await server.connect()).call("SET", "k", "v")).reply), "+OK");
    await server.stop();
    assert.notDeepEqual(readdirSync(path.join(folder, "dist/.cache")), []);
  }
});

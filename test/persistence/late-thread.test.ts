import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";

const LATE = `if (require("node:worker_threads").threadId === 2)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2000);`;

test(
  "a thread that starts after the first could have loaded the data serves it too",
  needsOurs(),
  async () => {
    const dir = temporaryFolder();
    writeFileSync(`${dir}/late.cjs`, LATE);
    const environment = { ...process.env, NODE_OPTIONS: `--require ${dir}/late.cjs` };
    const server = await startZeroHop({ dir, threads: 2, appendonly: "yes" }, { environment });
    for (let n = 1; n <= 16; n++) {
      const client = await server.connect();
      assert.equal(String((await client.call("INCR", "n")).raw), `:${n}\r\n`);
    }
    await server.stop();
    removeFolder(dir);
  },
);

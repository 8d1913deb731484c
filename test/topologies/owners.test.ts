/** The runbook of one server with shard owners, under cluster clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { defaultPorts, startZeroHop } from "../support/servers.ts";
import { allApplications, runBook } from "./runbook.ts";

test("shard owners", needsOurs(), async (t) => {
  const dir = temporaryFolder();
  const options = { ...(await defaultPorts({ "shard-owners": 4 })), dir, appendonly: "yes" };
  const start = (owners: number) => startZeroHop({ ...options, "shard-owners": owners });
  let server = await start(3);
  t.after(() => server.end("SIGKILL").then(() => removeFolder(dir)));
  const restartWith = async (owners: number): Promise<void> => {
    assert.equal((await server.end("SIGTERM")).code, 0);
    server = await start(owners);
  };
  await runBook(t, allApplications({ ports: server.ownerPorts, prefix: "" }), {
    "SIGTERM and restart": () => restartWith(3),
    "a restart with more owners": () => restartWith(4),
  });
});

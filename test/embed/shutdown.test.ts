/** A client's SHUTDOWN leaves the application and its store running. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { open, type Store } from "../../src/entries/index.ts";
import { line, planTrio } from "../quorum/members.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { runProgram } from "../support/servers.ts";
import { memberOptions } from "./member-options.ts";

const APPLICATION = `
  import { once } from "node:events";
  import { connect } from "node:net";
  import { open } from ${JSON.stringify(STORE_URL)};
  const store = open(JSON.parse(process.argv[1]));
  const { host, port } = await store.listen();
  store.incr("n");
  const socket = connect(port, host).resume();
  socket.write("SHUTDOWN\\r\\n");
  await once(socket, "close");
  store.incr("n");
  process.exit();`;

for (const [file, appendonly, kept] of [
  ["the append-only file takes later writes", true, "2"],
  ["the snapshot has earlier writes", false, "1"],
] as const) {
  test(`after SHUTDOWN, ${file}`, async (t) => {
    const options = { dir: temporaryFolder(), appendonly };
    t.after(() => removeFolder(options.dir));
    const words = ["--input-type=module", "-e", APPLICATION, JSON.stringify(options)];
    assert.equal((await runProgram(process.execPath, words)).signal, null);
    const store = open(options);
    const found = store.get("n");
    await store.close();
    assert.equal(found, kept);
  });
}

test("SHUTDOWN spares blocked calls, subscriptions and later clients", async (t) => {
  const store = open();
  t.after(() => store.close());
  const job = store.blpop("jobs", { timeout: 60 });
  store.subscribe("news", () => {});
  const address = await store.listen();
  const [client, idle] = [await RespClient.connect(address), await RespClient.connect(address)];
  await line(idle, "PING");
  client.sendRaw("SHUTDOWN\r\n");
  await idle.closed;
  assert.equal(store.publish("news", "hello"), 1);
  const later = await RespClient.connect(await store.listen());
  assert.equal(await line(later, "RPUSH", "jobs", "mail"), ":1");
  assert.deepEqual(await job, ["jobs", "mail"]);
});

test("a member refuses SHUTDOWN", async (t) => {
  let store: Store | undefined;
  t.after(() => store?.close());
  const [a] = await planTrio(t, {});
  store = open(memberOptions(a));
  const client = await RespClient.connect(await store.listen());
  for (const words of [[], ["NOSAVE", "FORCE"], ["FAILOVER"]])
    assert.match(await line(client, "SHUTDOWN", ...words), /^-ERR .* member of a quorum/);
});

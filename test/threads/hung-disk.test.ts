/** While a thread is blocked in a disk call, new connections are served by another. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { faultyDisk } from "../support/faulty-disk.ts";
import { onMachine } from "../support/machine.ts";
import { within } from "../support/resp.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";
import { say, threadOf, until } from "./support.ts";

const ANSWER_MS = 15_000;
const onLinux = process.platform === "linux" ? needsOurs() : { skip: "Linux only" };

async function start(t: TestContext, options: Options) {
  const disk = faultyDisk(t);
  const machine = onMachine({ processors: 4 });
  const own = disk.launch.environment!;
  const NODE_OPTIONS = `${own["NODE_OPTIONS"]} ${machine["NODE_OPTIONS"]}`;
  const environment = { ...own, ...machine, NODE_OPTIONS, ZEROHOP_SHUFFLE: "" };
  const server = await startZeroHop(options, { environment });
  t.after(() => server.end("SIGKILL"));
  return { disk, server };
}

async function servesNewClients(server: Server): Promise<void> {
  const threadOfNew = async (): Promise<number> => {
    const thread = threadOf(await server.connect());
    assert.ok(await within(thread, ANSWER_MS), "a new client has got no answer");
    return thread;
  };
  const threads = await Promise.all(Array.from({ length: 6 }, threadOfNew));
  for (let i = 0; i < 6; i++) threads.push(await threadOfNew());
  assert.ok(!threads.includes(0));
}

for (const threads of ["auto", 2]) {
  test(`with threads ${threads}, during a write to the log`, onLinux, async (t) => {
    const { disk, server } = await start(t, { threads, appendonly: "yes" });
    const writer = await server.connect();
    assert.equal(await say(writer, "SET", "k", 1), "+OK");
    disk.block();
    const written = say(writer, "SET", "k", 2).catch(String);
    await until("a blocked thread", async () => disk.hasBlocked());
    await servesNewClients(server);
    disk.heal();
    assert.equal(await written, "+OK");
  });
}

test("when an idle server reaches a save point", onLinux, async (t) => {
  const { disk, server } = await start(t, { threads: "auto", save: [7, 1] });
  assert.equal(await say(await server.connect(), "SET", "k", 1), "+OK");
  disk.block();
  await until("a blocked thread", async () => disk.hasBlocked(), 50);
  await servesNewClients(server);
});

/** Node closes the sockets of a thread that has run out of heap before it tells the main thread. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { startZeroHop } from "../support/servers.ts";
import { follow, say, until } from "./support.ts";

/**
 * On the file `die`, the first thread stalls, as in its last garbage collection, and ends. The
 * supervisor never hears of it, and the file `reused` takes all free descriptors.
 */
function preload(folder: string): string {
  const path = (name: string): string => JSON.stringify(join(folder, name));
  const source = `import { existsSync, openSync } from "node:fs";
    import { Worker, workerData } from "node:worker_threads";
    if (workerData?.worker === 1) setInterval(() => {
      if (!existsSync(${path("die")})) return;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
      process.exit(1);
    }, 10);
    const { emit } = Worker.prototype;
    Worker.prototype.emit = function (event, ...rest) {
      if (event !== "exit" || !existsSync(${path("die")})) return emit.call(this, event, ...rest);
      for (let n = 0; n < 100; n++) openSync(${path("reused")}, "a");
      openSync(${path("dead")}, "a");
    };`;
  return `--import=data:text/javascript,${encodeURIComponent(source)}`;
}

test("no thread writes to a dead thread's descriptor that was reused", needsOurs(), async (t) => {
  const replica = await startZeroHop({ threads: 1, save: "" });
  t.after(() => replica.end("SIGKILL"));
  const { folder } = replica;
  const primary = await startZeroHop(
    { threads: 2, save: "", "repl-diskless-sync-delay": 0 },
    { environment: { NODE_OPTIONS: preload(folder), ZEROHOP_IO: "auto" } },
  );
  t.after(() => primary.end("SIGKILL"));
  await follow(await replica.connect(), primary);
  const survivors = [];
  while (survivors.length < 2) {
    const client = await primary.connect();
    if (/thread=1\b/.test(await say(client, "CLIENT", "INFO"))) survivors.push(client);
  }
  const [writer, reader] = [survivors[0]!, survivors[1]!];
  await say(writer, "SET", "before", "1");
  await say(writer, "WAIT", 1, 0);

  writeFileSync(join(folder, "die"), "");
  await until("the thread has ended", async () => existsSync(join(folder, "dead")));
  const reply = say(writer, "SET", "after", "1").catch(() => "none");
  await until("it has run", async () => (await say(reader, "EXISTS", "after")).endsWith("1"));
  await say(reader, "PING");
  assert.equal(readFileSync(join(folder, "reused"), "latin1"), "");
  await primary.end("SIGKILL");
  assert.equal(await reply, "none");
});

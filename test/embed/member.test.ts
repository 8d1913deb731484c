/**
 * A billing writer inside an application, a server as its fallback, and a store that only reads.
 *
 * A store renews its lease on the event loop. So a long series of calls lets the loop turn, or it
 * would outlast the lease on a busy machine.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync } from "node:fs";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { open, type Store, StoreError, type StoreOptions } from "../../src/entries/index.ts";
import { type Member, planTrio } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { memberOptions } from "./member-options.ts";

function optionsOf(member: Member): StoreOptions {
  return { ...memberOptions(member), appendonly: true, replicaPriority: 0 };
}

function untilGives(call: () => unknown, wanted: unknown): Promise<void> {
  return until(`${call} gives ${wanted}`, async () => {
    try {
      return call() === wanted;
    } catch (error) {
      assert.ok(error instanceof StoreError, error as Error);
      return error.message === wanted;
    }
  });
}

const APPLICATION = `
  import { open } from ${JSON.stringify(STORE_URL)};
  const store = open(JSON.parse(process.argv[1]));
  const timer = setInterval(() => {
    try { store.set("billing:n", "1"); } catch { return; }
    clearInterval(timer);
  }, 20);`;

test("the writer dies, the fallback takes over, the writer returns", async (t) => {
  const stores: { close(): Promise<void> }[] = [];
  t.after(() => Promise.all(stores.map((store) => store.close())));
  const [billing, fallback, third] = await planTrio(t, { scopes: "billing:=a|b" });
  const application = spawn(
    process.execPath,
    ["--input-type=module", "-e", APPLICATION, JSON.stringify(optionsOf(billing))],
    { stdio: "inherit" },
  );
  t.after(() => application.kill("SIGKILL"));
  const reader = open(optionsOf(third));
  stores.push(reader);
  await fallback.start();
  await untilGives(() => reader.get("billing:n"), "1");
  await fallback.untilSays("GET billing:n", "1");
  await untilGives(() => reader.incr("billing:n"), `MISDIRECTED writer is ${billing.address}`);

  application.kill("SIGKILL");
  await once(application, "exit");
  await fallback.untilSays("INCR billing:n", ":2");
  await untilGives(() => reader.get("billing:n"), "2");

  const writer = open(optionsOf(billing));
  stores.push(writer);
  assert.throws(() => writer.incr("billing:n"), { code: "NOREPLICAS" });
  await untilGives(() => writer.incr("billing:n"), 3);
  await fallback.untilSays("DEL billing:x", `-MISDIRECTED writer is ${billing.address}`);
  await untilGives(() => reader.get("billing:n"), "3");
  // Some of these are answered within the turn that a call gives to the journal.
  for (let n = 0; n < 200; n++) {
    assert.equal((writer.call("QUORUM", "MEMBERS") as unknown[]).length, 3);
    if (n % 20 === 19) await setImmediate();
  }

  assert.equal(await writer.callAsync("MOVE-SCOPE", "billing:", "FROM", "a", "TO", "c"), "OK");
  await untilGives(() => reader.incr("billing:n"), 4);
});

test("the close() that ends the majority stops the writes at once, and keeps the last", async (t) => {
  const stores: Store[] = [];
  t.after(() => Promise.all(stores.map((store) => store.close())));
  const [a, b, c] = await planTrio(t, {});
  const start = (member: Member, replicaPriority: number): Store => {
    stores.push(open({ ...optionsOf(member), replicaPriority }));
    return stores.at(-1)!;
  };
  const [primary, first, second] = [start(a, 100), start(b, 0), start(c, 0)];
  await untilGives(() => primary.incr("n"), 1);
  await untilGives(() => second.get("n"), "1");
  await first.close();
  assert.equal(primary.incr("n"), 2);
  await second.close();
  assert.throws(() => primary.incr("n"), { code: "NOREPLICAS" });
  await primary.close();
  const successor = start(b, 100);
  start(c, 0);
  await untilGives(() => successor.incr("n"), 3);
});

test("close() lets a follower catch up with a large flush", async (t) => {
  let owner: Store | undefined;
  t.after(() => owner?.close());
  const [a, b] = await planTrio(t, { scopes: "=a|b, billing:=a|b" });
  const store = open({ ...memberOptions(a), enableDebugCommand: "yes" });
  owner = store;
  await b.start();
  await untilGives(() => store.mset({ k: "1", "billing:n": "1" }), "OK");
  for (let n = 0; n < 10; n++) {
    store.call("DEBUG", "POPULATE", 1001, `key:${n}`);
    store.db(1).call("DEBUG", "POPULATE", 1000, `billing:${n}`);
    await setImmediate();
  }
  assert.equal(await store.callAsync("WAIT", 1, 0), 1);
  store.call("FLUSHDB");
  store.set("billing:n", "2");
  await store.close();
  assert.equal(await b.say("GET billing:n"), "2");
  assert.equal(await b.say("DBSIZE"), ":1");
});

const FLUSHER = `
  import { open } from ${JSON.stringify(STORE_URL)};
  const store = open(JSON.parse(process.argv[1]));
  const timer = setInterval(async () => {
    try { store.mset({ k: "1", "billing:n": "1" }); } catch { return; }
    clearInterval(timer);
    for (let n = 0; n < 10; n++) {
      store.call("DEBUG", "POPULATE", 1001, "billing:" + n);
      await new Promise(setImmediate);
    }
    await store.callAsync("WAIT", 1, 0);
    store.call(...process.argv[2].split(" "));
    store.set("billing:n", "2");
    process.kill(process.pid, "SIGKILL");
  }, 20);`;

for (const request of ["FLUSHALL", "SWAPDB 0 1"]) {
  test(`a write after a large ${request} outlives a killed owner`, async (t) => {
    const [a, b] = await planTrio(t, { scopes: "=a|b, billing:=a|b" });
    await b.start();
    const options = JSON.stringify({
      ...memberOptions(a),
      enableDebugCommand: "yes",
    });
    const words = ["--input-type=module", "-e", FLUSHER, options, request];
    const application = spawn(process.execPath, words, { stdio: "inherit" });
    t.after(() => application.kill("SIGKILL"));
    assert.deepEqual(await once(application, "exit"), [null, "SIGKILL"]);
    await b.untilSays("GET billing:n", "2");
    await b.untilSays("DBSIZE", ":1");
  });
}

const COUNTER = `
  const { workerData: { handle, index } } = process.getBuiltinModule("node:worker_threads");
  import(index).then(({ open }) => {
    const store = open({ handle });
    for (let n = 0; n < 100; n++) store.incr("n");
    process.kill(process.pid, "SIGKILL");
  });`;

test("the writes of another thread outlive a killed owner", async (t) => {
  const [a, b] = await planTrio(t, { scopes: "=a|b" });
  await b.start();
  const program = `
    import { Worker } from "node:worker_threads";
    const index = ${JSON.stringify(STORE_URL)};
    const store = (await import(index)).open(${JSON.stringify(memberOptions(a))});
    const timer = setInterval(async () => {
      try { store.set("n", "0"); } catch { return; }
      clearInterval(timer);
      await store.callAsync("WAIT", 1, 0);
      const workerData = { handle: store.handle, index };
      new Worker(${JSON.stringify(COUNTER)}, { eval: true, workerData });
    }, 20);`;
  const application = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: "inherit",
  });
  t.after(() => application.kill("SIGKILL"));
  assert.deepEqual(await once(application, "exit"), [null, "SIGKILL"]);
  await b.untilSays("GET n", "100");
});

const ONE_WRITE = `
  import { open } from ${JSON.stringify(STORE_URL)};
  const store = open(JSON.parse(process.argv[1]));
  setInterval(() => {
    try { store.set("billing:n", "1"); } catch { return; }
    process.kill(process.pid, "SIGKILL");
  }, 1);`;

for (const [mode, options] of Object.entries({ quorum: {}, scopes: { scopes: "billing:=a|b" } })) {
  test(`${mode}: the first call after an election outlives a member without files`, async (t) => {
    const [a, b] = await planTrio(t, options);
    b.options["replica-priority"] = 0;
    await b.start();
    const application = spawn(
      process.execPath,
      ["--input-type=module", "-e", ONE_WRITE, JSON.stringify(memberOptions(a))],
      { stdio: "inherit" },
    );
    t.after(() => application.kill("SIGKILL"));
    assert.deepEqual(await once(application, "exit"), [null, "SIGKILL"]);
    await b.untilSays("GET billing:n", "1");
  });
}

test("an owner that refuses writes gives its scope to the fallback until it can save", async (t) => {
  const stores: Store[] = [];
  t.after(() => Promise.all(stores.map((store) => store.close())));
  const [billing, fallback, third] = await planTrio(t, { scopes: "billing:=a|b" });
  await Promise.all([fallback.start(), third.start()]);
  const writer = open({ ...optionsOf(billing), dbfilename: "dump.rdb", save: "3600 1" });
  stores.push(writer);
  await untilGives(() => writer.incr("billing:n"), 1);
  const obstacle = `${billing.dir}/dump.rdb`;
  rmSync(obstacle, { force: true });
  mkdirSync(obstacle);
  writer.call("BGSAVE");
  await fallback.untilSays("INCR billing:n", ":2");
  rmSync(obstacle, { recursive: true });
  await untilGives(() => writer.incr("billing:n"), 3);
});

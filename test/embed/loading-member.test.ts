/** The others wait for a member that is loading within `open`. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { open } from "../../src/entries/index.ts";
import { type Member, planTrio } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { memberOptions } from "./member-options.ts";
import { newWords, resultOf } from "./support.ts";

const DIST: string = fileURLToPath(new URL("../../../dist", import.meta.url));

const HOLD_LOAD = `
  const fs = require("node:fs");
  const { readSync } = fs;
  fs.readSync = (file, into, ...rest) => {
    const length = readSync(file, into, ...rest);
    if (String.fromCharCode(...into.subarray(0, 5)) === "REDIS") Atomics.wait(words, 0, 0);
    return length;
  };`;
const DENY_THREADS = `threads.Worker = function () { throw new Error("denied"); };`;

/** Gives the member a snapshot, and opens it in a worker that posts what it has loaded. */
async function start(member: Member, words: Int32Array): Promise<Worker> {
  const seed = open({ dir: member.dir });
  seed.set("k", "v");
  await seed.close();
  const source = `const threads = require("node:worker_threads");
    const { index, options, words } = threads.workerData;
    ${DENY_THREADS}
    ${HOLD_LOAD}
    threads.parentPort.postMessage(require(index).open(options).call("DBSIZE"));`;
  const options = { ...memberOptions(member), save: "" };
  const index = path.join(DIST, "index.cjs");
  return new Worker(source, { eval: true, workerData: { index, options, words } });
}

test("the elections of all groups wait for a loading store that can start no thread", async (t) => {
  let worker: Worker | undefined;
  t.after(() => worker?.terminate());
  // b is dialled by a, and dials c.
  const [a, b, c] = await planTrio(t, { scopes: "billing:=b|a" });
  const words = newWords(1);
  worker = await start(b, words);
  for (const other of [a, c]) {
    await other.start();
    for (const group of ["Quorum", "Scope 'billing:'"]) {
      const text = `${group}: waiting for b to finish loading`;
      await until(`${other.id} logs ${text}`, async () => other.server.output().includes(text));
    }
  }
  Atomics.store(words, 0, 1);
  Atomics.notify(words, 0);
  assert.equal(await resultOf(worker), 1);
  for (const other of [a, c]) await other.untilSays("GET k", "v");
});

test("a store cannot join members that use TLS, so those need not look for one", async (t) => {
  const [a] = await planTrio(t, { "tls-quorum": "yes" });
  assert.throws(() => open(memberOptions(a)), /OPTION tlsQuorum/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Member, mergeView, silentMember } from "../../client/cluster-view.ts";
import { parseNodeLines } from "../../client/node-lines.ts";
import type { Fields } from "../../client/reply-values.ts";
import { syncFindings, syncState } from "./sync-findings.ts";

const OURS = { zerohop_version: "1", min_sync_replicas: "1" };
const SERVING = { ...OURS, sync_state: "ok", sync_replicas: "2" };

function member(port: number, role: string, info: Fields): Member {
  const id = String(port).repeat(40);
  const [line] = parseNodeLines(`${id} h:${port}@1${port} ${role}\n`, "h:1");
  return { ...silentMember(line!, ""), silence: null, info };
}

function findings(ofPrimary: Fields, ofReplica: Fields, flags = "slave"): string[] {
  const primary = member(1, "master - 0 0 1 connected 0-16383", ofPrimary);
  const replica = member(2, `${flags} ${primary.id} 0 0 1 connected`, ofReplica);
  const view = mergeView("h:1", [primary, replica]);
  return [...syncFindings(view, primary)].map(({ level, what }) => `${level}: ${what}`);
}

test("a shard that keeps the promise, or never made it, has no findings", () => {
  assert.deepEqual(findings(SERVING, OURS), []);
  assert.deepEqual(findings({}, {}), []);
});

test("what voids the promise is named", () => {
  assert.match(String(findings(SERVING, {})), /^problem: h:2 runs Redis/);
  assert.match(String(findings(SERVING, {}, "slave,nofailover")), /^warning: h:2 runs Redis/);
  assert.match(String(findings(SERVING, { zerohop_version: "1" })), /^problem: h:2 has .* 0/);
  assert.match(String(findings({ zerohop_version: "1" }, OURS)), /^problem: h:1 lacks/);
});

test("too few replicas are a problem, and just enough a warning", () => {
  const stopped = { ...SERVING, sync_state: "no-replicas", sync_replicas: "0" };
  assert.match(String(findings(stopped, OURS)), /^problem: h:1 has 0 .* needs 1/);
  assert.match(String(findings({ ...SERVING, sync_replicas: "1" }, OURS)), /^warning: .* no more/);
});

test("the state has the replicas and the mean wait", () => {
  const info = { ...SERVING, sync_waits: "10", sync_wait_usec: "4000" };
  const primary = member(1, "master - 0 0 1 connected", info);
  assert.equal(syncState(primary), ", 2 synchronous replicas, 0.4 ms");
});

test("a member that owns no scope needs no replicas", () => {
  const info = { ...OURS, sync_state: "replica", sync_replicas: "0" };
  assert.deepEqual(findings(info, OURS), []);
  assert.equal(syncState(member(1, "master - 0 0 1 connected", info)), "");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { argsOf } from "../../base/test-args.ts";
import { COMMANDS } from "../../commands/all.ts";
import { CommandTable } from "../../commands/core/table.ts";
import { GroupMap } from "../../topology/group-map.ts";
import { groupRefusal } from "./group-check.ts";

const commands = new CommandTable(COMMANDS);

/** On a member that owns the scope `own:`, and follows `other:`. */
function needsStreams(line: string): boolean {
  const clock = { unixMs: 1000, monotonicMs: () => 0 };
  const listed = ["", "other:", "own:"].map((prefix) => ({ prefix, writer: "" }));
  const roster = { groups: listed, self: { id: "a" } };
  const groups = new GroupMap(roster as never, clock as never, {} as never);
  const rows = groups.view.rows.map((row, group) => ({ ...row, isOpen: group === 2 }));
  groups.view = { ...groups.view, rows, leases: groups.view.leases.fill(5000) };
  const replicationStatus = new Map<string, number>();
  const context = { commands, groups, replicationStatus, store: { clock }, syncGuard: {} };
  const session = { server: { replication: { tornGroups: [] } } };
  const args = argsOf(...line.split(" "));
  assert.equal(
    groupRefusal(context as never, session as never, commands.logged(args)!, args),
    null,
  );
  return replicationStatus.get("streams_needed_at") === clock.unixMs;
}

test("only a request that can see other owners' writes ends the batching of their streams", () => {
  for (const line of ["SET own:1 v", "GET own:1", "MGET own:1 own:2", "PING", "REPLCONF ACK 1"])
    assert.equal(needsStreams(line), false, line);
  const reads = ["GET other:1", "GET unscoped", "MGET own:1 other:1", "SUNIONSTORE own:1 other:1"];
  for (const line of [...reads, "SCAN 0", "SORT own:1 BY other:*", "PUBLISH news hello"])
    assert.equal(needsStreams(line), true, line);
});

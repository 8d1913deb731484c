import assert from "node:assert/strict";
import { test } from "node:test";
import { NOTHING } from "../replication/rank.ts";
import { awaitedMembers, type Candidacy } from "./awaited-members.ts";

const rank = { generation: 2, offset: 100 };
const USUAL: Candidacy = {
  rank,
  rivals: [],
  loading: [],
  missing: ["a"],
  wasOwned: true,
  isSync: false,
  acceptsLoss: false,
};
const rivals = [
  { id: "b", rank },
  { id: "c", rank: { ...rank, offset: 200 } },
];

const TABLE: [string, Partial<Candidacy>, string | null][] = [
  ["a member with a copy", {}, null],
  ["a rival with as much", { rivals: rivals.slice(0, 1) }, null],
  ["a rival with more", { rivals }, "better c"],
  ["a rival with more, despite the operator", { rivals, acceptsLoss: true }, "better c"],
  ["a member that loads", { loading: ["b"] }, "loading b"],
  ["one that loads, with min-sync-replicas", { loading: ["b"], isSync: true }, null],
  ["one that loads, and is given up", { loading: ["b"], acceptsLoss: true }, null],
  ["an empty candidate", { rank: NOTHING }, "missing a"],
  ["a candidate with foreign keys", { rank: { generation: 0, offset: "foreign" } }, "missing a"],
  ["an empty one in a new group", { rank: NOTHING, wasOwned: false }, null],
  ["an empty one that hears all members", { rank: NOTHING, missing: [] }, null],
  ["an empty one after FAILOVER FORCE", { rank: NOTHING, acceptsLoss: true }, null],
];

test("whom an election waits for", () => {
  for (const [name, changes, expected] of TABLE) {
    const awaited = awaitedMembers({ ...USUAL, ...changes });
    assert.equal(awaited && `${awaited.reason} ${awaited.ids}`, expected, name);
  }
});

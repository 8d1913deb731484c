/** The worlds can fail: each of these faults, planted in the product, is found. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Header } from "../../src/cluster/bus/packet.ts";
import { ClusterMember } from "../../src/cluster/member.ts";
import { BusSender } from "../../src/cluster/state/bus-sender.ts";
import { ConfigFile } from "../../src/cluster/state/config-file.ts";
import type { ClusterNode } from "../../src/cluster/state/node.ts";
import { Releases } from "../../src/cluster/state/releases.ts";
import { Command } from "../../src/commands/core/command.ts";
import { KEY_RO } from "../../src/commands/core/key-specs.ts";
import type { Done } from "../../src/env/files/disk.ts";
import { AppendFile } from "../../src/journal/aof/append-file.ts";
import { AppendOnly } from "../../src/journal/aof/append-only.ts";
import { LogFiles } from "../../src/journal/aof/log-files.ts";
import { DiskWatch } from "../../src/journal/disk-watch.ts";
import { Journal } from "../../src/journal/log/journal.ts";
import type { JournalDeps } from "../../src/journal/log/journal-deps.ts";
import { JournalWriter } from "../../src/journal/log/journal-writer.ts";
import { LeaseCheck } from "../../src/journal/log/lease-check.ts";
import { RingWriter } from "../../src/journal/log/ring.ts";
import { ExpirySchedule } from "../../src/keyspace/expiry/schedule.ts";
import { KeptValues, SNAPSHOT_NO_MEMORY } from "../../src/keyspace/snapshot/kept-values.ts";
import { ReplicationStatus } from "../../src/observe/replication-status.ts";
import { Departure } from "../../src/quorum/departure.ts";
import { ElectionGroup } from "../../src/quorum/election-group.ts";
import { Lease } from "../../src/quorum/lease.ts";
import { PersistentMembers } from "../../src/quorum/persistent-members.ts";
import { PrimaryTrail } from "../../src/quorum/primary-trail.ts";
import { WriteFence } from "../../src/quorum/write-fence.ts";
import { LastWrite } from "../../src/replication/last-write.ts";
import { Primary } from "../../src/replication/primary.ts";
import { StreamApplier } from "../../src/replication/stream-applier.ts";
import { DispatchLocks } from "../../src/server/dispatch/shard-locks.ts";
import { ClusterMap } from "../../src/topology/cluster-map.ts";
import { GroupMap } from "../../src/topology/group-map.ts";
import { SleepWatch } from "../../src/topology/lease.ts";
import { assertFound } from "./seeds.ts";

test("planted: a reply that does not wait for the disk", async (t) => {
  t.mock.getter(Journal.prototype as unknown as { needsSync: boolean }, "needsSync", () => false);
  await assertFound(t, "journal", 1, /is lost/);
});

test("planted: a shutdown that does not wait for the disk", async (t) => {
  t.mock.method(AppendFile.prototype, "whenSynced", (done: (error: null) => void) => done(null));
  await assertFound(t, "journal", 13, /is lost|has changed the data/);
});

test("planted: a rewrite whose new part is not in the manifest", async (t) => {
  t.mock.method(LogFiles.prototype, "addPart", (_part: unknown, done: (error: null) => void) =>
    done(null),
  );
  await assertFound(t, "journal", 67, /is lost/);
});

test("planted: a destination that claims a slot before its release", async (t) => {
  const { tell } = BusSender.prototype;
  const { step } = Releases.prototype;
  const questions: [ClusterNode, string][] = [];
  plant(
    t,
    BusSender.prototype,
    "tell",
    function (this: BusSender, ...args: Parameters<typeof tell>) {
      const [node, body] = args;
      if (body.kind === "module" && body.text.startsWith("slot-question"))
        questions.push([node, body.text]);
      else tell.apply(this, args);
    },
  );
  plant(t, Releases.prototype, "step", function (this: Releases) {
    step.call(this);
    for (const [node, text] of questions.splice(0)) {
      this.heard(
        node,
        { configEpoch: node.configEpoch } as Header,
        text.replace("question", "answer"),
      );
      step.call(this);
    }
  });
  await assertFound(t, "key-moves", 3, /is lost|discarded/);
});

/** Replaces a method for one test. A mock would keep a record of every call. */
function plant(t: TestContext, prototype: object, name: string, method: unknown): void {
  const own = Object.getOwnPropertyDescriptor(prototype, name);
  assert(own !== undefined, `there is no method ${name} to replace`);
  Object.defineProperty(prototype, name, { ...own, value: method });
  t.after(() => Object.defineProperty(prototype, name, own));
}

test("planted: a reply that does not wait for the file", async (t) => {
  plant(t, RingWriter.prototype, "isCommitted", () => true);
  await assertFound(t, "journal", 2, /is lost/);
});

for (const [world, seed] of Object.entries({ "cluster-storm": 5, "quorum-storm": 27 })) {
  test(`planted: a loader that empties the incremental AOF, in ${world}`, async (t) => {
    const { load } = AppendOnly.prototype;
    plant(t, AppendOnly.prototype, "load", function (this: AppendOnly, done: Done) {
      const { lockedDisk } = Reflect.get(this, "parts") as JournalDeps;
      for (const { name } of this.files.parts.filter((part) => part.name.endsWith(".incr.aof"))) {
        const emptied = lockedDisk.openOutput(this.files.pathOf(name), 0);
        if (emptied.ok) emptied.file.close();
      }
      load.call(this, done);
    });
    await assertFound(t, world, seed, /is lost.*had it/);
  });
}

test("planted: a failed sync that is tried again", async (t) => {
  plant(t, AppendFile.prototype, "failSync", AppendFile.prototype.repair);
  await assertFound(t, "journal", 15, /is lost/);
});

test("planted: a primary that keeps its role with a hung disk", async (t) => {
  plant(t, DiskWatch.prototype, "tick", () => {});
  await assertFound(t, "outages", 2, /no write while/);
});

test("planted: a short lease that outlasts its promise", async (t) => {
  const { beat } = Lease.prototype;
  plant(t, Lease.prototype, "beat", function (this: Lease, sentMs: number, mayBeShort: boolean) {
    Reflect.set(this, "shortLengthMs", 2000);
    return beat.call(this, sentMs, mayBeShort);
  });
  await assertFound(t, "quorum-crashes", 7, /two writers/);
});

test("planted: a write that changes nothing, and is answered without the short lease", async (t) => {
  t.mock.getter(GroupMap.prototype, "awaitsRenewal", () => false);
  await assertFound(t, "quorum-crashes", 35, /two writers/);
});

test("planted: an election that gives up any amount", async (t) => {
  plant(t, PrimaryTrail.prototype, "isBelowFloor", () => false);
  await assertFound(t, "outages", 3, /behind its primary/);
});

test("planted: snapshots of any age that replace a missing primary", async (t) => {
  plant(t, PersistentMembers.prototype, "has", () => false);
  await assertFound(t, "quorum-storm", 46, /behind its primary/);
});

test("planted: an expiry that is logged in front of its transaction", async (t) => {
  const { open } = JournalWriter.prototype;
  plant(t, JournalWriter.prototype, "open", function (this: JournalWriter) {
    Object.assign(Reflect.get(this, "host"), { holds: () => false });
    open.call(this);
  });
  await assertFound(t, "replication", 111, /differ|lack data|propagation-error/);
});

test("planted: a replica that resumes in database 0", async (t) => {
  t.mock.getter(StreamApplier.prototype, "database", () => 0);
  await assertFound(t, "replication", 10, /differ|lack data/);
});

test("planted: a barrier that does not wait for scripts", async (t) => {
  t.mock.method(DispatchLocks.prototype, "wantAllScripts", () => {});
  await assertFound(t, "replication", 11, /differ|is lost/);
});

test("planted: a primary that writes without a lease", async (t) => {
  const { prototype } = ClusterMap;
  const isUp = Object.getOwnPropertyDescriptor(prototype, "isUp")!;
  // A mock would keep a record of every command.
  Object.defineProperty(prototype, "isUp", { get: () => true });
  t.after(() => Object.defineProperty(prototype, "isUp", isUp));
  await assertFound(t, "cluster", 9, /two writers/);
});

test("planted: a restarted primary that does not compare its data with its replicas'", async (t) => {
  t.mock.method(ClusterMember.prototype, "dataState", () => "unranked");
  await assertFound(t, "cluster-storm", 2, /is lost/);
});

test("planted: members that do not compare their data", async (t) => {
  t.mock.method(ElectionGroup.prototype, "rank", () => ({ generation: 1, offset: 0 }));
  await assertFound(t, "quorum", 2, /is lost/);
});

test("planted: a replica that drops what a slow read has held up", async (t) => {
  plant(t, StreamApplier.prototype, "whenApplied", (done: () => void) => done());
  await assertFound(t, "cluster", 11, /is lost/);
});

test("planted: a flush that ends the snapshot under way", async (t) => {
  t.mock.method(KeptValues.prototype, "keepAll", function (this: KeptValues) {
    this.abandon(SNAPSHOT_NO_MEMORY);
  });
  await assertFound(t, "replication", 5, /snapshot|without a link/);
});

test("planted: a write command whose keys count as read", async (t) => {
  const { prototype } = Command;
  const { keyPositions } = prototype;
  prototype.keyPositions = function (args, keys) {
    const result = keyPositions.call(this, args, keys);
    if (this.name === "sadd") keys.flags.fill(KEY_RO);
    return result;
  };
  t.after(() => (prototype.keyPositions = keyPositions));
  await assertFound(t, "scopes", 2, /differ/);
});

for (const [mode, seed] of Object.entries({
  replication: 1,
  cluster: 3,
  quorum: 19,
  scopes: 26,
})) {
  test(`${mode}: the rule of min-sync-replicas fails without the directive`, async (t) => {
    await assertFound(t, `unsynced-${mode}`, seed, /is lost/);
  });
}

test("planted: a member without a role that ranks by the end of its log", async (t) => {
  plant(t, ReplicationStatus.prototype, "rankedOffset", (logEnd: number) => logEnd);
  await assertFound(t, "quorum-restarts", 2, /is lost/);
});

test("planted: a copy that counts before it is in the files", async (t) => {
  t.mock.getter(Journal.prototype, "filedOffset", function (this: Journal) {
    return this.log.end;
  });
  await assertFound(t, "sync-slow-bases", 1, /is lost/);
});

test("planted: a commit that does not check the lease", async (t) => {
  plant(t, LeaseCheck.prototype, "allowsCommit", () => true);
  await assertFound(t, "quorum", 1, /a commit without a lease/);
});

test("planted: a commit that does not wait for the synchronous replicas", async (t) => {
  plant(t, Primary.prototype, "confirmedOffset", (logEnd: number) => logEnd);
  await assertFound(t, "sync-quorum", 1, /a commit without the synchronous replicas/);
});

test("planted: a lease that outlasts a sleep", async (t) => {
  plant(t, SleepWatch.prototype, "measureApart", () => 1e15);
  await assertFound(t, "cluster-restarts", 10, /two writers/);
});

test("planted: an empty member that is ready", async (t) => {
  plant(t, ElectionGroup.prototype, "lacksCopy", () => null);
  await assertFound(t, "quorum-pods", 3, /is ready, but empty/);
});

test("planted: a primary that lets the last member of its majority go, and writes on", async (t) => {
  plant(t, WriteFence.prototype, "update", () => {});
  plant(t, Departure.prototype, "begin", (...args: Parameters<Departure["begin"]>) => args[2]());
  await assertFound(t, "quorum-stops", 2, /is lost/);
});

test("planted: a scope's owner that lets the last member of its majority go", async (t) => {
  const { update } = WriteFence.prototype;
  const { begin } = Departure.prototype;
  const isOfScope = (part: object): boolean =>
    (Reflect.get(part, "group") as ElectionGroup).parts.listed.prefix !== "";
  plant(t, WriteFence.prototype, "update", function (this: WriteFence) {
    if (!isOfScope(this)) update.call(this);
  });
  plant(
    t,
    Departure.prototype,
    "begin",
    function (this: Departure, ...args: Parameters<Departure["begin"]>) {
      if (isOfScope(this)) args[2]();
      else begin.apply(this, args);
    },
  );
  await assertFound(t, "scopes-stops", 2, /of [pq]: is lost/);
});

test("planted: a cluster's primary that shuts down without its final rank", async (t) => {
  const { end } = ClusterMember.prototype;
  plant(
    t,
    ClusterMember.prototype,
    "end",
    function (this: ClusterMember, _: boolean, then: () => void) {
      end.call(this, false, then);
    },
  );
  await assertFound(t, "cluster-stops", 2, /is lost/);
});

test("planted: a stop that bars copies which lack no write", async (t) => {
  plant(t, LastWrite.prototype, "find", (generation: readonly number[]) => ({
    generation,
    offset: 2 ** 40,
  }));
  await assertFound(t, "cluster-stops", 2, /nobody serves/);
});

test("planted: a vote that is sent before it is saved", async (t) => {
  plant(t, ConfigFile.prototype, "persist", (written: (error: null) => void) => written(null));
  await assertFound(t, "cluster-stops", 1, /is sent before it is saved/);
});

test("planted: expiry that cannot count from before the start", async (t) => {
  const startMs = 1_800_000_000_000;
  const { add } = ExpirySchedule.prototype;
  const late: typeof add = function (this: ExpirySchedule, shard, unixMs, expires) {
    add.call(this, shard, Math.max(unixMs, startMs), expires);
  };
  plant(t, ExpirySchedule.prototype, "add", late);
  await assertFound(t, "quorum-stops", 1, /keeps expired/);
});

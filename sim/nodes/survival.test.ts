/**
 * Losses that the rule of elections must excuse, each beside one that it must not. The stories
 * elect by hand, so the servers do exactly what the rule is shown.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { expectMark } from "../stories/expect-mark.ts";
import { discord, found } from "../worlds/cluster.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { unlinked } from "./checks.ts";
import { SimClient } from "./client.ts";
import { excusedBy, POLL_MS, RETURN_MS } from "./excuses.ts";
import { nothing } from "./faults.ts";
import { PORT, SimServer } from "./server.ts";
import { Stage } from "./stage.ts";
import { clusterRules, quorumRules, Survival } from "./survival.ts";

const TIMEOUT_MS = 1000;
const DELAY_MS = 10;
const FILES = { appendonly: "yes", appendfsync: "always", "repl-timeout": 60 };

/** A client that writes only when the story says so. */
function idleClient(stage: Stage, servers: readonly SimServer[], prefix = "x:"): SimClient {
  const client = new SimClient(stage, { servers, prefix, db: 0, replicas: 0, pauseMs: 1 });
  client.stop();
  return client;
}

/**
 * The holder follows the primary. The winner and the other replicas get nothing. A poll has just
 * been made.
 */
function scene(otherReplicas = 0) {
  const stage = new Stage("survival");
  stage.network.delayMs = () => DELAY_MS;
  const primary = new SimServer(stage, 1, FILES, 2);
  const holder = new SimServer(stage, 2, { ...FILES, replicaof: `${primary.host} ${PORT}` }, 1);
  const unlinkedReplica = (n: number): SimServer =>
    new SimServer(stage, n, { ...FILES, replicaof: `10.0.0.9 ${PORT}` }, 1);
  const winner = unlinkedReplica(3);
  const others = Array.from({ length: otherReplicas }, (_, n) => unlinkedReplica(4 + n));
  stage.until(() => unlinked([primary, holder]));
  const client = idleClient(stage, [primary, holder, winner, ...others]);
  const survival = new Survival(stage, [client], quorumRules(TIMEOUT_MS, 5));
  const run = (ms: number): void => stage.time.run(ms);
  run(8 * POLL_MS + 1);
  return {
    ...{ holder, others, primary, run, winner },
    readCopies: () => survival.readCopies(),
    write: () => client.writeSlowly(primary, nothing),
    cutHolderOff: () => stage.cut((from, to) => from === primary && to === holder),
    stopPrimary(): void {
      run(4 * POLL_MS);
      survival.readCopies();
      primary.pause();
    },
    elect(server: SimServer = winner, group = ""): void {
      const atMs = stage.time.nowMs;
      stage.elections.push({ group, cause: "failure", tookMs: 1, server, atMs });
    },
    /** The winner begins to write. Returns "excused", or the rule's complaint. */
    verdict(writer: SimServer = winner): string {
      run(4 * POLL_MS);
      writer.ask("REPLICAOF", "NO", "ONE");
      run(2 * POLL_MS);
      try {
        survival.check();
      } catch (error) {
        return (error as Error).message;
      }
      assert.equal(stage.counts.get(excusedBy("holder away")), 1);
      return "excused";
    },
  };
}

type Scene = ReturnType<typeof scene>;

const BLAMED = /n3 won at .*, n2 had it/;

/** The holder has the write, and stops together with the primary. */
function withHolderAway(story: (scene: Scene) => void): string {
  const one = scene();
  one.write();
  one.stopPrimary();
  one.holder.pause();
  one.run(TIMEOUT_MS);
  story(one);
  return one.verdict();
}

test("a holder that returns after the votes is too late, however long the winner then takes", (t) => {
  const returns = ({ holder, run }: Scene): void => {
    holder.resume();
    run(2 * RETURN_MS);
  };
  const late = withHolderAway((one) => {
    returns(one);
    one.elect();
  });
  assert.match(late, BLAMED);
  expectMark(t, "an election is dated by its votes");
  for (const crashes of [false, true]) {
    const early = withHolderAway((one) => {
      one.elect();
      if (crashes) one.winner.kill();
      returns(one);
      if (crashes) one.winner.start();
    });
    assert.equal(early, "excused");
  }
});

test("a winner that crashes and wins again has lost the write in its first election", (t) => {
  expectMark(t, "a loss is judged by each election");
  const verdict = withHolderAway(({ elect, holder, run, winner }) => {
    elect();
    winner.kill();
    holder.resume();
    winner.start();
    run(2 * RETURN_MS);
    elect();
  });
  assert.equal(verdict, "excused");
});

test("a process that lives through a single poll does not end an absence", (t) => {
  const livesFor = (polls: number): string => {
    const { elect, holder, run, stopPrimary, verdict, write } = scene();
    write();
    stopPrimary();
    holder.kill();
    run(TIMEOUT_MS / 2);
    holder.start();
    run(polls * POLL_MS);
    holder.kill();
    run(TIMEOUT_MS / 2);
    elect();
    return verdict();
  };
  assert.match(livesFor(3), BLAMED);
  expectMark(t, "a life between two polls is no return");
  assert.equal(livesFor(1), "excused");
});

test("a writer that has dropped the write is judged by the election that made it do so", (t) => {
  expectMark(t, "a server has copied a winner that took no write");
  const verdictIf = (isAway: boolean): string => {
    const one = scene();
    const { holder, run, verdict, winner } = one;
    electIdleWinner(one, isAway);
    holder.ask("REPLICAOF", winner.host, PORT);
    run(2 * RETURN_MS);
    return verdict(holder);
  };
  assert.match(verdictIf(false), /n2 won at .*, and had it itself/);
  assert.equal(verdictIf(true), "excused");
});

/** The winner is elected for this group, but takes no write. Then the holder is there again. */
function electIdleWinner(one: Scene, isHolderAway: boolean, group = ""): void {
  const { elect, holder, run, stopPrimary, winner, write } = one;
  write();
  stopPrimary();
  if (isHolderAway) holder.pause();
  run(TIMEOUT_MS);
  elect(winner, group);
  winner.ask("CONFIG", "SET", "min-replicas-to-write", 9);
  winner.ask("REPLICAOF", "NO", "ONE");
  if (isHolderAway) holder.resume();
}

test("a writer that got its rank from an earlier winner is excused only if that winner is", () => {
  const verdictIf = (isHolderAway: boolean, hasFollowed: boolean): string => {
    const one = scene(1);
    const writer = one.others[0]!;
    electIdleWinner(one, isHolderAway);
    if (hasFollowed) writer.ask("REPLICAOF", one.winner.host, PORT);
    one.run(2 * RETURN_MS);
    // A cluster's writer answers only for its own elections, and those that it has followed.
    Object.assign(writer.directives, { "cluster-enabled": "yes" });
    one.elect(writer);
    return one.verdict(writer);
  };
  assert.match(verdictIf(false, true), /n4 won at .*, n2 had it/);
  assert.match(verdictIf(true, false), /n4 won at .*, n2 had it/);
  assert.equal(verdictIf(true, true), "excused");
});

test("a writer that has dropped a scope's write is excused only by the stand-in of that scope", (t) => {
  const verdictIf = (isHolderAway: boolean, followed: string): string => {
    const one = scene();
    const { holder, winner } = one;
    electIdleWinner(one, isHolderAway, "x:");
    one.elect(winner, "y:");
    t.mock.method(holder, "sources", () => new Map([[followed, winner.host]]));
    holder.ask("REPLICAOF", winner.host, PORT);
    one.run(2 * RETURN_MS);
    return one.verdict(holder);
  };
  assert.match(verdictIf(false, "x:"), /n2 won at .*, and had it itself/);
  assert.match(verdictIf(true, "y:"), /n2 won at .*, and had it itself/);
  assert.equal(verdictIf(true, "x:"), "excused");
});

test("a member follows the owner of each scope that it does not own", () => {
  const stage = new Stage("survival");
  const all = { ...DIRECTIVES, scopes: "=n1,x:=n2" };
  const [first, second, third] = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1),
  ) as [SimServer, SimServer, SimServer];
  stage.time.run(3000);
  assert.deepEqual(Object.fromEntries(first.sources()), { "": undefined, "x:": second.host });
  assert.deepEqual(Object.fromEntries(third.sources()), { "": first.host, "x:": second.host });
});

test("a load excuses nothing, although a crash of the same length does", () => {
  const verdictIf = (isLoading: boolean): string => {
    const { elect, holder, run, stopPrimary, verdict, write } = scene();
    write();
    stopPrimary();
    holder.kill();
    if (isLoading) holder.start();
    if (isLoading) holder.node!.life.pause();
    run(2 * TIMEOUT_MS);
    assert.equal(holder.phase, isLoading ? "loading" : "down");
    elect();
    return verdict();
  };
  assert.match(verdictIf(true), BLAMED);
  assert.equal(verdictIf(false), "excused");
});

test("a clean stop excuses a loss only beside a fault", () => {
  const verdictIf = (crashes: boolean): string => {
    const { elect, holder, primary, readCopies, run, verdict, write } = scene();
    write();
    run(4 * POLL_MS);
    readCopies();
    holder.terminate();
    run(4 * POLL_MS);
    if (crashes) primary.kill();
    else primary.terminate();
    run(2 * TIMEOUT_MS);
    elect();
    return verdict();
  };
  assert.match(verdictIf(false), /n3 won at .*, n1 had it/);
  assert.equal(verdictIf(true), "excused");
});

test("the bound of ten timeouts holds although the winner has restarted", () => {
  const verdictAfter = (timeouts: number): string => {
    const { elect, holder, run, stopPrimary, verdict, winner, write } = scene();
    write();
    run(timeouts * TIMEOUT_MS);
    stopPrimary();
    for (const server of [holder, winner]) server.kill();
    winner.start();
    run(TIMEOUT_MS);
    elect();
    return verdict();
  };
  assert.match(verdictAfter(12), /behind its primary/);
  assert.equal(verdictAfter(9), "excused");
});

/** A lone server with an AOF takes a write, and comes back without it. */
function afterRestart(lose: (server: SimServer) => void): Stage {
  const stage = new Stage("survival");
  const server = new SimServer(stage, 1, FILES, 1);
  stage.until(() => unlinked([server]));
  const client = idleClient(stage, [server]);
  const survival = new Survival(stage, [client], clusterRules(TIMEOUT_MS));
  for (const step of [nothing, () => client.writeSlowly(server, nothing)]) {
    step();
    stage.time.run(8 * POLL_MS);
  }
  survival.readCopies();
  server.kill();
  lose(server);
  stage.time.run(2 * POLL_MS);
  server.start();
  stage.until(() => unlinked([server]));
  survival.readCopies();
  survival.check();
  return stage;
}

test("a copy vanishes only by a fault that its files do not survive", () => {
  const unexplained = ({ disk }: SimServer): void => {
    for (const [path, file] of disk.files) if (path.endsWith(".incr.aof")) file.truncate(0);
  };
  assert.throws(() => afterRestart(unexplained), /n1 won at .*, and had it itself/);
  const { counts } = afterRestart((server) => server.cutLog(() => 0));
  assert.equal(counts.get(excusedBy("no copy left")), 1);
});

/** The cut begins so long after the write, and ends after the votes. */
function withCut(afterMs: number): string {
  const { cutHolderOff, elect, run, stopPrimary, verdict, write } = scene();
  if (afterMs > 0) write();
  if (afterMs > 0) run(afterMs);
  const heal = cutHolderOff();
  if (afterMs < 0) run(-afterMs);
  if (afterMs < 0) write();
  stopPrimary();
  run(TIMEOUT_MS);
  elect();
  // A write in flight counts only if a poll finds it missing after the votes.
  if (afterMs > 0) run(2 * POLL_MS);
  heal();
  return verdict();
}

test("a cut excuses no write that had arrived before it", () => {
  assert.match(withCut(2 * POLL_MS), BLAMED);
});

test("a write behind a cut is out of the election until the cut ends", (t) => {
  expectMark(t, "a write waits behind a cut");
  assert.equal(withCut(-2 * POLL_MS), "excused");
});

test("a write is behind a cut that no poll has seen yet", (t) => {
  expectMark(t, "a cut begins between a poll and a write");
  assert.equal(withCut(-1), "excused");
});

test("a write that is in flight when a cut begins is behind it", (t) => {
  expectMark(t, "a cut catches a write in flight");
  assert.equal(withCut(DELAY_MS / 2), "excused");
});

/** The only follower of a scope is stopped, and its log then ends within its copy. */
function afterTornCopy(stop: (holder: SimServer, tear: () => void) => void, heldMs = 0): Stage {
  const stage = new Stage("survival");
  const all = { ...DIRECTIVES, scopes: "x:=n1|n3" };
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 2),
  );
  const [owner, holder, other] = servers as [SimServer, SimServer, SimServer];
  const { time } = stage;
  time.run(3000);
  const client = idleClient(stage, servers);
  const survival = new Survival(stage, [client], quorumRules(TIMEOUT_MS, 5));
  time.run(100);
  holder.kill();
  other.kill();
  client.writeSlowly(owner, nothing);
  owner.ask("SET", "x:last", "the end of the copy");
  holder.start();
  time.run(3000);
  survival.readCopies();
  time.run(heldMs);
  owner.kill();
  stop(holder, () => holder.cutLog((bytes) => Buffer.from(bytes).lastIndexOf("x:last")));
  holder.start();
  other.start();
  time.run(10_000);
  survival.check();
  return stage;
}

test("a member whose log is cut within its copy of a scope has no copy", (t) => {
  expectMark(t, "a cut log has destroyed the copy of a scope");
  const { counts } = afterTornCopy((holder, tear) => {
    holder.kill();
    tear();
  });
  assert.equal(counts.get(excusedBy("holder away")), 1);
});

test("a power cut may tear the copy of a scope only before it is synced", () => {
  const cutPower = (holder: SimServer, tear: () => void): void => {
    holder.cutPower();
    // A power cut may undo the deletion of the file that would repair the copy.
    holder.disk.erase((path) => path.endsWith(".copy"));
    tear();
    // The power cut alone is to blame for the torn log.
    assert.equal(holder.mishaps.pop()?.kind, "cut log");
  };
  assert.equal(afterTornCopy(cutPower).counts.get(excusedBy("holder away")), 1);
  assert.throws(() => afterTornCopy(cutPower, 3000), /n2 had it|and had it itself/);
});

/** A slot with one write goes to another primary, which then loses its files. */
function afterMove(move: (dest: SimServer, slot: number) => void): Stage {
  const stage = new Stage("survival");
  const all = { ...FILES, "cluster-enabled": "yes", "cluster-node-timeout": TIMEOUT_MS };
  const servers = [1, 2, 3].map((n) => new SimServer(stage, n, all));
  const [source, dest] = servers as [SimServer, SimServer];
  const { time } = stage;
  found(stage, servers);
  stage.until(() => discord(servers));
  const client = idleClient(stage, servers, "{b}");
  const survival = new Survival(stage, [client], clusterRules(TIMEOUT_MS));
  time.run(TIMEOUT_MS);
  client.writeSlowly(source, nothing);
  time.run(4 * POLL_MS);
  survival.readCopies();
  move(dest, slotOf("{b}"));
  time.run(TIMEOUT_MS);
  survival.readCopies();
  dest.kill();
  dest.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
  time.run(2 * POLL_MS);
  dest.start();
  time.run(5 * TIMEOUT_MS);
  survival.check();
  return stage;
}

test("the source of a slot migration holds only the writes that it failed to pass on", (t) => {
  const withoutKeys = (dest: SimServer, slot: number): void => {
    dest.ask("CLUSTER", "SETSLOT", slot, "NODE", String(dest.ask("CLUSTER", "MYID")));
    dest.ask("CLUSTER", "BUMPEPOCH");
  };
  assert.throws(() => afterMove(withoutKeys), /n2 won at .*, n1 had it/);
  expectMark(t, "a copy has moved with its slot");
  const { counts } = afterMove((dest, slot) =>
    dest.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot),
  );
  assert.equal(counts.get(excusedBy("no copy left")), 1);
});

/** A replica leaves for another shard, and its first primary then loses its files. */
function afterReplicaLeft(leavesFirst: boolean): Stage {
  const stage = new Stage("survival");
  const all = { ...FILES, "cluster-enabled": "yes", "cluster-node-timeout": TIMEOUT_MS };
  const servers = [1, 2, 3, 4].map((n) => new SimServer(stage, n, all));
  const [primary, other, , replica] = servers as [SimServer, SimServer, SimServer, SimServer];
  const { time } = stage;
  found(stage, servers);
  stage.until(() => discord(servers) ?? unlinked(servers));
  const client = idleClient(stage, servers, "{b}");
  const survival = new Survival(stage, [client], clusterRules(TIMEOUT_MS));
  const leave = (): void => {
    assert.equal(replica.ask("CLUSTER", "REPLICATE", String(other.ask("CLUSTER", "MYID"))), "OK");
  };
  time.run(TIMEOUT_MS);
  client.writeSlowly(primary, nothing);
  time.run(4 * POLL_MS);
  survival.readCopies();
  if (leavesFirst) leave();
  time.run(TIMEOUT_MS);
  survival.readCopies();
  primary.kill();
  primary.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
  if (!leavesFirst) leave();
  time.run(2 * POLL_MS);
  primary.start();
  time.run(5 * TIMEOUT_MS);
  survival.check();
  return stage;
}

test("a replica may leave for another shard only while the writer has its writes", () => {
  assert.equal(afterReplicaLeft(true).counts.get(excusedBy("no copy left")), 1);
  assert.throws(() => afterReplicaLeft(false), /n1 won at .*, n4 had it/);
});

/** A primary with snapshots dies, then its replica without files, and an empty server wins. */
function afterTwoCrashes(savesWrite: boolean, promotesReplica: boolean): Stage {
  const stage = new Stage("survival");
  const noLog = { appendonly: "no", save: "" };
  const primary = new SimServer(stage, 1, noLog, 1);
  const replica = new SimServer(stage, 2, { ...noLog, replicaof: `${primary.host} ${PORT}` }, 1);
  const winner = new SimServer(stage, 3, { ...noLog, replicaof: `10.0.0.9 ${PORT}` }, 1);
  stage.until(() => unlinked([primary, replica]));
  const client = idleClient(stage, [primary, replica, winner]);
  const survival = new Survival(stage, [client], clusterRules(10 * TIMEOUT_MS));
  for (const step of [
    () => primary.ask("SAVE"),
    () => client.writeSlowly(primary, nothing),
    () => savesWrite && primary.ask("SAVE"),
    () => primary.kill(),
    () => promotesReplica && replica.ask("REPLICAOF", "NO", "ONE"),
    () => replica.kill(),
    () => replica.disk.erase((path) => path.endsWith(".rdb")),
    () => winner.ask("REPLICAOF", "NO", "ONE"),
  ]) {
    step();
    stage.time.run(8 * POLL_MS);
    survival.readCopies();
  }
  survival.check();
  return stage;
}

test("a dead primary that passed a write on holds it only if it has saved it", (t) => {
  assert.throws(() => afterTwoCrashes(true, true), /n3 won at .*, n1 had it/);
  assert.throws(() => afterTwoCrashes(false, false), /n3 won at .*, n1 had it/);
  expectMark(t, "a holder has died with an older snapshot");
  assert.equal(afterTwoCrashes(false, true).counts.get(excusedBy("no copy left")), 1);
});
